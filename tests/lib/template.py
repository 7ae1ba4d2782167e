"""Founds a cluster from a copy of what initdb made for an earlier one of the same run.

The agent does all that it always does; only the program initdb, which takes a third of the time,
is a script for that one call. Tests of the founding start their nodes themselves, and get the real
one.
"""
import os

import lab as labs

INITDB = f"{labs.BIN}/initdb"
# Whatever decides on the result is in the key. initdb finds its server by the name that it gets.
SCRIPT = """#!/bin/bash
key={initdb}$(env | grep -E '^(LANG|LC_|TZ)')
for word in "$@"; do
    if [ "$last" = -D ]; then data=$word
    elif [[ $word = --pwfile=* ]]; then key+=$(cat "${{word#*=}}")
    else key+=" $word"; fi
    last=$word
done
template={room}/template-$(md5sum <<<"$key" | cut -c1-32)
if [ -d "$template" ]; then exec cp -a "$template/." "$data"; fi
(exec -a {initdb} /run/initdb.real "$@") || exit
own=$(mktemp -d "$template.XXXXXX") && cp -a "$data/." "$own"
mv -T "$own" "$template" 2>/dev/null || rm -rf "$own"
"""


def start(lab):
    """Instead of lab.start(). It returns when the declared primary has its data."""
    room = os.environ.get("HAWSER_ROOM")
    is_movable = os.path.realpath(INITDB) == INITDB  # conda-forge's finds its libraries by its path
    if not room or not is_movable or "waldir" in lab.env.get("POSTGRES_INITDB_ARGS", ""):
        lab.start()
        return
    node = lab.node(lab.primary_ip)
    node.power_on()
    node.exec("sh", "-ec", 'cp "$1" /run/initdb.real; cat >/run/initdb; chmod 755 /run/initdb; '
              'mount --bind /run/initdb "$1"', "sh", INITDB,
              input=SCRIPT.format(room=room, initdb=INITDB))
    lab.start()
    labs.wait_for(f"{node.name} to have data", lambda: os.path.exists(f"{node.pgdata}/PG_VERSION"),
                  120, saw=lambda: node.log_text()[-500:])
    node.exec("umount", "--lazy", INITDB)
