hapool(8)

# NAME

hapool - run a PgBouncer or Pgpool-II that follows Hawser's primary

# SYNOPSIS

*hapool* [*--check* | *--health*]

# DESCRIPTION

*hapool* writes the configuration of a pooler, waits until the agents report a primary,
starts the pooler, and keeps it pointed at the primary. It is configured by environment
variables. *HA_GATEWAY* is pgbouncer or pgpool. *PRIMARY_IP*, *REPLICAS_IP*,
*HA_POOLER_SECRET_FILE* and, for Pgpool-II, *PCP_PASSWORD_FILE* must be as the agents have
them. Hawser's page reference/configuration.md lists the others.

Debian's package runs it as _hawser-pgbouncer.service_ or _hawser-pgpool.service_. There
it reports to systemd that it is ready while it still waits for a primary, and adds 30
seconds to the unit's _WatchdogSec=_. The pooler runs as the user hawser-gateway if there
is one, and otherwise as postgres.

# OPTIONS

*--check*
	Check the environment, and start nothing.

*--health*
	Exit 0 if the pooler answers, and print where it leads. With Pgpool-II, the query must
	also have passed it by, unless a setting prevents that.

# THE PRELOADED LIBRARY

*hapool* preloads a library into the pooler, which replaces some of the pooler's calls.
It refuses to start a series after Pgpool-II 4.7, and a build that does
not import each of those calls. With *HAPOOL_PRELOAD=off* it starts such a pooler without
the library, at this price:

- Pgpool-II interprets each session's messages, so writes can be lost.
- Pgpool-II does not verify the servers, and sends passwords also to one that declines
  TLS. Use it only on a network that you trust.
- Pgpool-II ignores *PGPOOL_SCRAM=all*, so its clients need TLS.
- Pgpool-II reuses no connection, refuses a client too many at once, and needs a restart
  for a new certificate. Its errors at a login name no cause, and with 4.6 a server's
  warning ends a login. While many logins fail, it may not follow a new primary.
- PgBouncer may send a cancel request at its read port to the wrong standby.
- Refused logins are logged only as far as the pooler does so, without a limit. A hostssl
  rule of the servers does not demand TLS from the pooler's clients.

# SIGNALS

*SIGTERM*, *SIGINT*, *SIGQUIT*
	Stop, after clients have had *PGBOUNCER_DRAIN_MS* or *PGPOOL_DRAIN_MS* to leave.

*SIGHUP*
	Read the files of secrets and certificates again, and reload the pooler.

# FILES

_/run/hapool_
	The pooler's configuration and sockets (*HAPOOL_RUN_DIR*).

# EXIT STATUS

0 after a stop by a signal. 1 after an error, which the last line describes. 2 for wrong
arguments. If the pooler ends by itself, its status, or 128 plus the signal that killed it.

# SEE ALSO

*haagent*(8), *hactl*(1), *hawser-node*(8), *pgbouncer*(1), *pgpool*(8)
