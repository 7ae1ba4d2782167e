subdir('client')
subdir('habackup')
subdir('hactl')
subdir('hapool')
