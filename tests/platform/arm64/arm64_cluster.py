"""The scenario of test_arm64.py, as a program for `with-arm64`. It exits with 0 if all is well."""
import argparse

from harness import ROOT, check, end_on_signals, wait_for
import aftermath
import bouncers
import clusters
import gateways
import lab as labs

EM_AARCH64 = 183
# An emulated login takes many times as long, so these differ from a new installation's.
LEASE_MS = 6000
SLOW_MACHINE = {"HA_SHORT_LEASE_MS": "", "HA_SICK_MS": "60000"}
FEW_PROCESSES = {"PGPOOL_NUM_INIT_CHILDREN": "8"}


def check_programs_are_arm64(lab):
    for path in (lab.haagent, lab.hactl_path, lab.hapool, f"{labs.BIN}/postgres", gateways.PGPOOL,
                 bouncers.PGBOUNCER):
        with open(path, "rb") as program:
            machine = int.from_bytes(program.read(20)[18:], "little")
        check(machine == EM_AARCH64, f"{path} is built for the ELF machine type {machine}")


def start_cluster(run):
    lab = gateways.GatewayLab(f"{run.dir}/c", bouncers=1, is_sync=True, lease_ms=LEASE_MS,
                              env=SLOW_MACHINE, pgpool_env=FEW_PROCESSES)
    run.labs.append(lab)
    run.gateways[lab] = lab.gateways[0]
    lab.writer_path = f"{ROOT}/build/tests/lib/writer"  # the clients are native
    lab.traffic_path = f"{ROOT}/build/tests/lib/traffic"
    check_programs_are_arm64(lab)
    lab.up()
    lab.start()
    primary = lab.wait_healthy()
    run.note(primary.sql("SELECT version()"))
    primary.sql(f"CREATE ROLE app LOGIN PASSWORD $p${gateways.APP}$p$ IN ROLE hawser_without_tls")
    lab.start_gateways()
    clusters.wait_settled(lab)
    return lab


def log_in(gateway, port, **variables):
    command, env = gateway.psql(30, "app")
    return labs.run(*command, "-p", str(port), "-c", bouncers.SERVER, env=env | variables,
                    check=False, timeout=60)


def check_logins(lab):
    """Each port leads an application to the right server, and refuses a wrong password."""
    primary, pgpool, pgbouncer = lab.primary(), lab.gateways[0], lab.bouncers[0]
    writable, standbys = {primary.ip}, {n.ip for n in lab.nodes if n is not primary}
    for gateway, port, servers in ((pgpool, gateways.PORT, writable),
                                   (pgpool, gateways.READ_PORT, standbys),
                                   (pgbouncer, bouncers.PORT, writable),
                                   (pgbouncer, bouncers.READ_PORT, standbys),
                                   (pgbouncer, bouncers.SESSION_PORT, writable)):
        for mode in "require", "disable":
            wait_for(f"port {port} with sslmode={mode} to lead to one of {servers}",
                     lambda: log_in(gateway, port, PGSSLMODE=mode).stdout.strip() in servers, 20,
                     every=1, saw=lambda: log_in(gateway, port, PGSSLMODE=mode))
        refused = log_in(gateway, port, PGPASSWORD="wrong")
        check(refused.returncode == labs.PSQL_NO_SESSION and "authentication" in refused.stderr,
              f"a wrong password at port {port}: {refused}")


def fail_over(run, lab):
    """Clients write directly and through Pgpool-II while the primary loses its power."""
    old, writers = lab.primary(), run.writers(lab, threads=2, pause_us=100_000)
    old.power_off()
    new = lab.wait_successor(old)
    writers.wait_acks(labs.boottime_ns(), new.ip)
    old.start()
    clusters.wait_settled(lab)
    acks, _ = clusters.no_two_primaries_and_none_lost(writers, lab)
    run.note(f"{new.name} has replaced {old.name}, and has all {len(acks)} acknowledged rows")


def main():
    end_on_signals()
    aftermath.watch_labs()
    run, is_failed = clusters.Run("arm64", argparse.Namespace(full=True, keep=False)), True
    try:
        lab = start_cluster(run)
        check_logins(lab)
        fail_over(run, lab)
        check_logins(lab)
        lab.hactl("status", check=True)
        aftermath.check_all(run)
        is_failed = False
    finally:
        if is_failed:
            run.tell()
        run.close(is_failed)
        print(*run.notes, sep="\n", flush=True)


if __name__ == "__main__":
    main()
