# hadeploy's own objects, with another main().
executable('print_plan', 'print_plan.c',
  objects: hadeploy.extract_all_objects(recursive: false),
  link_args: '-Wl,--wrap=main',
  dependencies: [shell_dep, hactl_dep, events_dep])
