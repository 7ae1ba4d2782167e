hactl(1)

# NAME

hactl - show and control a Hawser PostgreSQL cluster

# SYNOPSIS

*hactl* _COMMAND_ [options]

# DESCRIPTION

*hactl* is the command-line tool for Hawser. It shows the state of a cluster and changes it,
for example to move the primary or to change a PostgreSQL setting. It uses the HTTP API of
the agents, which are the Hawser processes that run on each machine.

*hactl* contacts all known agents at the same time. An agent that is cut off from the others
can have outdated information. *hactl* therefore uses the response of the agent that knows
about the most recent change of the primary.

*hactl* connects with TLS and verifies that each agent belongs to your cluster. For this,
it needs the certificate of the cluster's certificate authority (CA) in *HA_TLS_CA_FILE*.
One of the cluster's secrets also works, because an agent can use it to prove that its CA
is the right one. Without either, *hactl* can only read information, and it warns that the
agents are not verified.

*hactl* never falls back to plain HTTP automatically. To protect your terminal, *hactl*
prints control characters in an agent's response as question marks.

*hactl* also accepts the command lines of *patronictl*, the tool of the cluster manager
Patroni. Those commands take the name of a cluster, _CLUSTER_, which is optional in
*hactl*. If you give it, it must match the name of the cluster, which is set by the
variable *HA_SCOPE*.

In a terminal, *hactl* asks for confirmation before a switchover or a forced recovery, and
before the commands *restart*, *reload*, *reinit*, *flush*, *expel* and *edit-config*. Add
*--force* to skip the question. If standard input or standard error is not a terminal, for
example in a script, *hactl* does not ask. It then refuses *members remove*,
*members replace*, *expel* and *diverged discard* unless you add *--force*, because they
remove a machine or data.

# COMMANDS

; dev/reference-pages --write makes this section and the next one.

## Inspect the cluster

*status*
	The `hactl status` command shows the health of the cluster. Its first lines tell you
	whether applications can write, whether a failover would work, whether commits can be
	lost, when a backup was last tested, and whether notifications are configured. A table of
	the cluster's machines and a list of detected problems follow.

	If applications cannot write, the first lines of `hactl status` give the cause and the
	command that fixes it.

	The `hactl status` command exits with code 1 if there is no primary. If there is a
	primary, the exit code is 5 when a failover would not work, and otherwise 6 when writes
	fail (for example, because no connection proxy is running).

	*-w*, *--watch* [SECONDS]
		Refresh the output at this interval (default: every second).

	*-W*, *--watch-slowly*
		Refresh the output every 2 seconds.

	*-v*, *--verbose*
		Also show internal details for debugging, such as the state of the Raft consensus, the
		protocol version and rule numbers.

	Example: hactl status *--watch*

*ui*
	The `hactl ui` command prints a link to the status page. The link signs you in, and works
	only once. If you are logged in over SSH, or the machine has no display, the command also
	prints the `ssh *-L*` command that makes the link work on your own computer.

	The `hactl ui` command listens only on 127.0.0.1, and forwards the page's requests to the
	cluster over TLS. It runs until you press Ctrl-C, or until `*--timeout*` has passed. You
	can make changes on the page if hactl has the operator secret.

	Do not run `hactl ui` in a database container, because a browser cannot reach that
	container's 127.0.0.1. On a Swarm, run `hawser ui` instead.

	*--port* PORT
		Listen on this port of 127.0.0.1 (default: a random free port).

	Example: hactl ui

*doctor*
	The `hactl doctor` command runs health checks on the cluster, and marks each result as OK,
	a note, a warning or a problem. It checks the primary, the readiness for a failover, the
	other machines, replication, disks, settings, scheduled actions, connection proxies,
	certificates, versions and clocks.

	If `hactl doctor` can log in to PostgreSQL, it also checks the primary's connections, open
	transactions, replication slots and WAL archive. It uses the same user and password as
	\`hactl query`.

	The `hactl doctor` command exits with code 1 if it finds a problem. Warnings do not change
	the exit code. The output contains no passwords or other secrets.

	*--password*
		Prompt for the role's password.

	*-U*, *--user* ROLE
		The PostgreSQL role to log in as (default: POSTGRES\_USER, or postgres if that is not
		set). The `query` command also accepts *--username*.

	*-d*, *--database* NAME
		The database to use (default: POSTGRES\_DB, then POSTGRES\_USER, then postgres). The
		\`query` and `backups` commands also accept *--dbname*.

	Example: hactl doctor

*activity* [NAME]
	The `hactl activity` command shows what the applications are doing on the primary and on
	the standbys: connections and their limits, sessions that wait for locks, the longest
	running statements, the statements that took most time since PostgreSQL started, and
	tables whose vacuum is overdue. To see only one application, give the name of its database
	or role. With `*--verbose*`, the lists and the statements are longer.

	The output of `hactl activity` contains the texts of statements, so the command needs the
	operator secret. It changes nothing, and works even if all connections are in use. It
	exits with code 1 if it cannot read one of the servers.

	*-v*, *--verbose*
		Also show internal details for debugging, such as the state of the Raft consensus, the
		protocol version and rule numbers.

	Example: hactl activity shop

*mute* [CODE TIME|off]
	The `hactl mute CODE TIME` command stops notifications about one kind of problem for a
	limited time, such as `30min`, `4h` or `7d`. For example, `hactl mute member\_lost 4h`
	stops notifications about unreachable machines for four hours. To turn them on again
	earlier, run `hactl mute member\_lost off`.

	To list the current problems with the codes that you can mute, run `hactl mute` without
	arguments. Muting affects only notifications: `hactl status` still shows a muted problem,
	and its exit code does not change.

	Example: hactl mute member\_lost 4h

*notify* test
	The `hactl notify test` command sends a test message from one of the cluster's machines to
	every notification channel that is configured in `HA\_NOTIFY`. It exits with code 1 if a
	message cannot be delivered, or if no channel is configured.

	Example: hactl notify test

*leader*
	The `hactl leader` command prints the IP address of the primary, which is the server that
	is currently allowed to accept writes. If there is no primary, the command prints the
	reason on standard error and exits with code 1.

	Example: hactl leader

*members* [add|remove|replace|move ...]
	The `hactl members` command lists the members (the machines that belong to the cluster),
	and shows whether each one responds.

	To add a machine to the cluster, run `hactl members add ADDRESS [voter|reader|witness]`. A
	\`voter` (the default) has a copy of the database and votes on which server is the primary.
	A `reader` has a copy but no vote, and a `witness` has a vote but no copy. The same
	command turns an existing reader into a voter, or a voter into a reader.

	To remove a machine from the cluster, run `hactl members remove NODE`. To replace it with
	a new machine, run `hactl members replace NODE ADDRESS`. The old machine leaves only after
	the new one has caught up with the cluster.

	Adding, removing or replacing a machine does not restart any PostgreSQL server. To see the
	progress and wait until the change is complete, add `*--wait*`. To cancel the part of a
	change that has not happened yet, run `hactl members cancel`.

	After you have added, removed or replaced a machine with `hactl members`, environment
	variables such as `PRIMARY\_IP` and `REPLICAS\_IP` no longer change which machines belong
	to the cluster or which of them is the primary.

	If the IP addresses of your machines have changed, record the new addresses with `hactl
	members move NODE=ADDRESS...`. List every machine of the cluster, including those whose
	address is unchanged, and use `*--dead*` to specify machines that do not respond. This
	command restarts Hawser and PostgreSQL on all machines. If it is interrupted, run it
	again.

	*-v*, *--verbose*
		Also show internal details for debugging, such as the state of the Raft consensus, the
		protocol version and rule numbers.

	*--dead* NODE[,NODE]
		The machines that are permanently lost.

	*--wait*
		Wait until the change has taken effect, for example until the new primary accepts writes,
		or until all reachable machines have applied a pause. When a standby is rebuilt, wait
		until it is replicating, with no limit unless you set *--timeout*. The `restart` and
		\`switchover` commands always wait.

	Example: hactl members add 10.0.0.14

*topology* [CLUSTER]
	The `hactl topology` command shows which server each standby replicates from. If the
	cluster has no primary, it shows the same output as `hactl status`.

	*-w*, *--watch* [SECONDS]
		Refresh the output at this interval (default: every second).

	*-W*, *--watch-slowly*
		Refresh the output every 2 seconds.

	Example: hactl topology

*explain* [NODE|RULE]
	The `hactl explain` command shows what the Hawser agent (the process that manages
	PostgreSQL) on each machine is doing and why, and whether you need to do anything. To see
	the details for one machine, add its name, as in `hactl explain n2`.

	Some status and log messages include a rule number, which identifies the decision that
	Hawser made. To see what that number means and what you should do, run `hactl explain
	NUMBER`. This works even when the cluster is down.

	Example: hactl explain n2

*guarantee*
	The `hactl guarantee` command shows how well committed transactions are protected at this
	moment. It reports which servers store each commit and how many of them a failover needs,
	or how much data a failover could lose. A second line shows whether queries on standbys
	are guaranteed to see the latest commits.

	Example: hactl guarantee

*history* [CLUSTER]
	The `hactl history` command lists every server that has been the primary, with the time
	when it took over and the reason. With `*--format*`, it instead lists PostgreSQL's
	timeline changes in the same format as Patroni's `patronictl history`.

	*-f*, *--format* pretty|tsv|json|yaml
		The output format of the table, as in patronictl.

	Example: hactl history

*events*
	The `hactl events` command lists what has happened in the cluster, such as failovers,
	switchovers, unreachable machines and role changes. An event that several machines have
	seen is listed once. The command exits with code 1 if one of the machines does not
	respond.

	*-v*, *--verbose*
		Also show internal details for debugging, such as the state of the Raft consensus, the
		protocol version and rule numbers.

	*--node* NODE
		Send the request only to this machine.

	*--tail* N
		Show only the last N entries.

	*--weakened* TEXT
		Instead of listing events, record a policy\_weakened event with this text. The deployment
		script uses this option when a change reduces the cluster's protection.

	Example: hactl events *--tail* 20

*log*
	The `hactl log` command prints the last 500 lines of Hawser's log from every machine,
	merged in time order. With `*--json*`, it prints one JSON object per line. The command
	exits with code 1 if one of the machines does not respond.

	To read the logs, `hactl log` needs the cluster's read-only secret
	(`HA\_OBSERVER\_SECRET\_FILE`). Inside a database container, it finds that secret
	automatically.

	*-f*, *--follow*
		Keep printing new log lines as they arrive.

	*--node* NODE
		Send the request only to this machine.

	*--tail* N
		Show only the last N entries.

	*--postgres*
		Also show the last 500 lines of each PostgreSQL log. These logs can contain SQL statements
		and data, so this option needs the operator secret (HA\_OPERATOR\_SECRET\_FILE).

	Example: hactl log *-f* *--node* n2

*audit* [NODE]
	The `hactl audit` command prints the audit log, which records who requested which change.
	The log also records every forced action, every time that Hawser fenced a server (blocked
	its writes), and every rebuild of a standby. To see the records of one machine only, add
	its name. The command exits with code 1 if it cannot get the records of a machine.

	Example: hactl audit n2 *--json*

*report*
	The `hactl report` command prints the information that a bug report needs: the status, the
	versions, the results of `hactl doctor`, the state of the connection proxies, the list of
	previous primaries, and the last 300 lines of Hawser's logs. It exits with code 3 if no
	machine responds.

	Before you publish the output of `hactl report`, read it, because it contains host names
	and IP addresses. The report masks the secrets that hactl can read and any text that looks
	like a password. It does not include your settings, the audit log or PostgreSQL's log.

	Example: hactl report > report.txt

## Change the primary

*switchover* [CLUSTER] [TO]
	The `hactl switchover` command makes a standby the new primary, and waits until it accepts
	writes. For example, `hactl switchover n2` moves the primary to the machine `n2`, even if
	your deployment specifies another primary. If you do not specify a machine, Hawser chooses
	the most suitable standby. When the old primary is running and reachable, a switchover
	loses no commits.

	If the primary is down, or hactl cannot reach it, `hactl switchover` performs a failover
	instead. A failover can lose the most recent commits, unless synchronous replication
	(`HA\_SYNC`) protects them. To see what you could lose before you decide, run `hactl plan
	NODE`.

	To schedule a switchover for later, add `*--at*`, as in `hactl switchover n2 *--at*
	03:00Z`. A scheduled switchover never turns into a failover, even if the primary is down
	at that time.

	If Hawser has found corrupted data on a standby, `hactl switchover` refuses to make that
	standby the primary, unless you specify it by name and add `*--force*`.

	*--candidate* NODE
		The machine that should become the primary.

	*--leader* NODE
		Continue only if this machine is the current primary. The options *--primary* and
		*--master* mean the same.

	*--at* TIME
		Schedule the action to run once at this time, such as 2027-01-31T03:00+01:00, 03:00Z,
		+10min (the units are s, min, h and d) or now. A time without a time zone is local time.
		The option *--scheduled* means the same.

	*--wait*
		Wait until the change has taken effect, for example until the new primary accepts writes,
		or until all reachable machines have applied a pause. When a standby is rebuilt, wait
		until it is replicating, with no limit unless you set *--timeout*. The `restart` and
		\`switchover` commands always wait.

	Example: hactl switchover n2

*plan* PRIMARY
	The `hactl plan NODE` command shows what would happen if you made that machine the
	primary, without changing anything. It lists the steps, how long writes would be
	interrupted, and what data could be lost. If the change could not start right now, the
	command prints the reason and exits with code 1.

	To preview the effect of disabling or enabling failover, run `hactl plan pause` or `hactl
	plan resume`.

	Example: hactl plan n2

*declare* PRIMARY
	The `hactl declare` command tells the cluster which machine should be the primary. Specify
	the machine by its IP address or its name. To wait until that machine accepts writes, add
	\`*--wait*`.

	The `hactl declare` command is meant for deployment scripts. Once the requested machine
	has become the primary, repeating the same command changes nothing, so every deployment
	can run it.

	Repeating `hactl declare` can lose data in one situation: the requested machine has not
	become the primary yet, and the cluster has no working primary. Hawser then treats the
	repeated command as your permission to promote that machine, even if it lacks the most
	recent commits.

	*--wait*
		Wait until the change has taken effect, for example until the new primary accepts writes,
		or until all reachable machines have applied a pause. When a standby is rebuilt, wait
		until it is replicating, with no limit unless you set *--timeout*. The `restart` and
		\`switchover` commands always wait.

	*--number* N
		A counter that increases with each deployment (HA\_DECLARATION). Hawser ignores a request
		whose number is lower than the recorded one. If the recorded number is too high by
		mistake, add *--force* to replace it with this one.

	Example: hactl declare 10.0.0.12 *--wait*

*pause* [CLUSTER]
	The `hactl pause` command disables failover and switchover until you run `hactl resume`.
	The current primary continues to accept writes, but no standby takes over if it fails.

	*--wait*
		Wait until the change has taken effect, for example until the new primary accepts writes,
		or until all reachable machines have applied a pause. When a standby is rebuilt, wait
		until it is replicating, with no limit unless you set *--timeout*. The `restart` and
		\`switchover` commands always wait.

	Example: hactl pause

*resume* [CLUSTER]
	The `hactl resume` command enables failover and switchover again after `hactl pause`.

	*--wait*
		Wait until the change has taken effect, for example until the new primary accepts writes,
		or until all reachable machines have applied a pause. When a standby is rebuilt, wait
		until it is replicating, with no limit unless you set *--timeout*. The `restart` and
		\`switchover` commands always wait.

	Example: hactl resume

*demote-cluster* [CLUSTER]
	If you run two clusters at different sites, the `hactl demote-cluster` command turns the
	active cluster into a standby cluster. The cluster stops accepting writes and replicates
	from the other site. The command then prints the `hactl promote-cluster` command to run at
	the other site, so that it takes over without data loss. If some WAL has not reached the
	backups, the command exits with code 1, and shows how to cancel or to continue.

	If the other site already has a primary, `hactl demote-cluster` needs `*--force*`. This
	cluster then discards the commits that the other site's primary does not have.

	Example: hactl demote-cluster

*promote-cluster* [CLUSTER]
	The `hactl promote-cluster` command makes a standby cluster (a cluster that replicates
	from another site) accept writes. Before you run it, make sure that the other site accepts
	no more writes, because Hawser cannot enforce that across sites.

	For a planned move between sites, first run `hactl demote-cluster` at the old site. It
	prints a `hactl promote-cluster` command with the option `*--after*`, which makes the new
	site wait until it has the old site's last change.

	Without `*--after*`, the `hactl promote-cluster` command only shows what data would be
	lost, and exits with code 4. To accept that loss and promote the cluster, run it again
	with `*--force*`.

	*--candidate* NODE
		The machine that should become the primary.

	*--after* TIMELINE:LSN
		The position of the other site's last change, as printed there by `hactl demote-cluster`.
		This cluster must have applied that change before it is promoted.

	Example: hactl promote-cluster *--after* 2:0/3000148

*import* sql|check|status|cutover
	The `hactl import` commands migrate a running PostgreSQL installation (the source) into
	this cluster. Set `STANDBY\_OF` to the IP addresses of the source's servers, and run the
	commands on one of this cluster's database machines. They change nothing on the source.

	The `hactl import sql` command prints the SQL statements and the `pg\_hba.conf` lines that
	allow this cluster to replicate from your existing PostgreSQL server. Apply them on that
	server yourself.

	The `hactl import check` command checks whether your existing PostgreSQL server can be
	imported. It lists everything that you must change first, and everything that will not be
	copied. It logs in as the replication role, unless you choose another role with
	\`*--user*`. The command exits with code 1 if the server cannot be imported as it is.

	The `hactl import status` command shows the state of the servers that you are migrating
	from, and how far this cluster is behind them. It exits with code 1 if this cluster is not
	replicating from them.

	The `hactl import cutover` command completes a migration by making this cluster accept
	writes. You must first restart the old primary as a standby, so that it accepts no more
	writes, and this cluster must have received all of its changes. Otherwise the command
	refuses and exits with code 4.

	To keep the downtime of a migration short, run `hactl import cutover *--wait*` before you
	restart the old primary as a standby. The command runs all checks first, and then waits
	for that restart (for ten minutes by default).

	*-w*, *--watch* [SECONDS]
		Refresh the output at this interval (default: every second).

	*--wait*
		Wait until the change has taken effect, for example until the new primary accepts writes,
		or until all reachable machines have applied a pause. When a standby is rebuilt, wait
		until it is replicating, with no limit unless you set *--timeout*. The `restart` and
		\`switchover` commands always wait.

	*--password*
		Prompt for the role's password.

	*-U*, *--user* ROLE
		The PostgreSQL role to log in as (default: POSTGRES\_USER, or postgres if that is not
		set). The `query` command also accepts *--username*.

	Example: hactl import cutover *--wait*

## Recover from a failure

*failover* [TO]
	The `hactl failover *--candidate* NODE` command makes the standby NODE the primary. It
	works like `hactl switchover`, even if the old primary is down, but it is refused unless
	more than half of the cluster's voting machines are running.

	If half or more of the voting machines are permanently lost, run `hactl failover TO
	*--force* *--dead* NODE[,NODE]`, where TO is a surviving machine and `*--dead*` lists the
	lost ones. The command makes TO the primary, and waits until it accepts writes. Commits
	that were stored only on the lost machines are lost. The conditions and risks of `hactl
	recover` also apply.

	*--candidate* NODE
		The machine that should become the primary.

	*--leader* NODE
		Continue only if this machine is the current primary. The options *--primary* and
		*--master* mean the same.

	*--dead* NODE[,NODE]
		The machines that are permanently lost.

	*--wait*
		Wait until the change has taken effect, for example until the new primary accepts writes,
		or until all reachable machines have applied a pause. When a standby is rebuilt, wait
		until it is replicating, with no limit unless you set *--timeout*. The `restart` and
		\`switchover` commands always wait.

	Example: hactl failover n2 *--force* *--dead* n1

*recover* [NODE]
	The `hactl recover` command lets one machine continue alone when the cluster has
	permanently lost its majority, for example two of its three machines. List the lost
	machines with `*--dead*`, and Hawser records them in the cluster's history. If the
	surviving machine is the primary, it remains the primary.

	By running `hactl recover`, you agree to continue with only one copy of your data. If
	synchronous replication is required (`HA\_SYNC=quorum` or `strict`), Hawser suspends it
	until a standby has caught up. A machine that returns later joins as a new member, and its
	data is replaced with a new copy.

	The `hactl recover` command is refused while a majority of the voting machines is still
	available, and if a machine that you listed in `*--dead*` was active in the last five
	seconds.

	Before you run `hactl recover`, make sure that the lost machines are really turned off. A
	machine that is still running but disconnected from the network might keep confirming
	writes until it reconnects, and those writes are then lost.

	*--dead* NODE[,NODE]
		The machines that are permanently lost.

	Example: hactl recover n1 *--dead* n2

*accept* NODE
	Use the `hactl accept NODE` command when the primary is permanently lost, and no other
	machine has its most recent commits. The command shows what you would lose by continuing
	with the data on NODE, and exits with code 4 without changing anything.

	To accept the loss of the most recent commits, run `hactl accept NODE *--force*`. The
	command makes NODE the primary, and waits until it accepts writes. If a machine with newer
	data returns later, Hawser rewinds that machine's data to match the new primary.

	The `hactl accept` command works only if a majority of the voting machines is running. It
	is refused while the current primary is working.

	Example: hactl accept n3

*create-cluster*
	Empty machines create a new cluster automatically only if all of them are running, and
	nothing shows that an earlier cluster exists. Otherwise they wait. The `hactl
	create-cluster` command shows what they are waiting for, and exits with code 4 without
	changing anything.

	To create a new cluster anyway, run `hactl create-cluster *--force*`. The command waits
	until the cluster exists. It does not restore or delete the backups of an earlier cluster,
	and a machine that returns with the data of an earlier cluster cannot join the new one.

	The `hactl create-cluster` command needs a majority of the voting machines. It is refused
	if a running machine belongs to a cluster, or has `HA\_CLUSTER\_ID` or `HA\_JOIN=on`.

	Example: hactl create-cluster *--force*

*diverged* [list|show|discard|open|close] [CASE]
	After a failover, the old primary can have commits that the new primary never received.
	Hawser saves these commits before it turns the old primary into a standby. The `hactl
	diverged` command lists each saved set of commits with an ID, which the other `hactl
	diverged` commands take as their CASE argument.

	The `hactl diverged show CASE` command lists the transactions that a failover left behind
	on the old primary, and the tables and indexes that they changed. CASE is an ID from the
	output of `hactl diverged`.

	To recover rows that a failover left behind, run `hactl diverged open CASE`. It starts a
	temporary read-only server with the saved data, on the machine that saved it, so that you
	can use `psql` or `pg\_dump`. To stop that server, run `hactl diverged close CASE`.

	When you no longer need the commits that Hawser saved after a failover, delete them
	permanently with `hactl diverged discard CASE`.

	Example: hactl diverged show 5d1c09ae

*expel* NODE
	The `hactl expel NODE` command removes a stolen or compromised machine from the cluster.
	The other machines ignore its IP address and stop replicating data to it. The command
	works only if the remaining machines are a majority of the voting members. Afterwards,
	change all of the cluster's passwords and secrets, because the expelled machine still has
	them.

	Example: hactl expel n3

*readmit* ADDRESS
	The `hactl readmit ADDRESS` command unblocks an IP address that you blocked with `hactl
	expel`. If the address is in the cluster's list of members, the machine at that address
	joins the cluster again.

	Example: hactl readmit 10.0.0.13

## Configure

*settings* [list|set|unset|edit|show|apply|import|adopt|history|revert ...]
	The `hactl settings` command (or `hactl settings list [NAME...]`) lists the settings that
	the PostgreSQL servers are using, where each value comes from, and which changes are
	waiting for a restart. If the machines have different values, each value gets its own row.
	The command exits with code 1 if it cannot get a machine's settings, or if a machine has
	not applied them.

	To change PostgreSQL settings on all machines, run `hactl settings set NAME=VALUE...`. To
	remove settings that you have set, run `hactl settings unset NAME...`. Hawser checks the
	change on a database machine first, and then applies either all of it or none of it. Names
	that start with `HA\_`, such as `HA\_SYNC`, are Hawser's own settings.

	To change a setting on only one machine, add `*--on* NODE` to `hactl settings set` or
	\`hactl settings unset`. To change it only on the primary or only on the standbys, add
	\`*--role* primary` or `*--role* standby`.

	The `hactl settings show` command prints the whole configuration that is stored in the
	cluster, as text. To print an earlier version, add its number. To change this text in an
	editor, run `hactl settings edit`. To load it from a file, run `hactl settings apply FILE`
	(use `-` for standard input).

	The `hactl settings edit` and `hactl settings apply` commands check your changes, show the
	differences, and ask for confirmation. To skip the question, add `*--force*`. If a change
	that you made in the editor is rejected, hactl keeps your text in a file so that you can
	correct it.

	The `hactl settings import FILE` command copies the compatible settings from a
	\`postgresql.conf`, a file of `ALTER SYSTEM SET` statements, a `patroni.yml`, or the output
	of `patronictl show-config`. Access rules in the file replace the rules that are stored in
	the cluster. The command lists what it imports, what it skips and why, and which values
	would slow this cluster down.

	The `hactl settings history` command lists every version of the cluster's settings, with
	who changed what and when. To return to an earlier version, run `hactl settings revert
	VERSION`, which saves those settings as a new version.

	A setting in `postgresql.auto.conf` applies to only one server. The `hactl settings adopt
	\[NAME...]` command moves such settings into the cluster's shared configuration, and
	removes them from the individual servers. With `*--on* NODE`, it takes only that machine's
	values, and stores them for that machine only.

	*--dry-run*
		Check and show the change, but do not apply it.

	*--on* NODE
		Apply the setting only to this machine.

	*--role* primary|standby
		Apply the setting only to the primary, or only to the standbys.

	Example: hactl settings set work\_mem=8MB

*hba* [add|insert|remove|load ...]
	The `hactl hba` command lists, with line numbers, the client authentication rules that you
	have added to `pg\_hba.conf` for the whole cluster. It exits with code 1 if a machine has
	not applied these rules.

	To change the cluster's `pg\_hba.conf` rules, run `hactl hba add LINE`, `hactl hba insert
	N LINE` or `hactl hba remove N`, where N is a line number. To replace all rules with those
	in a file, run `hactl hba load FILE`. As in PostgreSQL, clients that match no rule of that
	file are then rejected. PostgreSQL checks each change first. If a line is invalid, the
	change is refused, and the error gives the line's number.

	*--dry-run*
		Check and show the change, but do not apply it.

	Example: hactl hba add 'host all intern all reject'

*ident* [add|insert|remove|load ...]
	The `hactl ident` command lists or changes the lines of `pg\_ident.conf`, which map
	external user names to PostgreSQL roles, for the whole cluster. It has the same
	subcommands as `hactl hba`: `add LINE`, `insert N LINE`, `remove N` and `load FILE`.

	*--dry-run*
		Check and show the change, but do not apply it.

	Example: hactl ident add 'staff lena@example.org lena'

*roles* [set|unset ...]
	The `hactl roles` command lists the PostgreSQL roles that Hawser manages, and shows
	whether each role matches its configuration. It exits with code 1 if a role does not
	match.

	To let Hawser manage a PostgreSQL role, run `hactl roles set NAME [OPTION...]`. Hawser
	creates the role on the primary, and keeps its attributes as you specified them. The
	\`hactl roles unset NAME` command stops managing the role, but does not drop it.

	The `hactl roles set` command accepts PostgreSQL's role attributes `login`, `superuser`,
	\`createdb`, `createrole`, `replication`, `bypassrls` and `inherit`, and their opposites,
	such as `nologin`. It also accepts `connection\_limit=N` and `member\_of=ROLE`.

	To give a role a password with `hactl roles set`, add `password\_file=NAME`, where NAME is
	a file in the directory `HA\_ROLE\_SECRETS\_DIR` on the database machines. Alternatively,
	add `verifier\_file=PATH`, where PATH is a file that contains the password's SCRAM-SHA-256
	hash.

	*--dry-run*
		Check and show the change, but do not apply it.

	Example: hactl roles set app login connection\_limit=50 member\_of=readers
	password\_file=app

*databases* [set|unset ...]
	The `hactl databases` command lists the databases that Hawser manages, and shows whether
	each one matches its configuration. To let Hawser create and manage a database and its
	extensions, run `hactl databases set NAME [OPTION...]`. The `hactl databases unset NAME`
	command stops managing the database, but does not drop it.

	The `hactl databases set` command accepts the options `owner=ROLE`, `connection\_limit=N`,
	\`encoding=NAME`, `locale=NAME`, `extension=NAME` and `extension\_schema=NAME`.

	*--dry-run*
		Check and show the change, but do not apply it.

	Example: hactl databases set shop owner=app locale=C.UTF-8 extension=citext

*tags* [set|unset NODE ...]
	Tags are settings for a single machine that control how Hawser uses it as a standby. The
	\`hactl tags` command lists the tags of all machines. To change them, run `hactl tags set
	NODE NAME=VALUE...` or `hactl tags unset NODE NAME...`. Changes take effect immediately.

	Three tags affect failover and commits. The tag `nofailover=true` prevents a standby from
	becoming the primary. Among standbys that are otherwise equally suitable, the one with the
	highest `priority` takes over. With `nosync=true`, commits never wait for that standby.

	Other tags affect replication and reads. With `noloadbalance=true`, a standby gets no read
	queries, and with `clonefrom=true`, new standbys copy their data from it. The tag
	\`upstream=NODE` makes it replicate from another standby, and `delay=1h` makes it apply
	each commit one hour late. You can use any other tag name for your own notes.

	*--dry-run*
		Check and show the change, but do not apply it.

	Example: hactl tags set n3 delay=1h

## Maintain

*restart* [CLUSTER] [NODE...]
	The `hactl restart` command restarts PostgreSQL on the machines that you list, on those
	selected by `*--role*`, or on all machines if you give the cluster's name. Standbys
	restart first, one at a time, and each must be replicating again before the next one
	restarts. Restarting the primary in this way does not cause a failover. To schedule the
	restarts for later, add `*--at*`.

	After you change a setting that needs a restart, run `hactl restart *--pending*`. It
	restarts only the servers that need it: first the standbys, one at a time, and then the
	primary. If the command is interrupted, you can run it again. The `*--timeout*` option
	applies to each step.

	With automatic failover (`HA\_FAILOVER=auto`), `hactl restart *--pending*` moves the
	primary to a standby that already has the new settings, instead of restarting the primary
	in place. It does not do so if you have lowered `max\_connections`,
	\`max\_worker\_processes`, `max\_wal\_senders`, `max\_prepared\_transactions` or
	\`max\_locks\_per\_transaction`, because PostgreSQL requires the primary to lower these
	first.

	*--at* TIME
		Schedule the action to run once at this time, such as 2027-01-31T03:00+01:00, 03:00Z,
		+10min (the units are s, min, h and d) or now. A time without a time zone is local time.
		The option *--scheduled* means the same.

	*--wait*
		Wait until the change has taken effect, for example until the new primary accepts writes,
		or until all reachable machines have applied a pause. When a standby is rebuilt, wait
		until it is replicating, with no limit unless you set *--timeout*. The `restart` and
		\`switchover` commands always wait.

	*-r*, *--role* primary|replica|any
		Select only the servers with this role. You can also write `leader` for `primary`, and
		\`standby` for `replica`.

	*--pending*
		Restart only the servers that need a restart to apply changed settings.

	*--in-place*
		With *--pending*, restart the primary instead of moving its role to a standby, even with
		HA\_FAILOVER=auto.

	*--pg-version* VERSION
		Restart only the servers that run a PostgreSQL version older than this one, such as 15.14.

	*--any*
		Restart only one of the selected servers, preferably a standby.

	Example: hactl restart n2

*reload* [CLUSTER] [NODE...]
	The `hactl reload` command makes PostgreSQL read its configuration files again, without a
	restart. It applies to the machines that you list, to those selected by `*--role*`, or to
	all machines if you give the cluster's name.

	*-r*, *--role* primary|replica|any
		Select only the servers with this role. You can also write `leader` for `primary`, and
		\`standby` for `replica`.

	Example: hactl reload n2

*flush* [CLUSTER] [NODE...] restart|switchover
	The `hactl flush restart` command cancels restarts that you scheduled with `*--at*`, and
	\`hactl flush switchover` cancels a scheduled switchover. Both commands also remove
	scheduled actions that missed their time.

	*-r*, *--role* primary|replica|any
		Select only the servers with this role. You can also write `leader` for `primary`, and
		\`standby` for `replica`.

	Example: hactl flush switchover

*reinit* [CLUSTER] NODE...
	The `hactl reinit NODE` command rebuilds a standby by replacing its data with a new copy.
	The copy comes from the primary, or from the source that is set in `HA\_CLONE\_FROM`.
	Hawser keeps the standby's old data until the rebuilt standby is replicating. To follow
	the progress, run `hactl status`.

	You cannot run `hactl reinit` on the primary, or while the cluster has no primary.

	*--wait*
		Wait until the change has taken effect, for example until the new primary accepts writes,
		or until all reachable machines have applied a pause. When a standby is rebuilt, wait
		until it is replicating, with no limit unless you set *--timeout*. The `restart` and
		\`switchover` commands always wait.

	Example: hactl reinit n3 *--wait*

*scrub* [start|cancel|remove-orphans] [NODE...]
	A scrub is a background check that reads all of a server's data to find corruption. The
	\`hactl scrub` command shows when each machine last passed this check, and the progress of
	a check that is running. It exits with code 1 if a machine has corrupted data, or if its
	check could not finish.

	The `hactl scrub start [NODE...]` command starts a check for corrupted data on the
	machines that you list, or on all machines, one at a time. To see the progress and then
	the result, add `*--wait*`.

	The `hactl scrub remove-orphans [NODE...]` command checks the data for corruption like
	\`hactl scrub start`, and also deletes leftover data files that belong to no table.

	The `hactl scrub cancel [NODE...]` command stops the running checks for corrupted data,
	except those that an automatic repair needs. The scheduled checks (`HA\_SCRUB\_EVERY`)
	then do not start again for one day.

	*--wait*
		Wait until the change has taken effect, for example until the new primary accepts writes,
		or until all reachable machines have applied a pause. When a standby is rebuilt, wait
		until it is replicating, with no limit unless you set *--timeout*. The `restart` and
		\`switchover` commands always wait.

	Example: hactl scrub start *--wait*

*backup*
	The `hactl backup` command takes a backup now, stores it in the location that is set in
	\`HA\_BACKUP`, and waits until it has finished. By default, it copies only the files that
	have changed. To copy all files, add `*--full*`. The command exits with code 1 if the
	backup fails.

	*--full*
		Copy all files, not only those that have changed.

	Example: hactl backup *--full*

*backups* [verify|drill|init|cancel|open|dump|close|drop-wal]
	The `hactl backups` command lists the cluster's backups. Its subcommands test the backups,
	and let you read old data from them without changing the live database.

	The `hactl backups verify` command checks the checksums of all backup files. It also
	checks that no archived WAL (the log of changes that is needed to restore to a point in
	time) is missing on any timeline.

	The `hactl backups drill` command performs a test restore. It restores the newest backup
	into a temporary directory on one machine, checks the result, and deletes it again. If you
	choose the machine with `*--node*`, later test restores also use that machine.

	The `hactl backups open *--time* TIME` command restores the data as it was at that time
	into a temporary read-only server, which has no network port. The server runs on the
	machine where you run the command, or on the one given with `*--node*`. To restore only
	one database, add `*--dbname*`. The command waits as long as the restore takes, unless you
	set `*--timeout*`.

	After `hactl backups open` has restored a temporary copy of your data, run `hactl backups
	dump` on the same machine to write a database, or some of its tables, to standard output.
	For example: `hactl backups dump *--dbname* shop *--table* orders >orders.sql`. The
	command exits with code 1 if the dump is incomplete. To delete the temporary copy, run
	\`hactl backups close`.

	The `hactl backups cancel` command stops the backup, verification or test restore that is
	running. If the backup storage has been lost, run `hactl backups init` to start a new set
	of backups there.

	While the backup storage is failing, WAL files (the log of changes) that cannot be
	archived accumulate on the database's disk. The `hactl backups drop-wal *--force*` command
	discards them. You can then never restore to a time between the start of the failure and
	the next backup.

	*--node* NODE
		Send the request only to this machine.

	*--time* TIME
		The point in time to restore, such as 2027-01-31T14:29:59+01:00, '14:30 Europe/Madrid',
		'yesterday 9:00', '10 minutes ago' or latest. A time without a time zone is local time.

	*--idle* SECONDS
		For `backups open`: delete the temporary copy after it has had no connections for this
		long (default: 3600).

	*--table* NAME
		For `backups dump`: dump only this table, given as NAME or SCHEMA.NAME. You can repeat
		this option.

	*--format* plain|custom
		For `backups dump`: write SQL for psql (plain, the default), or an archive for pg\_restore
		(custom).

	*-d*, *--database* NAME
		The database to use (default: POSTGRES\_DB, then POSTGRES\_USER, then postgres). The
		\`query` and `backups` commands also accept *--dbname*.

	Example: hactl backups drill

*app* restore|load|dump|psql|url|alter|remove NAME ...
	The `hactl app` commands work on the database of one application, while the other
	databases keep running. NAME is the name of both the database and the role that owns it.

	The `hactl app restore NAME *--time* TIME` command restores one database from the backups,
	as it was at that time. Run it on a database machine. It loads the old data into a new
	database, and then swaps that database with the live one by renaming both.

	The `hactl app load NAME FILE` command replaces the contents of the database NAME with a
	\`pg\_dump` file from another server. To read the dump from standard input, use `-` as the
	file name. The dump is loaded into a new database first, which then takes the place of the
	live one. Owners and grants are kept where that is safe. From the output of `pg\_dumpall`,
	it loads the database named NAME, or the one that `*--database*` names.

	Both commands print every difference from the original before they swap the databases. If
	statements failed, they list them, and swap only after you confirm or with
	\`*--allow-errors*`.

	After `hactl app restore` or `hactl app load`, the replaced database is kept under another
	name. To switch back to it, run `hactl app restore NAME *--undo*`. To drop it, run `hactl
	app restore NAME *--finish*`. If a restore or a load fails, the live database stays
	intact.

	The `hactl app dump NAME` command writes a dump of the database to standard output, in the
	custom format of `pg\_dump`. The `hactl app psql NAME` command opens `psql` as the role
	NAME, and passes any arguments after `--` to `psql`.

	The `hactl app url NAME *--read-only*` command creates a read-only login for dashboards
	and reports, and prints its URL, including the password. If you run it again, it prints
	the same URL.

	The `hactl app alter NAME` command changes the locale of an application's database (with
	\`*--locale*`), or creates extensions in it (with `*--extension*`). With `*--no-tls*`, it
	lets the role NAME connect without TLS, and `*--tls*` removes that exemption. These two
	options work for any role.

	The `hactl app remove NAME` command disconnects an application and prevents its role from
	logging in again. The application's data is kept, unless you add `*--drop-data*`.

	The deployment script uses three more `hactl app` commands. `hactl app add NAME FILE`
	creates a role and its database, with the SCRAM password hash in FILE. An existing owner
	of that database gets this password if it has neither a login nor a password, or if the
	second line of FILE is `adopt`. `hactl app state NAME` prints `free`, `active`, `removed`,
	or `taken` if only a database has that name. `hactl app list FILE` describes the removed
	applications and those that FILE lists.

	*--time* TIME
		The point in time to restore, such as 2027-01-31T14:29:59+01:00, '14:30 Europe/Madrid',
		'yesterday 9:00', '10 minutes ago' or latest. A time without a time zone is local time.

	*--dry-run*
		Check and show the change, but do not apply it.

	*--undo*
		For `app restore`: switch back to the database that was replaced most recently.

	*--finish*
		For `app restore`: drop the replaced databases that were kept.

	*--locale* NAME
		For `app alter`: the new locale of the database, such as C, or a language such as de-DE.

	*--extension* NAME
		For `app alter`: create this extension. You can repeat this option.

	*--connection-limit* N
		For `app add`: the maximum number of connections of a new role (default: no limit). For
		\`app url`: that of the read-only login (default: 30).

	*--read-only*
		For `app url`: create the read-only login, if it does not exist yet.

	*--new*
		For `app url`: change the password of the read-only login.

	*--allow-errors*
		For `app load`, `app restore` and `app alter *--locale*`: use the new database even if
		some statements failed.

	*--database* NAME
		For `app load`: the database to take from the output of `pg\_dumpall` (default: the
		application's name).

	*--owner* ROLE
		For `app load`: the role that gets the objects whose owner cannot be kept (default: the
		application's role).

	*--no-tls*
		For `app add` and `app alter`: let the role connect without TLS.

	*--tls*
		For `app alter`: require TLS from the role again.

	*--drop-data*
		For `app remove`: also drop the database and its role.

	Example: hactl app restore shop *--time* 14:29

*upgrade* [MAJOR]
	The `hactl upgrade MAJOR` command upgrades PostgreSQL to a later major version, which must
	be installed on all machines. Applications cannot write while `pg\_upgrade` runs on the
	primary. Afterwards, the standbys copy the upgraded data, one at a time. To run all checks
	first without changing anything, add `*--check*`.

	The `hactl upgrade MAJOR` command waits until the upgrade has finished, unless you set
	\`*--timeout*`. If the command is interrupted, the upgrade continues, and you can run the
	same command again to follow it. It exits with code 1 if the upgrade was rolled back. To
	see the state of the last upgrade, run `hactl upgrade` without a version.

	To stop an upgrade just before the new PostgreSQL version starts, add `*--hold*` to `hactl
	upgrade MAJOR`. You can then still return to the old version with `hactl upgrade
	*--undo*`. Once the new version might have started, Hawser refuses to undo the upgrade.

	After a successful upgrade, run `hactl upgrade *--finish*` to delete the old version's
	data on all machines. If a machine is down, `hactl upgrade` refuses to start or finish an
	upgrade, unless you add `*--force*`.

	*--check*
		Run all checks while the primary keeps running, and change nothing.

	*--hold*
		Stop after pg\_upgrade, while you can still return to the old version.

	*--mode* link|clone|copy
		How pg\_upgrade transfers the data files. The default is link, or copy if the cluster has
		no standby.

	*--one-copy*
		Let applications write before a standby has copied the upgraded data. Those commits are
		lost if the primary's disk fails in the meantime. A standby that lacks disk space also
		deletes its old data first.

	*--undo*
		Return to the old version. This is refused if the new version might already have accepted
		a write.

	*--finish*
		Delete the old version's data on all machines.

	Example: hactl upgrade 17 *--check*

*reindex*
	A new version of the C library or of ICU can change how text is sorted, which makes
	existing indexes unreliable. The `hactl reindex` command rebuilds the affected indexes in
	every database whose collation versions have changed, and then records the new versions.
	Writes to a table are blocked while one of its indexes is rebuilt.

	The `hactl reindex` command logs in to the primary in the same way as `hactl query`, and
	prints each SQL statement that it runs. To print the statements without running them, add
	\`*--dry-run*`.

	If a statement fails, `hactl reindex` continues with the other databases and exits with
	code 1. The database that failed keeps its old collation versions, so the command tries it
	again the next time.

	*--dry-run*
		Check and show the change, but do not apply it.

	*--password*
		Prompt for the role's password.

	*-U*, *--user* ROLE
		The PostgreSQL role to log in as (default: POSTGRES\_USER, or postgres if that is not
		set). The `query` command also accepts *--username*.

	*-d*, *--database* NAME
		The database to use (default: POSTGRES\_DB, then POSTGRES\_USER, then postgres). The
		\`query` and `backups` commands also accept *--dbname*.

	Example: hactl reindex *--dry-run*

*level* [hold|release]
	The `hactl level` command shows the protocol version (called the level) that the cluster's
	machines use to communicate, and the Hawser version on each machine. After you update
	Hawser, you can roll back to the previous version only until the cluster switches to a
	higher protocol version.

	To keep the option of rolling back a Hawser update, run `hactl level hold` before you
	update. To make the update final, run `hactl level release`. The cluster then switches to
	the new protocol version as soon as all machines support it.

	Example: hactl level hold

## Connect

*uri*
	The `hactl uri` command prints a connection URI that lists all database servers of the
	cluster. A PostgreSQL driver such as libpq tries each server until it finds the one that
	accepts writes, so the URI still works after a failover, without a proxy. To get a URI
	that prefers a standby, add `*--read-only*`.

	To print a URI that connects through a gateway (a proxy such as Pgpool-II or PgBouncer),
	run `hactl uri *--gateway* HOST:PORT`. The port determines which server gets the queries.
	If you also use `*--read-only*`, give only the host, and hactl adds the port on which
	Pgpool-II serves read queries.

	The `pg` driver for Node.js accepts only one host in a URI, so `hactl uri *--format* node`
	also requires `*--gateway*`.

	*--read-only*
		Prefer a standby to the primary.

	*-U*, *--user* ROLE
		The PostgreSQL role to log in as (default: POSTGRES\_USER, or postgres if that is not
		set). The `query` command also accepts *--username*.

	*-d*, *--database* NAME
		The database to use (default: POSTGRES\_DB, then POSTGRES\_USER, then postgres). The
		\`query` and `backups` commands also accept *--dbname*.

	*--format* DRIVER
		Format the output for this driver: libpq, psycopg, asyncpg, jdbc, npgsql or node. By
		default, hactl prints a URI that most drivers accept.

	*--gateway* HOST:PORT
		Connect through this proxy instead of directly to the servers. Separate several proxies
		with commas.

	*--ca-file* FILE
		The path, on the client's machine, of the CA file that you saved from `hactl ca`.

	*--sslmode* MODE
		The TLS mode, as in libpq (default: verify-full with *--ca-file*, and require without it).

	*--libpq* MAJOR
		The major version of the client's libpq (default: the version of the servers).

	Example: psql "$(hactl uri)"

*gateway* [forget]
	The `hactl gateway` command checks the gateways (the proxies that applications connect to,
	such as those listed in `PGPOOL\_HOSTS`). It compares the role and state that each gateway
	assumes for each server with the real ones, and marks any differences. It exits with code
	1 if there is a difference, if a gateway is unreachable, or if no gateway is known.

	After you have permanently removed a gateway (a connection proxy), run `hactl gateway
	forget`. Hawser then stops expecting the gateways that have disappeared or were stopped,
	and no longer reports them as missing.

	Example: hactl gateway

*lockouts*
	Gateways (the proxies that applications connect to) before Hawser 0.7.0 could check logins
	less strictly. Before you update them, `hactl lockouts` lists the access rules and roles
	whose clients might no longer be able to log in, and how to fix each. It changes nothing.

	The `hactl lockouts` command logs in to the primary in the same way as `hactl query`. It
	reads the gateways' variables `PGPOOL\_HBA`, `HA\_CLIENT\_TLS` and `HAPOOL\_PRELOAD` from
	its own environment. It exits with code 0 if it finds nothing, with code 1 if it lists a
	rule or a role, and with another code if it could not check.

	*--was-lenient*
		The running gateways do not have HA\_GATEWAY\_LOGINS=strict.

	*--was-listed*
		The running Pgpool-II gateways do not have PGPOOL\_SCRAM=all.

	*--password*
		Prompt for the role's password.

	*-U*, *--user* ROLE
		The PostgreSQL role to log in as (default: POSTGRES\_USER, or postgres if that is not
		set). The `query` command also accepts *--username*.

	*-d*, *--database* NAME
		The database to use (default: POSTGRES\_DB, then POSTGRES\_USER, then postgres). The
		\`query` and `backups` commands also accept *--dbname*.

	Example: hactl lockouts *--was-lenient* *--was-listed*

*ca*
	The `hactl ca` command prints the CA certificates that clients need to verify TLS
	connections to the cluster's PostgreSQL servers, proxies and HTTP API. If hactl cannot
	verify the machines that sent the certificates, it also prints the certificates'
	fingerprints on standard error, so that you can check them yourself.

	Example: hactl ca > ca.crt

*certificate* NAME
	The `hactl certificate NAME` command prints a client certificate and its private key for
	Hawser's HTTP API, for example for Prometheus. The certificate is valid for 90 days, and
	requests that use it appear under NAME in the audit log.

	The `hactl certificate` command needs the cluster secret (`HA\_CLUSTER\_SECRET\_FILE`),
	and the only way to revoke a certificate is to change that secret. If your cluster uses
	your own certificate authority, issue client certificates with that authority instead.

	Example: hactl certificate prometheus > client.pem

## About hactl

*help* [COMMAND]
	The `hactl help` command lists all commands. To see the description, the options and an
	example of one command, run `hactl help COMMAND`. To see the options that all commands
	accept, run `hactl help options`.

	Example: hactl help switchover

*version* [CLUSTER]
	The `hactl version` command prints the version of hactl, and the version of Hawser on each
	machine that responds.

	Example: hactl version

*completion* bash|zsh
	The `hactl completion` command prints a script for Bash or Zsh that completes commands,
	options and machine names when you press Tab. Load the script with `source`, or save it in
	your shell's directory for completion scripts.

	Example: source <(hactl completion bash)

## As in patronictl

*list* [CLUSTER]
	The `hactl list` command lists the cluster's database servers, with the same columns as
	Patroni's `patronictl list`.

	*-w*, *--watch* [SECONDS]
		Refresh the output at this interval (default: every second).

	*-W*, *--watch-slowly*
		Refresh the output every 2 seconds.

	*-f*, *--format* pretty|tsv|json|yaml
		The output format of the table, as in patronictl.

	*-e*, *--extended*
		Also show the columns that are empty.

	*-t*, *--timestamp*
		Print the current time before the table.

	Example: hactl list *-f* json

*show-config* [CLUSTER]
	The `hactl show-config` command prints the settings that apply to all machines as YAML,
	with the key names that Patroni uses.

	Example: hactl show-config

*edit-config* [CLUSTER]
	The `hactl edit-config` command changes the settings that apply to all machines, with the
	key names that Patroni uses. It opens an editor, unless you give the change with
	\`*--set*`, `*--pg*`, `*--apply*` or `*--replace*`.

	*-s*, *--set* NAME=VALUE
		Set a configuration key, such as ttl=4. The value null removes the key.

	*-p*, *--pg* NAME=VALUE
		Set a PostgreSQL parameter, such as work\_mem=8MB. This is short for *--set*
		postgresql.parameters.NAME=VALUE.

	*--apply* FILE
		Merge this YAML file into the configuration. Use - for standard input.

	*--replace* FILE
		Replace the whole configuration with this YAML file.

	*-q*, *--quiet*
		Do not show the differences.

	Example: hactl edit-config *-p* work\_mem=8MB *--force*

*dsn* [CLUSTER]
	The `hactl dsn` command prints the host and port of the current primary as libpq
	connection parameters. With `*--read-only*`, it prefers a standby. The output is wrong
	after a failover, so a script must run the command again whenever it loses its connection.

	*-r*, *--role* primary|replica|any
		Select only the servers with this role. You can also write `leader` for `primary`, and
		\`standby` for `replica`.

	*-m*, *--member* NODE
		Use the server on this machine.

	*--read-only*
		Prefer a standby to the primary.

	Example: psql "$(hactl dsn) dbname=app"

*query* [CLUSTER]
	The `hactl query` command runs SQL statements on the primary, and prints the rows that the
	last statement returns. To use another server, add `*--role*` or `*--member*`. The command
	verifies the server's TLS certificate with the cluster's CA.

	The `hactl query` command takes its password from `PGPASSWORD`. If that variable is not
	set, it uses `POSTGRES\_PASSWORD` when it logs in as the superuser, and otherwise the file
	\`~/.pgpass`.

	*-w*, *--watch* [SECONDS]
		Refresh the output at this interval (default: every second).

	*-W*, *--watch-slowly*
		Refresh the output every 2 seconds.

	*-r*, *--role* primary|replica|any
		Select only the servers with this role. You can also write `leader` for `primary`, and
		\`standby` for `replica`.

	*-m*, *--member* NODE
		Use the server on this machine.

	*-c*, *--command* SQL
		The SQL statements to run.

	*-f*, *--file* FILE
		Read the SQL statements from this file. Use - for standard input.

	*--format* pretty|tsv|json|yaml
		The output format of the rows (default: tsv).

	*--delimiter* TEXT
		The text that separates the columns in the tsv format.

	*--pinned*
		Use fixed session settings. Defaults that were set for the database (role, search\_path,
		timeouts and read-only mode) then cannot affect your statements.

	*--password*
		Prompt for the role's password.

	*-U*, *--user* ROLE
		The PostgreSQL role to log in as (default: POSTGRES\_USER, or postgres if that is not
		set). The `query` command also accepts *--username*.

	*-d*, *--database* NAME
		The database to use (default: POSTGRES\_DB, then POSTGRES\_USER, then postgres). The
		\`query` and `backups` commands also accept *--dbname*.

	Example: hactl query *-r* replica *-c* 'SELECT pg\_catalog.now()'

# OPTIONS

All commands accept these options. A command refuses any other option unless it is listed with that command.

*-j*, *--json*
	Print the output as JSON.

*-u*, *--url* URL[,URL]
	The URLs of the Hawser agents to contact. The default is HA\_URL. Without that variable,
	hactl uses the addresses in PRIMARY\_IP, REPLICAS\_IP, WITNESS\_IPS, READER\_IPS and
	NODE\_IP with the port HA\_HTTP\_PORT, or 127.0.0.1:8008 if none is set.

*--timeout* SECONDS
	The maximum total time to wait (default: 60).

*--force*
	Do not ask for confirmation. In a script, `members remove`, `members replace`, `expel` and
	\`diverged discard` need this option. It is always required by `accept` and `failover
	*--dead*`, which can lose data, and it allows `promote-cluster` and `demote-cluster` to
	lose data. It also lets `declare` record a lower `*--number*`, and lets `restart *--at*`
	replace a scheduled restart.

*--color* auto|always|never
	When to use colors in the output.

*-h*, *--help*
	List all commands, or show the help of one command.

*-V*, *--version*
	Print the version of hactl.

*--config-file* FILE
	Accepted for compatibility with patronictl (also as *-c* before the command). The file is
	not read.

# ENVIRONMENT

*HA_URL*, *PRIMARY_IP*, *REPLICAS_IP*, *WITNESS_IPS*, *READER_IPS*, *NODE_IP*, *HA_HTTP_PORT*
	The addresses and the port of the agents that *hactl* contacts.

*HA_OBSERVER_SECRET_FILE*, *HA_OPERATOR_SECRET_FILE*, *HA_BREAKGLASS_SECRET_FILE*
	The files with the secrets that *hactl* uses to authenticate to the agents. They must
	contain the same secrets that the agents use. *hactl* uses the least privileged secret
	that is sufficient for the command.

	There are three levels of access, each with its own secret. The observer secret allows
	you to read the settings, and to run *audit* and *plan*. The operator secret also allows
	you to change the cluster. The emergency commands *failover*, *recover*, *accept*,
	*expel* and *readmit* require the breakglass secret.

*HA_CLUSTER_SECRET_FILE*, *POSTGRES_PASSWORD_FILE*
	The files with the cluster secret and the superuser's password. If you have not given the
	agents separate secrets for the three levels of access (observer, operator and
	breakglass), *hactl* derives those secrets from these files.

*HA_NODE_LABELS*
	The labels of your Swarm nodes, which *hactl declare* stores as tags. A tag is a setting
	for one machine, such as nofailover=true. The value is a space-separated list of
	_ADDRESS_/_NAME_=_VALUE_, or the word none. The list replaces all tags that came from
	labels before.

*HA_TLS_CA_FILE*
	A file with the only CA certificates that *hactl* trusts. On a machine of the cluster,
	*hactl* ignores this variable unless *HA_TLS_CERT_FILE* is set too. Without that
	certificate, the agents use Hawser's built-in CA instead of yours.

*HA_TLS_CERT_FILE*, *HA_TLS_KEY_FILE*
	A client certificate and its private key. You can omit the key file if the certificate
	file contains the key. If an agent requires a client certificate and *hactl* has the
	cluster secret, it creates a certificate automatically.

*HACTL_AS*, *HACTL_START*, *HACTL_SERVICE*, *HACTL_CAUSE*
	Scripts that call *hactl* can set these variables to adapt the commands that *hactl*
	suggests in its advice.

	*HACTL_AS* is the command that the advice shows in place of _hactl_, such as the name of
	your script. It never changes data, such as the rows of a query. Advice that comes from
	an agent shows the agent's *HAWSER_COMMAND* instead.

	*HACTL_START* is the command that the advice shows for starting a stopped node. *hactl*
	appends the node's address to it.

	*HACTL_SERVICE* is the name of the systemd service that runs the agents, by default
	docker.

	*HACTL_CAUSE* is a hint about why a node is down. *hactl* prints it instead of suggesting
	how to start the node.

*HACTL_ASKS*, *HACTL_FILES*
	The command _hawser_ sets these variables when it runs *hactl* in a container. With
	*HACTL_ASKS*, *hactl* asks for confirmation although it has no terminal. *HACTL_FILES* is
	a directory with copies of the files that the command line names.

*HACTL_PLANNED*, *HACTL_CONSENT_UNTIL*
	The script _deploy/hawser_ sets these variables to prevent accidental data loss during a
	deployment. If you choose a new primary with *hactl declare* after the old one has
	failed, you normally also agree to lose the commits that the new one lacks. The command
	does not agree to that loss if *HACTL_PLANNED* is not empty, or if it runs after the Unix
	time in *HACTL_CONSENT_UNTIL*.

*NO_COLOR*, *TERM*, *VISUAL*, *EDITOR*, *TMPDIR*
	These standard variables control colors, the text editor and the directory for temporary
	files.

If you installed Hawser from the Debian packages, *hactl* automatically reads the variables
in _/etc/hawser/hawser.env_. It also uses the secrets that the current user is allowed to
read. See *hawser-node*(8).

# EXIT STATUS

*0*
	The command succeeded, or the answer is yes.

*1*
	The answer is no, or the action has not finished yet.

*2*
	The command-line arguments are invalid.

*3*
	No agent responded.

*4*
	The request was refused.

*5*
	Only for *hactl status*: the cluster has a primary, but is not ready for a failover.

*6*
	Only for *hactl status*: the cluster has a primary and is ready for a failover, but
	applications cannot write.

# EXAMPLES

Show which machine is the primary:

	hactl leader

Make the machine n2 the primary:

	hactl switchover n2

At 03:00 UTC, restart the servers that need a restart to apply changed settings:

	hactl restart --pending --at 03:00Z

Change a PostgreSQL setting on all machines:

	hactl settings set work_mem=16MB

Choose the primary from a deployment script, and wait until it accepts writes:

	hactl declare 10.0.0.12 --wait --number 7

Connect to the primary with psql:

	psql "$(hactl uri)"

# SEE ALSO

*haagent*(8), *psql*(1)
