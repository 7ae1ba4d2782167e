"""The C header that dev/variables writes: a member for each POSTGRES() of variables.def."""
import re
import sys
from collections.abc import Iterable, Mapping

Row = Mapping[str, str]

PATH = "agent/config/pg_variables.h"
HEAD = """\
/*
 * pg_variables.h - the variables that reach agent/postgres as they were read, also while it runs.
 *
 * dev/variables makes this from the rows of variables.def that have POSTGRES().
 */
#ifndef HA_CONFIG_PG_VARIABLES_H
#define HA_CONFIG_PG_VARIABLES_H

#include <stdbool.h>
#include <stdint.h>

"""
# The texts are as long as CONFIG_TEXT_MAX and CONFIG_PATH_MAX, which agent/postgres cannot include.
DECLARATIONS = {"PORT": "uint16_t {};", "BYTES": "uint64_t {};", "INTERVAL": "uint32_t {};",
                "TEXT": "char {}[4096];", "PATH": "char {}[256];"}
UINT32_MAX = 2**32 - 1


def member_of(row: Row) -> str:
    found = re.search(r"\bPOSTGRES\((\w+)\)", unquoted(row))
    return found[1] if found else ""


def unquoted(row: Row) -> str:
    """The options without their texts, because a hint may contain the name of a type."""
    return re.sub(r'"(?:[^"\\]|\\.)*"', '""', row["options"])


def words_of(row: Row) -> list[str]:
    found = re.search(r'\bCHOICE\("(.*?)"\)', row["options"])
    return found[1].split(", ") if found else []


def is_flag(row: Row) -> bool:
    return len(words_of(row)) == 2 and member_of(row).startswith(("is_", "has_"))


def declaration(row: Row) -> str:
    member = member_of(row)
    if words_of(row):
        return f"{'bool' if is_flag(row) else 'uint8_t'} {member};"
    if number := re.search(r"\bNUMBER(?:_OR_0)?\(\d+, (\d+)\)", unquoted(row)):
        most = int(number[1]) * int(row["scale"] or 1)
        return f"{'uint32_t' if most <= UINT32_MAX else 'uint64_t'} {member};"
    if kind := re.search(rf",\s*({'|'.join(DECLARATIONS)})\b", unquoted(row)):
        return DECLARATIONS[kind[1]].format(member)
    sys.exit(f"{row['name']}: POSTGRES({member}) has no type; allowed: NUMBER(), CHOICE(), "
             + ", ".join(DECLARATIONS))


def constants(row: Row) -> str:
    """A CHOICE stores the index of its word, so the constants are in the order of the words."""
    if not words_of(row) or is_flag(row):
        return ""
    prefix = f"pg_{member_of(row)}"
    names = (re.sub(r"\W", "_", f"{prefix}_{word}").upper() for word in words_of(row))
    lines = "".join(f"    {name},\n" for name in names)
    return f"/* {row['name']} */\nenum {prefix}_choice {{\n{lines}}};\n\n"


def header(table: Iterable[Row]) -> str:
    rows = [row for row in table if member_of(row)]
    width = max(len(declaration(row)) for row in rows)
    members = "".join(f"    {declaration(row):{width}} /* {row['name']} */\n" for row in rows)
    return (HEAD + "".join(map(constants, rows))
            + f"struct pg_variables {{\n{members}}};\n\n#endif\n")
