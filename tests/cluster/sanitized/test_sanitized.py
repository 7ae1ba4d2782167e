"""Scenarios with our programs under AddressSanitizer and UBSan. Any report fails the scenario."""
import importlib
import inspect
import signal
import sys

import pytest

import clusters
import docker_model
from harness import ROOT, read, wait_for
import lab as labs
import sanitized_build
from sharing import Shared

sys.path += [f"{ROOT}/tests/{folder}" for folder in (
    "cluster/api", "cluster/backup", "cluster/findings", "cluster/major-upgrade", "cluster/rejoin",
    "cluster/site", "platform/deploy")]

# Each scenario, and the commands that must succeed in it. tests/lib/features.py lists those of CI.
SCENARIOS = {
    "command_tours.routine_commands_work_on_a_new_installation":
        "hactl: status, ui, doctor, activity, mute, notify, leader, members, explain, guarantee, "
        "events, log, audit, report, plan, declare, settings, hba, ident, roles, databases, tags, "
        "scrub, reindex, level, uri, gateway, lockouts, ca, certificate, help, completion",
    "cases_hactl.the_command_lines_of_the_migration_guide_work_as_they_stand":
        "hactl: list, topology, history, show-config, edit-config, dsn, query, version, reload, "
        "restart, reinit, flush, pause, resume, switchover, failover",
    "cases_app_restore.a_bad_migration_is_undone_in_one_database": "hactl: app",
    "cases_restore.a_dropped_table_is_restored_across_a_failover":
        "hactl: backup, backups, create-cluster",
    "cases_diverged.lost_commits_are_counted_shown_and_kept_until_they_are_discarded":
        "hactl: diverged",
    "cases_emergency.the_last_primary_takes_writes_until_strict_returns": "hactl: recover",
    "cases_accept.an_operator_gives_up_a_timeline_and_takes_it_back": "hactl: accept",
    "on_members.an_expelled_primary_is_replaced": "hactl: expel, readmit",
    "cases_sites.sites_change_roles": "hactl: demote-cluster, promote-cluster",
    "cases_imports.a_server_without_tls_is_imported_under_writers": "hactl: import",
    "cases_forward.three_members_are_upgraded_under_a_writer": "hactl: upgrade",
    "cases_firewall.the_firewall_closes_only_hawsers_ports_and_only_to_strangers": "",
    "command_tours.routine_commands_work_on_a_swarm":
        "hawser: init, secrets, check, deploy, distribute, deployed, save, app add, app list, "
        "app psql, app dump, app load, app restore, app alter, app password, app url, app remove, "
        "firewall allow, firewall remove, firewall list, firewall on, firewall off, status, logs, "
        "declare, hactl, help, completion",
    "backups.a_saved_file_is_restored_on_machines_with_other_addresses": "hawser: restore",
    "rotations.a_rotation_is_safe_at_each_step_and_goes_on_after_any": "hawser: rotate",
    "encryption.one_command_turns_encryption_on_and_can_be_repeated": "hawser: encrypt-backups",
    "major_upgrades.two_commands_end_on_the_new_image_and_later_updates_need_the_same_major":
        "hawser: update, upgrade",
    "status_page.ui_gets_the_cluster_secret_where_client_certificates_are_required": "hawser: ui",
}
# What the scenarios of a file get in their own suite, if that is not clusters.Run.
PLACES = {"cases_hactl": "asking.Run", "cases_app_restore": "backuplab.Run",
          "cases_restore": "backuplab.Run", "on_members": "attacks.Run", "cases_sites": "sites.Run",
          "cases_imports": "sites.Run"}


def imported(name):
    module, _, attribute = name.partition(".")
    return getattr(importlib.import_module(module), attribute)


def commands_of(scenario):
    program, _, verbs = SCENARIOS[scenario].partition(": ")
    return {f"{program} {verb}" for verb in verbs.split(", ") if verb}


@pytest.fixture(scope="module")
def build():
    sanitized_build.make()


@pytest.fixture
def sanitizers(build, monkeypatch):
    """List it before `place`, so that the reports are read when all processes have ended."""
    sanitized_build.forget()
    monkeypatch.setenv("HAWSER_BUILD", str(sanitized_build.VIEW))
    monkeypatch.setattr(docker_model.Engine, "run",
                        sanitized_build.recording(docker_model.Engine.run))
    yield
    Shared.drop()
    if reports := sanitized_build.take_reports():
        pytest.fail("a sanitizer has reported a bug:\n" + "\n".join(reports[:5]), pytrace=False)


@pytest.fixture
def place_type(request):
    file = getattr(request.node, "callspec", None) and request.node.callspec.id.partition(".")[0]
    return imported(PLACES[file]) if file in PLACES else clusters.Run


@pytest.mark.parametrize("scenario", SCENARIOS)
def test(scenario, sanitizers, place):
    function = imported(scenario)
    if inspect.signature(function).parameters:
        place.call(function)
    else:  # a check of the suite deploy
        assert not list(function())
    assert not commands_of(scenario) - sanitized_build.succeeded_commands()


@pytest.mark.default
def test_every_command_has_a_scenario():
    """To add a command, run it in command_tours.py, and list it in SCENARIOS."""
    assert set().union(*map(commands_of, SCENARIOS)) == sanitized_build.all_commands()


@pytest.mark.ci
def test_every_program_and_module_has_its_sanitizers(build):
    found = {path.name: labs.run("nm", "--dynamic", "--undefined-only", str(path)).stdout
             for path in sanitized_build.programs() if path.read_bytes()[:4] == b"\x7fELF"}
    assert {"haagent", "hactl", f"ha_fence_{labs.PG_MAJOR}.so"} <= set(found)
    for name, symbols in found.items():
        assert "__ubsan_handle" in symbols and ("__asan_init" in symbols or ".so" in name), name


@pytest.mark.ci
@pytest.mark.parametrize("victim, sanitizer", [("haguard", "AddressSanitizer"),
                                               ("checkpointer", "UndefinedBehaviorSanitizer")])
def test_reports_arrive_from_the_guardian_and_from_postgresql(victim, sanitizer, sanitizers, place):
    """Both run as another user, and with only the variables that the agent gives them. Each needs
    its own cluster, because the guardian exits when PostgreSQL crashes."""
    node, = place.cluster(nodes=1, is_sync=False).nodes
    if victim == "haguard":
        process, = (labs.Process(pid) for pid in labs.descendants(node.agent.pid)
                    if read(f"/proc/{pid}/comm") == "haguard\n")
    else:
        process = node.process(victim)
    process.kill(signal.SIGSEGV)
    wait_for("the process to end", lambda: not process.alive())
    report, = sanitized_build.take_reports()
    assert sanitizer in report
    node.power_off()
