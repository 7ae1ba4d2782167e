hapool(8)

# NAME

hapool - run PgBouncer or Pgpool-II as a gateway to Hawser's current primary

# SYNOPSIS

*hapool* [*--check* | *--health*]

# DESCRIPTION

*hapool* runs a connection pooler, PgBouncer or Pgpool-II, as the gateway through which
applications connect to a Hawser cluster. It writes the pooler's configuration, waits until
the cluster has a primary, and starts the pooler. When the primary changes, *hapool* directs
the pooler to the new one.

You configure *hapool* with environment variables. Set *HA_GATEWAY* to pgbouncer or pgpool
to choose the pooler. The variables *PRIMARY_IP*, *REPLICAS_IP* and
*HA_POOLER_SECRET_FILE* must match the configuration of the database machines. For
Pgpool-II, the password of its administration port, *PCP_PASSWORD_FILE*, must match too.
The page reference/configuration.md of Hawser's manual lists all variables.

Hawser's Debian package runs *hapool* as the systemd service _hawser-pgbouncer.service_ or
_hawser-pgpool.service_. The service tells systemd that it is ready even while it is still
waiting for a primary, and it extends the unit's _WatchdogSec=_ timeout by 30 seconds. The
pooler runs as the user hawser-gateway if that user exists, and otherwise as postgres.

# OPTIONS

*--check*
	Check the configuration and exit, without starting anything.

*--health*
	Send a test query through the pooler, and print which server each port routes to. Exit
	with status 0 if the pooler responds. With Pgpool-II, the check also verifies that the
	query reached PostgreSQL unchanged, because Pgpool-II can lose writes when it interprets
	queries. This part is skipped if one of your settings requires Pgpool-II to interpret
	them.

# THE PRELOADED LIBRARY

*hapool* changes how PgBouncer and Pgpool-II behave by loading a library into them, which
replaces some of the functions that they call. For example, the library makes Pgpool-II
forward queries unchanged. The library works only with compatible builds. *hapool*
therefore refuses to start a Pgpool-II version later than 4.7.x, or any build that does
not import all of the replaced functions. It also refuses PgBouncer 1.26, which gives
sessions a wrong *search_path* with PostgreSQL 18 or later, and it logs a warning for any
other PgBouncer later than 1.24. In all these cases, use the pooler of Debian 12 or 13.

The setting *HAPOOL_PRELOAD=off* starts a pooler without Hawser's library. This is unsafe,
and it has these disadvantages:

- Pgpool-II interprets the messages of every connection instead of forwarding them
  unchanged, which can lose writes.
- Pgpool-II does not verify the identity of the database servers, and sends passwords even
  to a server that refuses TLS. Use it only on a network that you trust.
- Clients of Pgpool-II must use TLS, and send the password itself, unless their role is
  listed in *PGPOOL_USERS_FILE*.
- While there is no primary, Pgpool-II does not let clients wait. With
  *PGPOOL_LOAD_BALANCE=on*, it connects them to a standby, where they cannot write.
- Pgpool-II does not reuse database connections. When it is full, it refuses new clients
  immediately instead of letting them wait.
- Pgpool-II must be restarted to load a new certificate.
- Pgpool-II's login errors do not include the cause. In version 4.6, a login fails if the
  database server sends a warning.
- Pgpool-II might not switch to a new primary while many logins are failing.
- On its port for read-only queries, PgBouncer might send a request to cancel a query to
  the wrong standby.
- Refused logins appear in the log only if the pooler itself logs them, and there is no
  limit on the number of these messages.
- A hostssl rule in PostgreSQL's access rules does not force the pooler's clients to use
  TLS.

# SIGNALS

*SIGTERM*, *SIGINT*, *SIGQUIT*
	Stop the pooler. Connected clients first get time to disconnect, as set by the variable
	*PGBOUNCER_DRAIN_MS* or *PGPOOL_DRAIN_MS*.

*SIGHUP*
	Read the secret files and certificates again, and reload the pooler.

# FILES

_/run/hapool_
	The pooler's configuration and sockets. The variable *HAPOOL_RUN_DIR* changes the
	location.

# EXIT STATUS

*0*
	*hapool* was stopped by a signal.

*1*
	An error occurred. The last line of the output describes it.

*2*
	The command-line arguments are invalid.

If the pooler exits unexpectedly, *hapool* exits with the pooler's status. If a signal killed
the pooler, the status is 128 plus the number of the signal.

# SEE ALSO

*haagent*(8), *hactl*(1), *hawser-node*(8), *pgbouncer*(1), *pgpool*(8)
