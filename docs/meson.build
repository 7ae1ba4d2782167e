# Man pages, where scdoc is there to make them.
scdoc = find_program('scdoc', required: false)
if scdoc.found()
  foreach page : ['hactl.1', 'haagent.8', 'hapool.8', 'hawser-node.8']
    custom_target(page,
      input: 'man' / page + '.scd',
      output: page,
      command: [scdoc],
      feed: true,
      capture: true,
      install: true,
      install_dir: get_option('mandir') / 'man' + page.split('.')[1])
  endforeach
endif
