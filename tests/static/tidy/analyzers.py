"""Static analysis of the product's C: clang-tidy with the checks of .clang-tidy, cppcheck, and with
--full clang's path-sensitive analyzer, which takes minutes. Each is also shown a snippet for every
kind of defect that it is here for, and must find it.

A tool that is not installed is a failure: what nobody looked for is not absent. Only a Debian that
has no clang-tidy 14 goes without; another version has other checks.
"""

import concurrent.futures
import json
import os
import re
import shutil
import subprocess
import tempfile

FOLDERS = ("base/", "trust/", "store/", "raft/", "agent/", "fence/", "tools/")
FOUND = re.compile(r"^(\S+?):(\d+):\d+: (?:warning|error|style|performance|portability): "
                   r"(.*) \[([\w.,-]+)\]$", re.M)
FILES_A_CALL = 8

# vsnprintf between va_start and va_end is "uninitialized" to clang 14; snprintf and memcpy are no
# defects by themselves. Nor is padding: the members of a struct are in the order of their meaning.
ANALYZER = ("-*,clang-analyzer-*,-clang-analyzer-valist.Uninitialized,"
            "-clang-analyzer-optin.performance.Padding,"
            "-clang-analyzer-security.insecureAPI.DeprecatedOrUnsafeBufferHandling")

CPPCHECK = [
    "cppcheck", "--std=c11", "--quiet", "--enable=warning,style,performance,portability",
    "--inline-suppr", "--template={file}:{line}:{column}: {severity}: {message} [{id}]",
    # House style declares before the first statement.
    "--suppress=variableScope",
    # A union that casts const away reads one member and writes the other; structs that others
    # fill have members for their layout.
    "--suppress=unusedStructMember",
    # It does not follow what is written through a pointer, nor `a ? b : buffer`.
    "--suppress=knownConditionTrueFalse", "--suppress=legacyUninitvar",
    # Across files it does not know that snprintf(NULL, 0) measures, and that a function given an
    # uninitialized struct fills it.
    "--suppress=ctunullpointer", "--suppress=ctuuninitvar",
    # It does not see the branch of compat.h for the other libraft.
    "--suppress=constParameter:raft/compat.h",
]


def sources(root):
    """What the compiler was asked to compile, of the product: paths from the root."""
    build = os.path.join(root, "build")
    with open(os.path.join(build, "compile_commands.json"), encoding="utf-8") as f:
        paths = {os.path.relpath(os.path.join(c["directory"], c["file"]), root)
                 for c in json.load(f)}
    return sorted(p for p in paths if p.startswith(FOLDERS) and p.endswith(".c"))


def found_in(text, root):
    """{(path, line, message, checks)}; a header is seen from many files."""
    return {(os.path.relpath(os.path.normpath(os.path.join(root, "build", path)), root)
             if path.startswith(("/", "..")) else path, int(line), message, checks)
            for path, line, message, checks in FOUND.findall(text)}


def run_clang_tidy(root, paths, options):
    """(status, output) over all paths, a few files to a call, a call to each core."""
    def run(some):
        # The commands are gcc's: of options that it alone has a build with -Werror makes errors.
        done = subprocess.run(["clang-tidy-14", "--quiet", "-p", "build",
                               "--extra-arg=-Wno-unknown-warning-option",
                               "--extra-arg=-enable-trivial-auto-var-init-zero-knowing-it-will-be-"
                               "removed-from-clang"] + options + some,
                              cwd=root, check=False, text=True, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT)
        return done.returncode, done.stdout
    parts = [paths[n:n + FILES_A_CALL] for n in range(0, len(paths), FILES_A_CALL)]
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        results = list(pool.map(run, parts))
    return max((s for s, _ in results), default=0), "".join(t for _, t in results)


def has_program(tally, name, program):
    if shutil.which(program) is not None:
        return True
    with open("/etc/os-release", encoding="utf-8") as f:
        is_debian_12 = 'VERSION_ID="12"' in f.read()
    if program == "clang-tidy-14" and not is_debian_12:
        tally.skip(f"{name}: clang-tidy-14 is a package of Debian 12")
    else:
        tally.fail(f"{name}: {program} is not installed: dev/install-packages, as root")
    return False


def has_build(tally, name, root):
    if not os.path.exists(os.path.join(root, "build/compile_commands.json")):
        tally.fail(f"{name}: build/ is not there: meson setup build && ninja -C build")
        return False
    return True


def report(tally, name, found, status, output):
    for path, line, message, checks in sorted(found):
        print(f"{path}:{line}: {name}: {message} [{checks}]")
    if status != 0 and not found:
        print(output)
    tally.fail(f"{name}: {len(found)}") if found or status != 0 else tally.ok()


def check_clang_tidy(tally, root, name="clang-tidy", options=()):
    if has_program(tally, name, "clang-tidy-14") and has_build(tally, name, root):
        status, output = run_clang_tidy(root, sources(root), list(options))
        report(tally, name, found_in(output, root), status, output)


def check_analyzer(tally, root):
    check_clang_tidy(tally, root, "analyzer", [f"--checks={ANALYZER}"])


def check_cppcheck(tally, root):
    if has_program(tally, "cppcheck", "cppcheck") and has_build(tally, "cppcheck", root):
        memory = os.path.join(root, "build/cppcheck")  # what did not change is not read again
        os.makedirs(memory, exist_ok=True)
        done = subprocess.run(CPPCHECK + [f"-j{os.cpu_count()}", f"--cppcheck-build-dir={memory}",
                                          "--error-exitcode=1", "-I.", "-D_GNU_SOURCE",
                                          '-DHAWSER_VERSION="0"'] + sources(root),
                              cwd=root, check=False, text=True, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT)
        report(tally, "cppcheck", found_in(done.stdout, root), done.returncode, done.stdout)


# ---- does it still bite? ----

# What must be found: the snippet that has it.
CLANG_TIDY_FINDS = {
    "android-cloexec-open":  # PostgreSQL would inherit it
        "#include <fcntl.h>\nint f(void);\nint f(void) { return open(\"/\", O_RDONLY); }\n",
    "bugprone-infinite-loop":
        "void g(void);\nvoid f(int n);\nvoid f(int n) { int i = 0; while (i < n) { g(); } }\n",
    "bugprone-too-small-loop-variable":
        "void g(int);\nvoid f(long n);\n"
        "void f(long n) { for (char i = 0; i < n; i++) { g(i); } }\n",
    "cert-err33-c":
        "#include <stdio.h>\nvoid f(FILE *p);\nvoid f(FILE *p) { fflush(p); }\n",
    "readability-inconsistent-declaration-parameter-name":
        "int f(int n_old, int n_new);\nint f(int n_new, int n_old) { return n_new - n_old; }\n",
    "readability-suspicious-call-argument":
        "void g(int source, int target);\nvoid f(int source, int target);\n"
        "void f(int source, int target) { g(target, source); }\n",
}
ANALYZER_FINDS = {
    "clang-analyzer-core.NullDereference":
        "int f(int *p);\nint f(int *p) { if (p == 0) { return *p; } return 0; }\n",
    "clang-analyzer-unix.Malloc":
        "#include <stdlib.h>\nint f(void);\n"
        "int f(void) { char *p = malloc(2); if (p == 0) { return 1; } p[0] = 1; return p[0]; }\n",
}
CPPCHECK_FINDS = {
    "resourceLeak":
        "#include <stdio.h>\nint f(void);\n"
        "int f(void) { FILE *p = fopen(\"x\", \"re\"); if (p) { fgetc(p); } return 0; }\n",
    "oppositeInnerCondition":
        "int f(int a);\nint f(int a) { if (a > 2) { if (a < 1) { return 1; } } return a; }\n",
    "arrayIndexOutOfBoundsCond":
        "int f(int i);\nint f(int i) { int a[4] = {0}; int n = a[i]; return i == 4 ? 0 : n; }\n",
}


def check_bites(tally, name, program, command, snippets):
    """`command` finds in each snippet what it is there for."""
    if not has_program(tally, name, program):
        return
    with tempfile.TemporaryDirectory(prefix="hawser-tidy-") as place:
        for check, text in snippets.items():
            path = f"{place}/snippet.c"
            with open(path, "w", encoding="utf-8") as f:
                f.write(text)
            said = subprocess.run(command(path), check=False, text=True, stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT).stdout
            found = {c for m in FOUND.finditer(said) for c in m.group(4).split(",")}
            tally.ok() if check in found else tally.fail(f"{name}: {check} is not found any more")


def check_clang_tidy_bites(tally, root):
    check_bites(tally, "clang-tidy-bites", "clang-tidy-14",
                lambda path: ["clang-tidy-14", "--quiet", f"--config-file={root}/.clang-tidy", path,
                              "--", "-std=c11", "-D_GNU_SOURCE"], CLANG_TIDY_FINDS)


def check_analyzer_bites(tally, _root):
    check_bites(tally, "analyzer-bites", "clang-tidy-14",
                lambda path: ["clang-tidy-14", "--quiet", f"--checks={ANALYZER}", path, "--",
                              "-std=c11"], ANALYZER_FINDS)


def check_cppcheck_bites(tally, _root):
    check_bites(tally, "cppcheck-bites", "cppcheck", lambda path: CPPCHECK + [path], CPPCHECK_FINDS)


CHECKS = {"clang-tidy": check_clang_tidy, "clang-tidy-bites": check_clang_tidy_bites,
          "cppcheck": check_cppcheck, "cppcheck-bites": check_cppcheck_bites}
CHECKS_FULL = {"analyzer": check_analyzer, "analyzer-bites": check_analyzer_bites}
