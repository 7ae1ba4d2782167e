haagent(8)

# NAME

haagent - keep one PostgreSQL of a highly available cluster

# SYNOPSIS

*haagent*

*haagent* *--check* [_BYTES_] | *--secret* _NAME_ | *--health* | *--version* | *--help*

# DESCRIPTION

*haagent* is the entry point of a task of the database service. It starts, monitors
and stops the PostgreSQL in its container, agrees with the other agents which member
is the primary, and fences its own server when that is not the primary. It is
configured by environment variables; *haagent --help* lists all of them, and a mistyped
one is refused. What *hactl settings* and *hactl tags* declare overrides them.

The minimal environment is

	PRIMARY_IP=10.0.0.11 REPLICAS_IP=10.0.0.12,10.0.0.13
	POSTGRES_PASSWORD_FILE=/run/secrets/superadmin_pass

the same on every node.

# OPTIONS

*--check* [_BYTES_]
	Check the environment, and start nothing. This is the same check as at a start:
	PostgreSQL's own programs check *POSTGRESQL_CONF*, *POSTGRESQL_CONF_FILE* and
	*POSTGRES_INITDB_ARGS*.
	Secrets, certificates, *HA_HBA_FILE*, *HA_IDENT_FILE*, init scripts, directories
	and the state are checked too.
	_BYTES_ is the memory of the machines that the environment is for, if the check
	runs on a different machine.

*--secret* _NAME_
	Print the secret that this environment gives, or derives, for a purpose: cluster,
	observer, operator, breakglass, pooler, pcp, replication or superuser.

*--health*
	Exit 0 if this node's agent answers: the container's health check. It does not
	check PostgreSQL, whose recovery may take hours. It uses TLS and accepts only
	the certificate that this agent has in force, whose fingerprint is in *HA_RUN_DIR*.

*--version*, *--help*
	Print the version, or the help.

# SIGNALS

*SIGTERM*
	Stop as soon as the cluster can spare this member, and after a minute at the
	latest. A primary hands over to a standby first, unless *HA_ON_STOP* is stop.

*SIGINT*
	The same, without waiting until the cluster can spare this member.

*SIGHUP*
	Make PostgreSQL reload its settings, as *hactl reload* does. The result is in
	the log (_ev=reload_). The agent reads the files of its secrets again
	(_ev=secrets_), and keeps all as they were if it refuses one. The same goes for
	*POSTGRESQL_CONF_FILE* (_ev=settings_), and for
	*HA_SETTINGS_FILE* (_ev=agent_settings_). *HA_HBA_FILE*, *HA_IDENT_FILE* and the
	password files of declared roles are read again, too. It reads its environment only
	at its start.

Others
	Ignored and logged (_ev=signal_), including *SIGQUIT*: PostgreSQL ends with the
	agent, so no other signal should stop the agent by accident.

# SYSTEMD

As a service of _Type=notify_, the agent reports that it is ready when it listens, and
then once a second that it is alive. If the unit has _WatchdogSec=_, the agent adds
*HA_LEASE_MS* and *HA_LAPSE_MS* to that time. Debian's package has such a unit,
_hawser-agent.service_.

# FILES

_/var/lib/hawser_
	The agent's durable state (*HA_STATE_DIR*). A member that loses it rejoins as a
	new member.

_/var/lib/hawser/postgresql-log_
	PostgreSQL's log, with *HA_POSTGRES_LOG*=file.

_/docker-entrypoint-initdb.d_
	Scripts that run once, as in the official postgres image (*HA_INITDB_SCRIPTS*).

_/run/hawser_
	Sockets and the lease page (*HA_RUN_DIR*).

# EXIT STATUS

0 after a stop by a signal. 1 after an error, which the last line of the log describes.
2 for wrong arguments. 3 if the state directory, or what the other members write, is of
another version that this program cannot read; the log names the image to start.

The agent runs with three helpers, whose statuses appear in the log or as the container's:

*hainit*
	The container's first process. The agent's status, or 128 plus the signal that killed
	it. 127 if it cannot be started. 2 for wrong arguments.

*haguard*
	Between the agent and PostgreSQL. It ends as the postmaster did, with its status or by
	its signal. 1 if that cannot be started. 2 for wrong arguments. With *--certify*, 0 if
	all members have the death certificate, and otherwise 1.

*habackup*
	Backups and the WAL archive. 0 for success. 1 after an error, which its last line
	describes. 2 for wrong arguments. 3 if a backup was made, but has damaged pages, the
	archive has a hole, or older backups could not be removed. As *archive_command* and
	*restore_command* it ends with the status of *pgbackrest*(1). During a restore, 1 means
	that the archive lacks the file, and 200 that it cannot be read, which ends recovery.

# SEE ALSO

*hactl*(1), *hapool*(8), *hawser-node*(8), *postgres*(1)
