"""The whole tree compiles with clang -Werror. The sanitizers and libFuzzer use this build."""
import programs


def test_computing_the_build_with_clang():
    programs.build_when_idle("build-clang")
