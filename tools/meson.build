subdir('client')
subdir('hactl')
subdir('hapool')
