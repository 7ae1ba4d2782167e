hawser-node(8)

# NAME

hawser-node - set up and restart Hawser on a Debian machine

# SYNOPSIS

*hawser-node* *init* _DATABASES_ [_WITNESSES_]

*hawser-node* *secrets* | *check* [_SERVICE_] | *restart* | *run* _SERVICE_ | *upgraded* | *exec* _COMMAND_...

# DESCRIPTION

*hawser-node* turns the files in _/etc/hawser_ into the environment of Hawser's programs.
_SERVICE_ is agent, pgbouncer or pgpool. All commands but *exec* need root.

*init* _DATABASES_ [_WITNESSES_]
	Add the members and the settings of a new installation to _hawser.env_. Each list has
	addresses with commas; the first database is the primary. Run it on each machine. It
	changes nothing if the file names a primary already.

*secrets*
	Create random secrets for a new cluster. Run it on one machine, and copy the files to
	the others. It changes nothing if there is a secret already.

*check* [_SERVICE_]
	Check everything that a start of the service (default: agent) would, and start nothing.

*restart*
	Restart the agent and its PostgreSQL as soon as the cluster can spare this member,
	and wait until it is back. Members that ask at the same time take turns. Nothing is
	restarted if *check* fails. An upgrade of Hawser's or PostgreSQL's packages does the
	same in the background, as _hawser-restart.service_.

*run* _SERVICE_
	Become that service. The units of systemd use this.

*upgraded*
	Start _hawser-restart.service_ if the agent or its PostgreSQL runs files that have been
	replaced, and name the gateways that do. The packages call this.

*exec* _COMMAND_...
	Run a command with the variables of _hawser.env_ and the secrets that the caller may
	read. Variables that are already set stay as they are. *hactl* is started this way.

# FILES

_/etc/hawser/hawser.env_
	Lines of NAME=value, without quotes; *haagent --help* lists the names.

_/etc/hawser/secrets/_
	A file for each secret: superadmin_pass, replication_pass, ha_secret, observer_secret,
	operator_secret, breakglass_secret, pooler_secret and pcp_pass. The passwords of
	declared roles are in its directory _roles_, and secret variables of other programs,
	such as pgBackRest, in _env_.

# EXIT STATUS

0 done; 1 failed or refused, with the reason on standard error; 2 wrong usage.

# SEE ALSO

*haagent*(8), *hactl*(1), *hapool*(8), *systemctl*(1)
