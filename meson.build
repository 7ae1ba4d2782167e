project('hawser', 'c',
  version: '0.7.0',
  license: 'Apache-2.0',
  meson_version: '>=1.0',
  default_options: ['c_std=c11', 'warning_level=2', 'buildtype=debugoptimized', 'b_pie=true'])

cc = meson.get_compiler('c')
add_project_arguments('-D_GNU_SOURCE',
  '-DHAWSER_VERSION="@0@@1@"'.format(meson.project_version(),
                                     get_option('test_next_level') ? '-next' : ''),
  '-DHAWSER_LIB_DIR="@0@"'.format(get_option('prefix') / get_option('libdir') / 'hawser'),
  language: 'c')
if get_option('test_next_level')
  add_project_arguments('-DHA_TEST_NEXT_LEVEL', language: 'c')
endif
add_project_arguments(cc.get_supported_arguments(
  '-Wpedantic', '-Wconversion', '-Wsign-conversion', '-Wshadow', '-Wcast-qual', '-Wcast-align',
  '-Wstrict-prototypes', '-Wmissing-prototypes', '-Wold-style-definition', '-Wwrite-strings',
  '-Wformat=2', '-Wundef', '-Wvla', '-Wswitch-enum', '-Wimplicit-fallthrough',
  '-Wnull-dereference', '-Wdouble-promotion', '-Wlogical-op', '-Wduplicated-cond',
  '-Wduplicated-branches', '-fstack-protector-strong', '-fstack-clash-protection'),
  language: 'c')
# The images are release builds.
is_release = get_option('buildtype') == 'release'
if is_release
  add_project_arguments(
    cc.get_supported_arguments('-fcf-protection=full', '-mbranch-protection=standard'),
    language: 'c')
endif
if get_option('b_sanitize') == 'none' and get_option('buildtype') != 'debug'
  add_project_arguments('-U_FORTIFY_SOURCE', '-D_FORTIFY_SOURCE=' + (is_release ? '3' : '2'),
    language: 'c')
endif
# With b_sanitize=address. The modules for PostgreSQL and the poolers turn that option off, because
# AddressSanitizer must be part of the main program. UBSan works in a module too.
if get_option('test_sanitizer_reports')
  add_project_arguments('-fsanitize=undefined',
    '-DSANITIZER_REPORTS="@0@"'.format(meson.project_build_root() / 'reports'),
    '-include', meson.project_source_root() / 'tests/lib/sanitizer_options.h', language: 'c')
  add_project_link_arguments('-fsanitize=undefined', '-shared-libsan', '-Wl,-rpath,' +
    run_command(cc.cmd_array(), '-print-runtime-dir', check: true).stdout().strip(), language: 'c')
endif
add_project_link_arguments('-Wl,-z,relro,-z,now', language: 'c')

# Every include is written from the project's root: "store/state/state.h".
root_inc = include_directories('.')

uv = dependency('libuv')
openssl = dependency('openssl', version: '>=3.0')
jansson = dependency('jansson')
libcurl = dependency('libcurl', version: '>=7.87')
libpq = dependency('libpq')
raft_dep = dependency('raft')
cmocka = dependency('cmocka', required: false)
threads = dependency('threads')

subdir('base')
subdir('trust')
subdir('store')
subdir('agent/core')
subdir('agent/net')
subdir('agent/config')
subdir('agent/api')
subdir('raft')
subdir('fence')
subdir('agent/postgres')
subdir('agent/pcp')
subdir('agent/audit')
subdir('agent/events')
subdir('agent/ui')
subdir('agent/log')
subdir('agent/shell')
subdir('tools')
subdir('docs')
if get_option('tests')
  subdir('tests')
endif
