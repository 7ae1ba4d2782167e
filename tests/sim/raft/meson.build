# Groups of Raft nodes: on virtual time, and as real processes.
raft_tests = {
  'consensus': [raft_process_dep],
  'raft_sim': [raft_sim_dep],
}
foreach name, deps : raft_tests
  exe = executable('test_' + name, 'test_' + name + '.c',
    dependencies: deps + [cmocka], include_directories: root_inc)
  test(name, exe, suite: 'raft', protocol: 'tap', timeout: 300,
    env: ['CMOCKA_MESSAGE_OUTPUT=TAP'])
endforeach
