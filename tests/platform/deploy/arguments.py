"""No command of deploy/hawser drops a word or an option silently."""
import copy

import rotations


def a_command_refuses_what_it_would_not_use():
    with rotations.deployed("HA_BACKUP=/mnt/backups\n") as swarm:
        before = copy.deepcopy(swarm.state)
        for words, refusal in (
                ("restore --force --time 2:30 pm", "--time '2:30 pm'"),
                ("restore --time 2026-07-01T14:29 UTC --force", "--time '2026-07-01T14:29 UTC'"),
                ("restore --time 14:29 -05:00", "--time '14:29 -05:00'"),
                ("app restore shop --time 10 minutes ago", "--time '10 minutes ago'"),
                ("restore saved.tar.gz --latest --force", "'saved.tar.gz'"),
                ("deploy other.env", "'other.env'"), ("check other.env", "'other.env'"),
                ("deploy 192.0.2.12", "'192.0.2.12'"), ("deploy HA_SYNC=on", "'HA_SYNC=on'"),
                ("secrets --from file", "--from"), ("deploy --undo", "--undo"),
                ("update --undo", "--undo"), ("restore --latest --force --undo", "--undo"),
                ("upgrade 18 --step", "--step"), ("deploy shop", "'shop'"),
                ("deploy --print", "--print")):
            swarm.hawser(words, refusal)
        if swarm.state != before:
            yield "a refused command has changed the Swarm"


CHECKS = (a_command_refuses_what_it_would_not_use,)
