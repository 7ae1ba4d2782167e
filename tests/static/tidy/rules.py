"""The house rules. A rule takes a Tree and yields (path, line, text); it says nothing when all is
well. See docs/internals/architecture.md for the arrows and docs/internals/hacking.md for the
figures.
"""

import collections
import os
import re
from collections.abc import Iterator

from source import Tree, functions, includes
from rule_command_name import rule_command_name  # noqa: F401
from rule_invariants import rule_invariants  # noqa: F401
from rule_wording import rule_wording  # noqa: F401

C = (".c", ".h")

# Libc that needs no operating system behind it: all that the pure parts may see.
PURE_HEADERS = {"limits.h", "stdarg.h", "stdbool.h", "stddef.h", "stdint.h", "stdio.h", "stdlib.h",
                "string.h", "inttypes.h"}
PURE = ("base/", "agent/core/", "store/")
IMPURE = ("base/system/", "store/disk/")

# Who may include whose headers, by folder; the longest prefix counts. A name that ends in "/" is
# a folder, else a file. Nothing points upward.
ARROWS = {
    "base": ["base/"],
    "trust": ["base/", "trust/"],
    "store": ["base/", "store/"],
    "agent/core": ["base/", "store/", "agent/core/"],
    "raft": ["base/", "store/", "raft/", "agent/net/peer/peer.h"],
    "agent/net": ["base/", "trust/", "store/", "agent/net/"],
    "agent/api": ["base/", "trust/", "store/", "agent/core/", "agent/net/", "agent/api/",
                  "agent/config/spelling.h"],
    "agent/postgres": ["base/", "store/", "agent/postgres/", "agent/core/io/",
                       "trust/secrets/pooler_login.h", "trust/secrets/loader_login.h",
                       "trust/secrets/without_tls.h",
                       "fence/pulse_page.h", "fence/member_token.h", "fence/reader_stop.h",
                       "fence/pulse_layout.h", "fence/note_layout.h", "fence/pooled_mark.h",
                       "agent/config/pg_variables.h"],
    "agent/audit": ["base/", "store/", "agent/audit/"],
    "agent/events": ["base/", "store/", "agent/core/", "agent/events/", "agent/audit/record.h",
                     "agent/postgres/process/"],
    "agent/ui": ["agent/ui/", "agent/net/http/http.h"],
    "agent/pcp": ["base/", "agent/pcp/", "agent/core/"],
    "agent/config": ["base/", "trust/", "store/", "agent/core/", "agent/net/",
                     "agent/config/", "fence/lease_page.h",
                     "fence/pulse_page.h"],
    "agent/log": ["base/", "agent/log/", "agent/core/io/effect.h", "agent/config/config.h"],
    "agent/shell": ["base/", "trust/", "store/", "agent/", "raft/", "fence/lease_page.h",
                    "fence/urgency.h", "fence/death_file.h", "fence/member_token.h"],
    "fence": ["base/", "fence/"],
    "fence/ha_fence": ["fence/ha_fence/", "fence/lease_view.h", "fence/pulse_layout.h",
                       "fence/stderr_nowait.h", "fence/pooled_mark.h", "fence/gateway_login.h",
                       "fence/refusal_log.h", "fence/note_layout.h", "fence/pooled_state.h",
                       "trust/secrets/pooler_login.h", "fence/room_rule.h", "base/reserve.h",
                       "fence/member_token.h", "base/system/tcp_silence.h",
                       "fence/reader_stop.h", "trust/secrets/without_tls.h",
                       "trust/secrets/loader_login.h"],
    "tools": ["base/", "trust/", "tools/", "agent/core/view/gateway_plan.h",
              "agent/config/variable.h", "agent/config/variables.def", "fence/pooled_mark.h",
              "fence/gateway_login.h", "fence/refusal_log.h", "fence/pooled_state.h",
              "agent/core/io/rules.h", "agent/pcp/pcp_facts.h", "agent/pcp/pcp_wire.h",
              "agent/core/io/rules.def", "agent/postgres/catalog/pg_collation_sql.h",
              "store/document/document.h", "store/document/document_mask.h",
              "store/document/document_carried.h",
              "store/document/tag.h", "agent/config/spelling.h",
              "agent/api/patroni/patroni_keys.h", "agent/postgres/sql/pg_extension_sql.h",
              "agent/postgres/sql/pg_sql.h", "agent/api/activity/activity_filter.h"],
    "tools/hactl/ui": ["base/", "tools/hactl/", "agent/net/http/http.h", "agent/ui/ui.h"],
    "tools/hadeploy": ["base/", "tools/hadeploy/", "tools/hactl/", "agent/core/io/rules.h",
                       "agent/core/io/gateway_facts.h", "agent/config/", "trust/subject.h",
                       "store/document/document_mask.h", "agent/events/notify/request.h",
                       "store/document/tag.h", "store/state/defaults.h", "store/state/sync.h",
                       "agent/postgres/sql/pg_query.h"],
    "tools/habackup": ["base/", "tools/habackup/", "agent/postgres/wal/pg_wal.h",
                       "agent/postgres/wal/pg_wal_end.h", "agent/postgres/sql/pg_pins.h",
                       "agent/postgres/datadir/pg_control.h", "agent/config/variable.h",
                       "agent/config/variables.def"],
    "tests": ["base/", "trust/", "store/", "agent/", "raft/", "fence/", "tools/", "tests/"],
}

# The folders of agent/postgres, from the bottom up: each includes only itself and those before it.
# "" is the top, where postgres.c wires them together.
POSTGRES_LAYERS = ["sql", "log", "common", "process", "wal", "datadir", "access", "settings",
                   "site", "health", "activity", "backup", "replication", "bootstrap", "catalog",
                   "upgrade", "server", ""]

# Libraries and the folders or files that alone may see them.
OWNERS = {
    r"raft(\.h|/)": ["raft/", "tests/"],
    r"libpq-fe\.h": ["agent/postgres/sql/pg_query.c", "tools/hapool/pgbouncer/",
                     "tools/hapool/probe.h", "tools/hactl/backup/dump.c", "tools/hactl/app/sql.h",
                     "tools/hapool/copies.h",
                     "tools/hactl/gateway/query.c", "fence/ha_fence/standby/asker.c", "tests/"],
    r"uv\.h": ["raft/", "agent/net/", "agent/postgres/", "agent/pcp/", "agent/shell/",
              "agent/events/", "base/system/offload.h", "tools/hactl/ui/", "tests/"],
    r"openssl/": ["trust/", "agent/net/", "agent/postgres/catalog/pg_scram.c", "agent/pcp/",
                  "tools/", "agent/events/webhook.c", "agent/events/notify/receiver.c",
                  "fence/ha_fence/access/members.c", "tests/"],
    r"jansson\.h": ["agent/audit/", "agent/events/", "agent/api/", "tools/", "tests/",
                    "agent/postgres/bootstrap/pg_diverged.h", "agent/postgres/activity/",
                    "agent/postgres/catalog/pg_collation.c", "agent/postgres/access/pg_carried.c"],
    r"curl/": ["base/system/url.c", "tools/client/"],
    r"libsmartcols\.h": ["tools/hactl/output/table.c"],
    r"yaml\.h": ["tools/hactl/output/yaml_text.c"],
    r"llhttp\.h": ["agent/net/"],
    r"cmocka\.h": ["tests/"],
}

BANNED = ["strcpy", "strcat", "sprintf", "vsprintf", "strtok", "atoi", "atol", "system", "gets",
          "alloca"]
SLEEPS = ["sleep", "usleep", "nanosleep", "clock_nanosleep"]

# (rule, path): why this one may.
EXCEPTIONS = {
    ("sleep", "store/disk/lock.c"): "waits for a lock before there is a loop",
    ("sleep", "fence/ha_fence/lease/gate.c"): "a signal handler has nothing else to wait with",
    ("sleep", "tools/habackup/bootstrap/reading.c"):
        "a server does not tell when it has become idle",
    ("sleep", "tools/habackup/bootstrap/room.c"): "a file system does not tell when it fills",
    ("sleep", "tools/habackup/bootstrap/recovery.c"):
        "PostgreSQL says only in a file that it is ready",
    ("sleep", "tools/hapool/pgpool/socket/client_preload.c"): "lets another process win the race",
    ("parameters", "fence/ha_fence/lease/commit.c"): "PostgreSQL's hook has eight",
    ("parameters", "fence/ha_fence/status/changes.c"): "the same hook",
    ("parameters", "fence/ha_fence/standby/fresh.c"): "the same hook",
    ("parameters", "fence/ha_fence/settings/owned.c"): "the same hook",
    ("parameters", "fence/ha_fence/gateway/pooling.c"): "the same hook",
    ("parameters", "fence/ha_fence/health/room_statements.c"): "the same hook",
    ("parameters", "fence/ha_fence/access/replicator.c"): "the same hook",
    ("parameters", "fence/ha_fence/access/quota.c"): "getnameinfo() has seven",
    ("parameters", "raft/io_load.c"): "libraft's raft_io.load has seven",
    ("contract", "fence/ha_fence/ha_fence.c"): "PostgreSQL wants its postgres.h first",
}

CODE_FOLDERS = ("base/", "trust/", "store/", "raft/", "agent/", "fence/", "tools/")


def is_pure(path):
    return path.startswith(PURE) and not path.startswith(IMPURE)


def longest_prefix(path, table):
    folders = [f for f in table if path.startswith(f + "/")]
    return max(folders, key=len) if folders else None


def line_of(text, at):
    return text.count("\n", 0, at) + 1


def rule_arrows(tree):
    for path in tree.named(*C):
        folder = longest_prefix(path, ARROWS)
        if folder is None:
            continue
        for line, is_system, name in includes(tree, path):
            if is_system or (folder == "fence/ha_fence" and not tree.has(name)):
                continue  # the second: PostgreSQL's own headers
            if not any(name == a or (a.endswith("/") and name.startswith(a))
                       for a in ARROWS[folder]):
                yield path, line, f"{folder}/ must not include {name}"
            elif not tree.has(name):
                yield path, line, f"{name} is not there (write it from the project's root)"
            elif is_pure(path) and not is_pure(name):
                yield path, line, f"this part is pure, {name} is not"


def rule_layers(tree: Tree) -> Iterator[tuple[str, int, str]]:
    top = "agent/postgres/"
    for path in (p for p in tree.named(*C) if p.startswith(top)):
        layer = os.path.dirname(path[len(top):])
        if layer not in POSTGRES_LAYERS:
            yield path, 1, f"{layer}/ has no place in POSTGRES_LAYERS"
            continue
        above = POSTGRES_LAYERS[POSTGRES_LAYERS.index(layer) + 1:]
        for line, _, name in includes(tree, path):
            if name.startswith(top) and os.path.dirname(name[len(top):]) in above:
                yield path, line, f"{layer}/ lies below {name}"


def rule_pure_headers(tree):
    for path in tree.named(*C):
        for line, is_system, name in includes(tree, path):
            if is_pure(path) and is_system and name not in PURE_HEADERS:
                yield path, line, f"this part is pure: no <{name}>"


def rule_owners(tree):
    for path in tree.named(*C):
        for line, _, name in includes(tree, path):
            for pattern, owners in OWNERS.items():
                if not tree.has(name) and re.match(pattern, name) and \
                        not path.startswith(tuple(owners)):
                    yield path, line, f"<{name}> belongs to {', '.join(owners)}"


def calls(tree, path, names):
    pattern = re.compile(r"(?<![\w.>])(" + "|".join(names) + r")\s*\(")
    code = tree.code(path)
    for match in pattern.finditer(code):
        yield line_of(code, match.start()), match.group(1)


def rule_getenv(tree):
    for path in tree.named(*C):
        if path == "agent/config/config_env.c" or path.startswith(("tools/", "tests/")):
            continue
        for line, name in calls(tree, path, ["getenv", "secure_getenv"]):
            yield path, line, f"{name} belongs to agent/config/config_env.c"


def rule_banned(tree):
    for path in tree.named(*C):
        for line, name in calls(tree, path, BANNED):
            yield path, line, f"{name} is banned"


def rule_sleep(tree):
    for path in tree.named(*C):
        if not path.startswith("tests/"):
            for line, name in calls(tree, path, SLEEPS):
                yield path, line, f"{name}: wait for something"


def rule_length(tree):
    for path in tree.named(*C):
        function_max = 120 if path.startswith("tests/") else 70
        for f in functions(tree, path):
            if f.n_lines() > function_max:
                yield path, f.line, f"{f.name}() has {f.n_lines()} lines, {function_max} allowed"


def rule_parameters(tree):
    for path in tree.named(*C):
        for f in functions(tree, path):
            if f.n_parameters() > 6:
                yield path, f.line, f"{f.name}() has {f.n_parameters()} parameters, 6 are allowed"


def rule_nesting(tree):
    for path in tree.named(*C):
        for f in functions(tree, path):
            if f.depth() > 4:
                yield path, f.line, f"{f.name}() is {f.depth()} levels deep, 4 are allowed"


def rule_width(tree):
    for path in tree.named(*C) + tree.scripts("python"):
        is_table = False
        for n, line in enumerate(tree.lines(path), 1):
            is_table = (is_table or "clang-format off" in line) and "clang-format on" not in line
            if len(line) > 100 and not is_table:
                yield path, n, f"{len(line)} columns, 100 are allowed"
    for path in tree.named(".md"):
        is_output = False
        for n, line in enumerate(tree.lines(path), 1):
            is_output = line == "```text" or (is_output and line != "```")
            # A program's output and a table row cannot be wrapped.
            if len(line) > 120 and not is_output and not line.lstrip().startswith("|"):
                yield path, n, f"{len(line)} columns, 120 are allowed"


def rule_blanks(tree):
    for path in tree.named(".c", ".h", ".py", ".md", ".sh", ".build", ".yml", ".yaml", ".pml"):
        text = tree.text(path)
        for n, line in enumerate(text.split("\n"), 1):
            if line != line.rstrip():
                yield path, n, "blanks (or a carriage return) at the end of the line"
            if "\t" in line and not path.endswith((".md", ".pml")):
                yield path, n, "a tab"
        if text and not text.endswith("\n"):
            yield path, text.count("\n") + 1, "no newline at the end"


def rule_leftovers(tree):
    for path in tree.paths:
        if path.startswith("tests/static/tidy/"):
            continue
        for n, line in enumerate(tree.lines(path), 1):
            match = re.search(r"\b(FIXME|TODO|XXX)\b", line)
            if match:
                yield path, n, f"{match.group()}: do it, or drop it"


def rule_meson(tree):
    """Every .c is named in the meson.build of its folder or of one above, as itself or, for tests,
    without the prefix that the folder's loop puts before it."""
    for path in tree.named(".c"):
        folder, name = os.path.split(path)
        stem = re.sub(r"^(test|fuzz)_", "", name[:-2])
        wanted = [f"'{name}'"] + ([f"'{stem}':", f"'{stem}',"] if stem != name[:-2] else [])
        rest = ""
        while True:
            wanted += [f"'{rest}{name}'", f"'{rest}{stem}':"]
            build = os.path.join(folder, "meson.build")
            if tree.has(build) and any(w in tree.text(build) for w in wanted):
                break
            if folder == "":
                yield path, 1, "no meson.build names it"
                break
            folder, part = os.path.split(folder)
            rest = f"{part}/{rest}"


def rule_markdown(tree):
    for path in tree.named(".md"):
        level, in_code = 0, False
        if not re.match(r"# \S", tree.text(path)):
            yield path, 1, "the first line must be the title: # ..."
        for n, line in enumerate(tree.lines(path), 1):
            if line.startswith("```"):
                in_code = not in_code
            match = None if in_code else re.match(r"(#+) ", line)
            if match:
                new = len(match.group(1))
                if new == 1 and n > 1:
                    yield path, n, "a second title"
                if new > level + 1:
                    yield path, n, "a heading skips a level"
                level = new


def rule_guards(tree):
    seen = {}
    for path in tree.named(".h"):
        stem = re.sub(r"\W", "_", os.path.basename(path)[:-2]).upper()
        match = re.search(r"^#ifndef (\w+)\n#define (\w+)$", tree.text(path), re.M)
        if not match or match.group(1) != match.group(2):
            yield path, 1, "no include guard"
            continue
        guard = match.group(1)
        if not re.fullmatch(rf"HA_(\w+_)?{stem}_H", guard):
            yield path, 1, f"the guard {guard} is not HA_<FOLDER>_{stem}_H"
        if guard in seen:
            yield path, 1, f"{seen[guard]} has the guard {guard} too"
        seen[guard] = path


def rule_contract(tree):
    """A header begins with what it is for; a source with its own header."""
    for path in tree.named(".h"):
        name = re.escape(os.path.basename(path))
        if not re.match(rf"/\*\n \* {name} - \S", tree.text(path)):
            yield path, 1, f"must begin with the comment: {os.path.basename(path)} - what it is for"
    for path in tree.named(".c"):
        own = path[:-2] + ".h"
        first = includes(tree, path)[:1]
        internal = path[:-2] + "_internal.h"
        if tree.has(own) and (not first or first[0][2] not in (own, internal)):
            yield path, first[0][0] if first else 1, f"must include {own} first"


def rule_typedef(tree):
    for path in tree.named(*C):
        for match in re.finditer(r"^\s*typedef\s+(struct|enum|union)\b", tree.code(path), re.M):
            yield path, line_of(tree.code(path), match.start()), "no typedef but for callbacks"


def statements(code):
    """What stands at the top level of a header, one text for each declaration; no directives."""
    code = re.sub(r"^#(?:.*\\\n)*.*$", lambda m: re.sub(r"[^\n]", " ", m.group()), code, flags=re.M)
    depth, start = 0, 0
    for at, c in enumerate(code):
        depth += (c == "{") - (c == "}")
        if depth == 0 and c in ";}":
            yield code[start:at + 1].strip()
            start = at + 1


PROTOTYPE = re.compile(r"(?!typedef\b)[\w\s*]*\b\w+\s*\([^{}]*;$")
DEFINITION = re.compile(r"^(\w+)\(", re.M)


def rule_exports(tree):
    """What a header declares is used by a second file; else it is static. Macros of the header and
    tests count as use."""
    words = {p: re.findall(r"\w+", tree.code(p)) for p in tree.named(*C, ".def")}
    homes = {name: p for p in tree.named(".c") for name in DEFINITION.findall(tree.code(p))}
    used = collections.Counter(word for p in words for word in set(words[p]))
    for path in tree.named(".h"):
        for text in statements(tree.code(path)) if path.startswith(CODE_FOLDERS) else ():
            name = re.search(r"(\w+)\s*\(", text)
            if PROTOTYPE.match(text) and name[1] in homes and \
                    used[name[1]] <= 2 and words[path].count(name[1]) == 1:
                yield path, 1, f"only {homes[name[1]]} uses {name[1]}(): make it static"


# {folder: (struct, what a pointer to one is called, the function that sets all of it at once, the
# source of what names no other: "" = not judged)}
WHOLES = {"agent/core": ("core", "core", "core_init", "core.c"),
          "agent/postgres": ("postgres", "pg", "postgres_open", "")}

STRUCT = re.compile(r"^struct (\w+) \{\n(.*?)^\};", re.S | re.M)
MEMBER = re.compile(r"^    (?:struct (\w+) |\w[\w ]*\W+)(\w+)(?:\[[^\]]*\])*;[ ]*(/\*.*)?$",
                    re.M)


def members(tree, folder, whole, rest):
    """Of `struct whole`: each member, its struct if that is a part of its own, the source that
    alone changes the member, and the one with the functions of that struct. The member's comment
    may name the source ("since when: rules_lease.c"), else it is called like the member. A
    struct is a part where parts.h or a header of its name has it: others are used elsewhere too."""
    homes = {}
    in_folder = {os.path.basename(p): p for p in tree.named(".c") if p.startswith(f"{folder}/")}
    for path in tree.named(".h"):
        if path.startswith(f"{folder}/"):
            homes.update({name: (path, body) for name, body in STRUCT.findall(tree.text(path))})
    for struct, member, comment in MEMBER.findall(homes.get(whole, ("", ""))[1]):
        home = homes.get(struct, homes[whole])[0]
        names = [*re.findall(r"\b(\w+\.c)\b", comment)[-1:], f"{member}.c", f"rules_{member}.c",
                 rest]
        writer = next((in_folder[name] for name in names if name in in_folder), "")
        own = home[:-2] + ".c"
        is_part = home.endswith("/parts.h") or (home.endswith(f"/{struct}.h") and tree.has(own))
        yield member, struct if is_part else "", writer, own


def writes(code, pointer, member):
    """Where code changes the member: by assignment, or by a function that fills memory."""
    if f"{pointer}->{member}" not in code and f"{pointer}.{member}" not in code:
        return []  # most files: the expression below is slow
    target = rf"\b{pointer}(?:->|\.){member}\b"
    path = r"(?:(?:\.|->)\w+|\[[^\]]*\])*"
    return re.finditer(rf"{target}{path}\s*(?:(?:[-+*/%&|^]|<<|>>)?=(?!=)|\+\+|--)"
                       rf"|(?:\+\+|--)\s*{target}"
                       rf"|\b(?:mem(?:set|cpy|move)|v?snprintf)\(\s*&?{target}", code)


def without(code, function):
    body = re.compile(rf"^{function}\(.*?^\}}", re.S | re.M)
    return body.sub(lambda match: re.sub(r"[^\n]", " ", match.group()), code)


def rule_writers(tree):
    """Each member of a machine is changed by one source alone: there, or by the functions of its
    own struct that this source calls."""
    for folder, (whole, pointer, founder, rest) in WHOLES.items():
        codes = {path: without(tree.code(path), founder) for path in tree.named(".c")
                 if path.startswith(f"{folder}/")}
        for member, struct, writer, home in members(tree, folder, whole, rest):
            for path, code in codes.items():
                if path == writer or writer == "":
                    continue
                found = list(writes(code, pointer, member))
                if struct and path != home and f"struct {struct} *" in code:
                    found += re.finditer(rf"(?<!const )\bstruct {struct} \*", code)
                for match in found:
                    yield path, line_of(code, match.start()), \
                        f"only {writer} changes {pointer}->{member}"


PLACES = re.compile(r"/root/|/home/[a-z]|\bdocker\.io/|\bghcr\.io\b"
                    r"|\bquay\.io\b|\bgcr\.io\b|\bartifactory\b|\bregistry\.[a-z-]+\.[a-z]")


def rule_places(tree):
    for path in tree.paths:
        if path.startswith("tests/static/tidy/"):
            continue
        for n, line in enumerate(tree.lines(path), 1):
            match = PLACES.search(line)
            if match:
                yield path, n, f"names a machine's own place: {match.group()}"


RULE_TABLE = "agent/core/io/rules.def"
RULE_ENTRY = re.compile(r'^RULE\((\w+), (\d+), \w+,\s*((?:"(?:[^"\\]|\\.)*"\s*)+),', re.M)
RULE_CALL = re.compile(
    r"\b((?:core|governor|gateway)_(?:explain|say)|effect_log(?:_text|_rule)?)\s*\(")
RULE_COMPARED = re.compile(r"\b\w*rule\b\s*(?:[=!<>]=|=|<|>)[^;{}&|]*?\b[1-9]\d\d\b")
WHY_MAX = 399  # bytes of agent/core/io/rule_limits.h's RULE_TEXT_MAX, without its NUL


def arguments(code, at):
    """The text of a call's arguments; `at` is behind its opening parenthesis."""
    depth, end = 1, at
    while end < len(code) and depth > 0:
        depth += (code[end] == "(") - (code[end] == ")")
        end += 1
    return code[at:end - 1]


def filled_length(texts):
    """Of a rule's text, an address of 15 characters in each place but the last: a reason is cut."""
    text = "".join(re.findall(r'"((?:[^"\\]|\\.)*)"', texts))
    text = re.sub(r": %s$", "", text)
    return len(re.sub(r"%\w+", "12", text.replace("%s", "192.168.100.100")))


def rule_rules(tree):
    """Rules are named, not numbered; each in the table is one, and is acted by somewhere."""
    sources = [p for p in tree.named(*C) if p.startswith(("agent/", "tools/"))]
    for path in sources:
        code = tree.code(path)
        found = [m for m in RULE_CALL.finditer(code) if re.search(
            r"^(?!.*\bRULE_).*[,?:]\s*[1-9]\d\d\s*($|[,:])", arguments(code, m.end()), re.S)]
        for match in found + list(RULE_COMPARED.finditer(code)):
            yield path, line_of(code, match.start()), f"a rule by its number: see {RULE_TABLE}"
    if not tree.has(RULE_TABLE):
        return
    core = "".join(tree.code(p) for p in sources if re.match(r"agent/core/(?!io/rules\.)", p))
    # The core knows nothing of certificates and the audit: the shell logs their rules.
    core += " ".join(call for p in sources if p.startswith("agent/shell/")
                     for call in re.findall(r"log_write_rule\([^;]*", tree.code(p)))
    # Nor of backups, whose rules are found in their record, or of rules that only findings cite.
    core += "".join(tree.code(p) for p in sources
                    if p.startswith(("agent/api/backup/", "agent/api/findings/find_")))
    explained = set(re.findall(r"\w+_explain\([^;]*?\b(RULE_\w+)", core))
    seen = set()
    for match in RULE_ENTRY.finditer(tree.text(RULE_TABLE)):
        name, number, texts = match.groups()
        line = line_of(tree.text(RULE_TABLE), match.start())
        if number in seen or name in seen:
            yield RULE_TABLE, line, f"{name}, {number}: there is one already"
        if not re.search(rf"\b{name}\b", core):
            yield RULE_TABLE, line, f"nothing in agent/core acts by {name}"
        if name in explained and filled_length(texts) > WHY_MAX:
            yield RULE_TABLE, line, f"{name}: {filled_length(texts)} characters, {WHY_MAX} travel"
        seen |= {name, number}


def rule_python(tree):
    for path in tree.scripts("python"):
        try:
            compile(tree.text(path), path, "exec")
        except SyntaxError as error:
            yield path, error.lineno or 1, str(error)


RULES = {name[5:]: f for name, f in list(globals().items()) if name.startswith("rule_")}


def check(tree, name):
    """Violations of one rule, without the listed exceptions."""
    return [v for v in RULES[name](tree) if (name, v[0]) not in EXCEPTIONS]
