hawser-node(8)

# NAME

hawser-node - set up and restart Hawser on a Debian machine

# SYNOPSIS

*hawser-node* *init* _DATABASES_ [_WITNESSES_]

*hawser-node* *secrets* | *check* [_SERVICE_] | *restart* [*--force*] | *run* _SERVICE_ | *upgraded* | *exec* _COMMAND_...

*hawser-node* *firewall* on | off | list | allow _NETWORK_ | remove _NETWORK_

# DESCRIPTION

*hawser-node* manages Hawser on a machine where it is installed from the Debian packages. It
creates the configuration in _/etc/hawser_, and passes that configuration to Hawser's
programs as environment variables. All commands except *exec* must be run as root.

The commands *check* and *run* take the name of a _SERVICE_. Use agent for the process
that manages PostgreSQL. Use pgbouncer or pgpool for the gateway that applications connect
to, and firewall for the service that closes Hawser's ports.

*init* _DATABASES_ [_WITNESSES_]
	Write the addresses of the cluster's machines to the configuration file
	_/etc/hawser/hawser.env_. Run this command on each machine. It changes nothing if the file
	already specifies a primary.

	_DATABASES_ is a comma-separated list of the IP addresses of the database machines, with
	the primary first. _WITNESSES_ is a comma-separated list of machines that vote but have no
	database.

*secrets*
	Generate random passwords and keys for a new cluster. Run this command on one machine
	only, and copy the resulting files to the others. It changes nothing if any secret
	already exists.

*check* [_SERVICE_]
	Check whether the service could start with the current configuration, without starting
	it. The default service is agent.

*restart* [*--force*]
	Safely restart Hawser's agent and its PostgreSQL server. The command waits until the
	cluster can run without this machine, restarts the agent, and waits until it is running
	again. If you run it on several machines at the same time, they restart one at a time.
	Nothing is restarted if *hawser-node check* fails, or if the protocol version (level) of the
	cluster is below 9. To upgrade such a cluster, you stop all members first.

	A primary hands over to a standby before it restarts. If that would lose data, such as the
	rows of unlogged tables, the command fails unless you add *--force*.

	When you upgrade the packages of Hawser or PostgreSQL, the systemd unit
	_hawser-restart.service_ automatically performs this safe restart in the background.

*firewall* on | off | list | allow _NETWORK_ | remove _NETWORK_
	Control the firewall that closes Hawser's ports on this machine to untrusted hosts. The
	members of the cluster can always connect. With allow and remove, you change the list of
	other IP addresses and networks that can connect. With off, you remove the rules. The
	command stores your choice in _hawser.env_, and restarts only _hawser-firewall.service_.

	The firewall is on by default. On a machine that you have upgraded from 0.6.0 or earlier
	without the setting HAWSER_FIREWALL, the ports stay open until you choose on or off.

*wants-firewall*
	Succeed if the firewall is on. The systemd unit uses this command.

*run* _SERVICE_
	Run the service in the foreground, in place of the *hawser-node* process. Hawser's systemd
	units use this command.

*upgraded*
	Check whether a package upgrade has replaced any programs that are still running. If
	Hawser's agent or PostgreSQL was replaced, the command starts _hawser-restart.service_,
	which restarts them safely. If PgBouncer or Pgpool-II was replaced, the command only
	prints its name, and you must restart it yourself. The Debian packages run this command
	automatically.

*exec* _COMMAND_...
	Run a command with the variables from _hawser.env_, and with the secrets that the current
	user is allowed to read. Variables that are already set in the environment keep their
	values. The Debian package starts *hactl* in this way.

# FILES

_/etc/hawser/hawser.env_
	The configuration of this machine. Each line has the form NAME=value, without quotes.
	Run *haagent --help* to list the available variables.

_/etc/hawser/firewall-undecided_
	Exists while an upgraded machine waits for you to turn the firewall on or off.

_/etc/hawser/secrets/_
	The cluster's passwords and keys, with one file for each: superadmin_pass,
	replication_pass, ha_secret, observer_secret, operator_secret, breakglass_secret,
	pooler_secret and pcp_pass.

_/etc/hawser/secrets/roles/_
	The password files of the database roles that Hawser manages.

_/etc/hawser/secrets/env/_
	Secret environment variables for other programs, such as the backup tool pgBackRest.

# EXIT STATUS

*0*
	The command succeeded.

*1*
	The command failed or was refused. The reason is printed on standard error.

*2*
	The command-line arguments are invalid.

# SEE ALSO

*haagent*(8), *hactl*(1), *hapool*(8), *systemctl*(1)
