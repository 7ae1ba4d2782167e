hactl(1)

# NAME

hactl - show and control a Hawser PostgreSQL cluster

# SYNOPSIS

*hactl* _VERB_ [options]

# DESCRIPTION

*hactl* is the command-line tool for Hawser. It shows the state of a cluster and changes it,
for example to move the primary or to change a PostgreSQL setting. It uses the HTTP API of
the agents, which are the Hawser processes that run on each machine.

*hactl* contacts all known agents at the same time. An agent that is cut off from the others
can have outdated information. *hactl* therefore uses the response of the agent that knows
about the most recent change of the primary.

*hactl* connects with TLS and verifies the identity of each agent. For this, it needs either
the CA certificate in *HA_TLS_CA_FILE*, or one of the cluster's secrets, with which an agent
can prove its CA. Without either, *hactl* can only read information, and it warns that the
agents are not verified.

*hactl* never falls back to plain HTTP automatically. To contact an old agent that does not
support TLS (protocol level 1), give its address as http://_HOST_:_PORT_. To protect your
terminal, *hactl* prints control characters in an agent's response as question marks.

*hactl* also accepts the command lines of Patroni's *patronictl*. The argument _CLUSTER_ is
optional. If you give it, it must match the name of the cluster, which is set by the
variable *HA_SCOPE*.

In a terminal, *hactl* asks for confirmation before a switchover, restart, reload, reinit,
flush, recovery, expulsion or *edit-config*. Add *--force* to skip the question. If standard
input or standard error is not a terminal, for example in a script, *hactl* does not ask.

# VERBS

; tools/dev/reference-pages --write makes this section and the next one.

## Look at the cluster

*status*
	Say whether applications can write, whether a failover would work, whether commits can be
	lost, when a backup was last proven, and who is told. Then print the members and the
	findings. If writes fail, the first lines say why, and what to type. Exit 1 without a
	primary, else 5 if a failover would not work, else 6 if writes fail.

	*-w*, *--watch* [SECONDS]
		repeat, by default every second

	*-W*, *--watch-slowly*
		repeat every 2 seconds

	*-v*, *--verbose*
		also show the agents' own terms: lease, Raft, declaration, reign, level and rule numbers

	Example: hactl status *--watch*

*doctor*
	Examine the primary, the readiness for a failover, members, standbys, disks, settings,
	schedules, gateways, certificates, versions and clocks, and judge each finding. If it can
	log in as query does, also the primary's connections, transactions, slots and archive. It
	prints no secret. Exit 1 if a finding is a problem, not for a warning.

	*--password*
		ask for the role's password

	*-U*, *--user* ROLE
		the role (default: POSTGRES\_USER, else postgres); query also takes *--username*

	*-d*, *--database* NAME
		the database (default: POSTGRES\_DB, else POSTGRES\_USER, else postgres); query and
		backups also take *--dbname*

	Example: hactl doctor

*mute* [CODE TIME|off]
	Send no notification for findings with that code for a time, such as 30min, 4h or 7d. The
	status still shows them, and keeps its exit status. Without arguments, list the findings
	with their codes.

	Example: hactl mute member\_lost 4h

*notify* test
	Have one member send a test message to each receiver of HA\_NOTIFY. Exit 1 if one is not
	delivered, or if there is no receiver.

	Example: hactl notify test

*leader*
	Print the address of the primary: the member that has a live lease and accepts writes. If
	there is none, exit 1 with the reason on standard error.

	Example: hactl leader

*members* [add|remove|replace|move ...]
	List the members of the cluster, and whether they answer.

	members add ADDRESS [voter|reader|witness], members remove NODE, members replace NODE
	ADDRESS: Declare other members; no server restarts. add also turns a reader into a voter,
	or the reverse. From then on the agents' environments change neither the members nor the
	primary. A new member counts once it has caught up, and only then does an old one leave.
	With *--wait*, show the progress until that is done.

	members cancel: Call off what is left of a change.

	members move NODE=ADDRESS...: Record the addresses that the machines have now. Name every
	member, also one that keeps its address; *--dead* names those that do not answer. All
	agents and servers restart. After an interruption, repeat the command.

	*-v*, *--verbose*
		also show the agents' own terms: lease, Raft, declaration, reign, level and rule numbers

	*--dead* NODE[,NODE]
		the members that are permanently lost

	*--wait*
		wait until it has taken effect: the declared primary accepts writes, all agents that
		answer know of a pause, or the new data stream (for as long as that takes, unless
		*--timeout* is given); a restart and a switchover always wait

	Example: hactl members add 10.0.0.14

*topology* [CLUSTER]
	Show which server each standby streams from. Without a primary as status.

	*-w*, *--watch* [SECONDS]
		repeat, by default every second

	*-W*, *--watch-slowly*
		repeat every 2 seconds

	Example: hactl topology

*explain* [NODE|RULE]
	Show what each agent, or that of NODE, is doing and why, and what an operator has to do,
	if anything.

	With the number of a rule, as the status and the log show it: print what the rule says and
	what to do. No agent needs to answer for that.

	Example: hactl explain n2

*guarantee*
	Show what is guaranteed about acknowledged writes now: which members have them, how many
	of those a failover needs, or how much it may lose. A second line says whether reads on
	standbys are fresh.

	Example: hactl guarantee

*history* [CLUSTER]
	List the primaries so far: since when, and why. With *--format*, the changes of timeline
	as patronictl lists them.

	*-f*, *--format* pretty|tsv|json|yaml
		how to print patronictl's table

	Example: hactl history

*events*
	List what has happened: failovers, switchovers, lost members, changes of role and so on,
	each once. Exit 1 if an agent does not answer.

	*-v*, *--verbose*
		also show the agents' own terms: lease, Raft, declaration, reign, level and rule numbers

	*--node* NODE
		ask the agent of this member only

	*--tail* N
		only the last N

	*--weakened* TEXT
		record an event policy\_weakened instead, as a deployment does

	Example: hactl events *--tail* 20

*log*
	Print the last 500 lines of each agent in one order; with *--json*, one object a line. It
	needs the observer's secret. Exit 1 if an agent does not answer.

	*-f*, *--follow*
		keep printing new lines

	*--node* NODE
		ask the agent of this member only

	*--tail* N
		only the last N

	*--postgres*
		with the last 500 lines of each PostgreSQL; they quote statements and data, so this needs
		the operator's secret

	Example: hactl log *-f* *--node* n2

*audit* [NODE]
	List who asked for what, and every forced act, fence and reinit, of all agents or of that
	of NODE. Exit 1 if an agent's records are missing.

	Example: hactl audit n2 *--json*

*report*
	Collect what a bug report needs: status, versions, the doctor's findings, gateways,
	history and the agents' last 300 log lines. Settings, the audit and PostgreSQL's log are
	left out. The secrets that hactl can read, and whatever has the shape of a password, are
	masked. Names and addresses stay. Exit 3 if no agent answers.

	Example: hactl report

## Move the primary

*switchover* [CLUSTER] [TO]
	Move the primary to TO, or to the agents' successor, whatever was declared before, and
	wait until it accepts writes. A primary that hands over loses no commit. If the primary is
	lost or hactl cannot reach it, this command agrees to a failover, which can lose the
	newest commits unless HA\_SYNC protects them; hactl plan shows what is at risk. With
	*--at*, schedule a switchover, which never becomes a failover. A member with damaged data
	takes over only with *--force*.

	*--candidate* NODE
		the member that takes over

	*--leader* NODE
		only if this member is the primary; also *--primary* and *--master*

	*--at* TIME
		the agents do it once, at that time: 2027-01-31T03:00+01:00, 03:00Z, +10min (s, min, h, d)
		or now; a time without a zone is local; also *--scheduled*

	*--wait*
		wait until it has taken effect: the declared primary accepts writes, all agents that
		answer know of a pause, or the new data stream (for as long as that takes, unless
		*--timeout* is given); a restart and a switchover always wait

	Example: hactl switchover n2 *--at* 03:00Z

*plan* PRIMARY
	Show what a switchover to PRIMARY would do, step by step, how long writes would be
	interrupted and what is at risk. With pause or resume instead, show what that would do.
	Changes nothing. Exit 1 if the change would wait, with the reason.

	Example: hactl plan n2

*declare* PRIMARY
	Declare another primary (an address, or a member's name). Repeating the last declaration
	changes nothing once it has taken effect, so every deployment may run this command. If it
	never has and no primary serves, the repetition lets that member take over, even with a
	loss. With *--wait*, wait until the primary accepts writes.

	*--wait*
		wait until it has taken effect: the declared primary accepts writes, all agents that
		answer know of a pause, or the new data stream (for as long as that takes, unless
		*--timeout* is given); a restart and a switchover always wait

	*--number* N
		the deploy counter (HA\_DECLARATION); a lower number than the recorded one has no effect,
		but with *--force* it becomes the recorded one, which is the way back from a number that
		is too high

	Example: hactl declare 10.0.0.12 *--wait*

*pause* [CLUSTER]
	Suspend failover and switchover until resume. The current primary continues.

	*--wait*
		wait until it has taken effect: the declared primary accepts writes, all agents that
		answer know of a pause, or the new data stream (for as long as that takes, unless
		*--timeout* is given); a restart and a switchover always wait

	Example: hactl pause

*resume* [CLUSTER]
	End a pause: failover and switchover are possible again.

	*--wait*
		wait until it has taken effect: the declared primary accepts writes, all agents that
		answer know of a pause, or the new data stream (for as long as that takes, unless
		*--timeout* is given); a restart and a switchover always wait

	Example: hactl resume

*demote-cluster* [CLUSTER]
	Stop all writes to this cluster, make it follow the other site, and print the
	promote-cluster command that loses nothing there. With *--force*, give up the writes that
	the other site's primary lacks.

	Example: hactl demote-cluster

*promote-cluster* [CLUSTER]
	Make a standby cluster take writes. With *--after*, wait for the last record of the
	demoted site. Without it, show what is lost and exit with 4; with *--force*, do it.
	Nothing but you keeps the other site from taking writes.

	*--candidate* NODE
		the member that takes over

	*--after* TIMELINE:LSN
		the other site's last record, as its demote-cluster has printed it; it must have been
		replayed here

	Example: hactl promote-cluster *--after* 2:0/3000148

*import* sql|check|status|cutover
	Take over from the servers that STANDBY\_OF names. Run it on a database member. It changes
	nothing at the source.

	import sql: Print the statements and the lines of pg\_hba.conf that let this cluster in.

	import check: List all that must change, and what is not copied; with *--user* as another
	role than the replication role. Exit 1 if the source cannot be imported as it is.

	import status: Show the source's servers and the lag. Exit 1 unless this cluster streams.

	import cutover: Make this cluster take writes, if the source's primary was restarted as a
	standby and all its WAL is here; else exit with 4. With *--wait*, check everything first
	and then wait for that restart, by default for ten minutes.

	*-w*, *--watch* [SECONDS]
		repeat, by default every second

	*--wait*
		wait until it has taken effect: the declared primary accepts writes, all agents that
		answer know of a pause, or the new data stream (for as long as that takes, unless
		*--timeout* is given); a restart and a switchover always wait

	*--password*
		ask for the role's password

	*-U*, *--user* ROLE
		the role (default: POSTGRES\_USER, else postgres); query also takes *--username*

	Example: hactl import cutover *--wait*

## After a loss

*failover* [TO]
	With *--candidate* NODE: a switchover to NODE, also without a primary, but refused without
	a majority.

	With *--force* and *--dead*: as recover, but TO also becomes the declared primary, and
	hactl waits until it accepts writes.

	*--candidate* NODE
		the member that takes over

	*--leader* NODE
		only if this member is the primary; also *--primary* and *--master*

	*--dead* NODE[,NODE]
		the members that are permanently lost

	*--wait*
		wait until it has taken effect: the declared primary accepts writes, all agents that
		answer know of a pause, or the new data stream (for as long as that takes, unless
		*--timeout* is given); a restart and a switchover always wait

	Example: hactl failover n2 *--force* *--dead* n1

*recover* [NODE]
	When the majority is permanently lost: one member continues without all others. *--dead*
	names the lost members; the history records them. A surviving primary stays as it is.
	Members that return are admitted as new members and get a new base backup. The command is
	your consent to go on with one copy: HA\_SYNC=quorum and strict are suspended until a
	standby has caught up.

	It is refused while a majority is available, and if a member that was named dead was
	active in the last five seconds. If such a member is alive but isolated, it may
	acknowledge writes until it reaches the others; those writes are lost.

	*--dead* NODE[,NODE]
		the members that are permanently lost

	Example: hactl recover n1 *--dead* n2

*accept* NODE
	When the primary is lost, and with it WAL that no other member has: show what is lost by
	continuing from the data of NODE, and exit with 4. With *--force*, declare NODE and wait
	until writes continue. Newer data that return are rewound. It needs a majority, and is
	refused while the primary serves.

	Example: hactl accept n3

*diverged* [list|show|discard|open|close] [CASE]
	List the commits that members had beyond a fork, and kept when their data were rewound or
	replaced. show lists the transactions of a case and the relations that they changed. open
	starts its data read-only on that member, for psql or pg\_dump, and close stops them.
	discard removes the case.

	Example: hactl diverged show 5d1c09ae

*expel* NODE
	Shut out a member that is in other hands: nobody hears its address or streams to it, and
	it is removed. The other members must be a majority. It still knows the secrets: rotate
	them.

	Example: hactl expel n3

*readmit* ADDRESS
	End an expulsion. If the address is declared, its agent joins again.

	Example: hactl readmit 10.0.0.13

## Configure

*settings* [list|set|unset|edit|show|apply|import|adopt|history|revert ...]
	settings [list [NAME...]]: List the settings that the servers run with, where each comes
	from, and what waits for a restart. Members that differ get separate rows. Exit 1 if a
	member's settings are missing or not in force.

	settings set NAME=VALUE..., settings unset NAME...: Change the declared settings of
	PostgreSQL, all of them or none: for all members, or as *--on* or *--role* say. A database
	member checks the change first. Names that begin with HA\_ are settings of the agent
	itself.

	settings show [VERSION], settings edit, settings apply FILE: Print everything that is
	declared; change it in an editor; or take it from a file (- is standard input). The
	differences are checked and shown, and made after a question, or at once with *--force*. A
	text that was not accepted is kept.

	settings import FILE: Declare what fits of a postgresql.conf, a patroni.yml, or the output
	of patronictl show-config. Its access rules replace the declared ones. List what is taken,
	what is left out and why, and which values slow this cluster down.

	settings history, settings revert VERSION: List who changed what, and when; make a new
	version with the entries of an earlier one.

	settings adopt [NAME...]: Declare what ALTER SYSTEM has set, and remove it from the nodes.
	With *--on*, only that member's values, and only for that member.

	*--dry-run*
		check the change and show it, but do not make it

	*--on* NODE
		for this member only

	*--role* primary|standby
		for the primary only, or for each standby

	Example: hactl settings set work\_mem=8MB

*hba* [add|insert|remove|load ...]
	List or change the declared lines of pg\_hba.conf: add LINE, insert N LINE, remove N, or
	load FILE, which replaces all of them. PostgreSQL judges a change first, and a wrong line
	is refused with its number. Exit 1 if a node has lines that are not in force.

	*--dry-run*
		check the change and show it, but do not make it

	Example: hactl hba add 'host all intern all reject'

*ident* [add|insert|remove|load ...]
	List or change the declared lines of pg\_ident.conf, as hba does for pg\_hba.conf.

	*--dry-run*
		check the change and show it, but do not make it

	Example: hactl ident add 'staff lena@example.org lena'

*roles* [set|unset ...]
	List the declared roles with their state, or declare one with set NAME [OPTION...]. The
	primary's agent creates it and keeps it so; unset NAME drops nothing. Options: login,
	superuser, createdb, createrole, replication, bypassrls, inherit, each also with no before
	it; connection\_limit=N, member\_of=ROLE, password\_file=NAME (a file in the agents'
	HA\_ROLE\_SECRETS\_DIR), verifier\_file=PATH. Exit 1 if a role is not as declared.

	*--dry-run*
		check the change and show it, but do not make it

	Example: hactl roles set app login connection\_limit=50 member\_of=readers
	password\_file=app

*databases* [set|unset ...]
	List or declare databases and their extensions, as roles does for roles. Options:
	owner=ROLE, connection\_limit=N, encoding=NAME, locale=NAME, extension=NAME,
	extension\_schema=NAME.

	*--dry-run*
		check the change and show it, but do not make it

	Example: hactl databases set shop owner=app locale=C.UTF-8 extension=citext

*tags* [set|unset NODE ...]
	List or change the tags of members: nofailover, priority, nosync, noloadbalance,
	clonefrom, upstream (a standby to stream from), delay (such as 1h), and free ones. They
	count at once. The forms are tags set NODE NAME=VALUE... and tags unset NODE NAME...

	*--dry-run*
		check the change and show it, but do not make it

	Example: hactl tags set n3 delay=1h

## Maintain

*restart* [CLUSTER] [NODE...]
	Restart PostgreSQL in place: on these members, on those with a *--role*, or on all of
	CLUSTER. Standbys come first, each streaming again before the next. No standby takes over
	meanwhile. With *--at*, schedule the restarts.

	With *--pending*, restart each server whose settings wait for it: the standbys one at a
	time, each streaming again before the next, then the primary. With HA\_FAILOVER=auto the
	primary hands its role over to a standby that has the new settings, unless one of the five
	hot-standby settings is lowered. It may be run again after an interruption. *--timeout*
	applies to each step.

	*--at* TIME
		the agents do it once, at that time: 2027-01-31T03:00+01:00, 03:00Z, +10min (s, min, h, d)
		or now; a time without a zone is local; also *--scheduled*

	*--wait*
		wait until it has taken effect: the declared primary accepts writes, all agents that
		answer know of a pause, or the new data stream (for as long as that takes, unless
		*--timeout* is given); a restart and a switchover always wait

	*-r*, *--role* primary|replica|any
		only members with this role; leader means primary, and standby means replica

	*--pending*
		only the servers whose settings wait for it

	*--in-place*
		with *--pending*: the primary keeps its role, also with HA\_FAILOVER=auto

	*--pg-version* VERSION
		only the servers that are older, such as 15.14

	*--any*
		only one of them, a standby if possible

	Example: hactl restart n2

*reload* [CLUSTER] [NODE...]
	Make PostgreSQL reload its settings: on these members, on those with a *--role*, or on all
	of CLUSTER.

	*-r*, *--role* primary|replica|any
		only members with this role; leader means primary, and standby means replica

	Example: hactl reload n2

*flush* [CLUSTER] [NODE...] restart|switchover
	Remove scheduled restarts, or the scheduled switchover, also missed ones.

	*-r*, *--role* primary|replica|any
		only members with this role; leader means primary, and standby means replica

	Example: hactl flush switchover

*reinit* [CLUSTER] NODE...
	Replace the data of the standby NODE with a base backup of the primary, or of the source
	that HA\_CLONE\_FROM names. The old data are kept until the new ones stream. Refused for
	the primary, and while there is no primary. hactl status shows the progress.

	*--wait*
		wait until it has taken effect: the declared primary accepts writes, all agents that
		answer know of a pause, or the new data stream (for as long as that takes, unless
		*--timeout* is given); a restart and a switchover always wait

	Example: hactl reinit n3 *--wait*

*scrub* [start|cancel|remove-orphans] [NODE...]
	Show when each member's data last passed a scrub, and how far a running one is. Exit 1 if
	a member is damaged, or its scrub was given up.

	scrub start: Have these members, or all, read their data through, one at a time. With
	*--wait*, show the progress and then the result.

	scrub remove-orphans: The same, and remove the files that belong to no table.

	scrub cancel: End their scrubs, unless a healing needs them. HA\_SCRUB\_EVERY then begins
	none for a day.

	*--wait*
		wait until it has taken effect: the declared primary accepts writes, all agents that
		answer know of a pause, or the new data stream (for as long as that takes, unless
		*--timeout* is given); a restart and a switchover always wait

	Example: hactl scrub start *--wait*

*backup*
	Make a backup into the repository of HA\_BACKUP now, and wait for its end. Without
	*--full* it has only the files that have changed. Exit 1 if it fails.

	*--full*
		copy all files, not only those that have changed

	Example: hactl backup *--full*

*backups* [verify|drill|init|cancel|open|dump|close|drop-wal]
	List the backups. verify compares all checksums and looks for a hole in the WAL of all
	timelines. drill restores the newest backup next to a member's data, checks it and removes
	it; later drills stay on its *--node*. init starts again in a repository that was lost.
	cancel ends the job that runs. drop-wal *--force* gives up the WAL that waits for a
	failing repository.

	open restores the data of *--time* as a read-only server without a port, on the member
	where it is typed or on *--node*; with *--dbname* only that database. Only *--timeout*
	limits the wait. dump, typed on that member, writes a database or tables of it to standard
	output, and exits with 1 if the dump is not whole. close removes the copy.

	*--node* NODE
		ask the agent of this member only

	*--time* TIME
		2027-01-31T14:29:59+01:00, '14:30 Europe/Madrid', 'yesterday 9:00', '10 minutes ago' or
		latest; a time without a zone is local

	*--idle* SECONDS
		open: remove the copy after so long without a session (default 3600)

	*--table* NAME
		dump: only this table, as NAME or SCHEMA.NAME; may be repeated

	*--format* plain|custom
		dump: SQL for psql (default), or an archive for pg\_restore

	*-d*, *--database* NAME
		the database (default: POSTGRES\_DB, else POSTGRES\_USER, else postgres); query and
		backups also take *--dbname*

	Example: hactl backups drill

*app* restore|load|dump|psql|alter|remove NAME ...
	restore, typed on a member, loads the database as it was at *--time* beside the live one,
	and swaps their names. load NAME FILE does that with another server's pg\_dump; - is
	standard input. The replaced database is kept until restore *--finish*. After a failure
	the live database is whole, and the command can be repeated.

	dump writes a custom dump to standard output. psql logs in as the role NAME, and gets what
	follows --. remove ends that role's logins.

	*--time* TIME
		2027-01-31T14:29:59+01:00, '14:30 Europe/Madrid', 'yesterday 9:00', '10 minutes ago' or
		latest; a time without a zone is local

	*--dry-run*
		check the change and show it, but do not make it

	*--undo*
		put back the database that was replaced last

	*--finish*
		drop the replaced databases

	*--locale* NAME
		alter: a locale such as C, or a language such as de-DE

	*--extension* NAME
		alter: create this extension; may be repeated

	*--drop-data*
		remove: also drop the database and the role

	Example: hactl app restore shop *--time* 14:29

*upgrade* [MAJOR]
	Upgrade PostgreSQL to a later major version, which all members must have installed. Writes
	stop while pg\_upgrade runs on the primary; then the standbys are copied again, one at a
	time. The agents go on if hactl ends, and the same command follows them again. It waits
	for as long as that takes, unless *--timeout* is given. Without MAJOR: show where the last
	upgrade stands. Exit 1 if it was undone.

	*--check* runs all checks and changes nothing. *--mode* is link, clone or copy, as for
	pg\_upgrade. *--hold* stops before the new server is started. *--undo* goes back, and is
	refused once the new server may have been started. *--finish* removes the old data on all
	members. With *--force*, a member that is away hinders nothing.

	*--check*
		run all checks while the primary runs, and change nothing

	*--hold*
		stop after pg\_upgrade, while the way back is still open

	*--mode* link|clone|copy
		how pg\_upgrade gets the files (default: link, without a standby copy)

	*--one-copy*
		commit without a standby until one is copied; full standbys remove their old data

	*--undo*
		go back to the old version, unless the new one may have acknowledged a write

	*--finish*
		remove the old data on all members

	Example: hactl upgrade 17 *--check*

*reindex*
	After a change of the C library or of ICU: in each database of the primary whose collation
	versions differ from the record, build the affected indexes again, then record the new
	versions. It logs in as query does, and prints each statement; with *--dry-run* it runs
	none. A table takes no writes while one of its indexes is built. Exit 1 if a statement
	fails: the old versions of that database stay recorded, and the other databases are done.

	*--dry-run*
		check the change and show it, but do not make it

	*--password*
		ask for the role's password

	*-U*, *--user* ROLE
		the role (default: POSTGRES\_USER, else postgres); query also takes *--username*

	*-d*, *--database* NAME
		the database (default: POSTGRES\_DB, else POSTGRES\_USER, else postgres); query and
		backups also take *--dbname*

	Example: hactl reindex *--dry-run*

*level* [hold|release]
	Show which level the members' common language is at, and which versions they run. After an
	update the version before can still be started until the level is raised; hold keeps it
	so, and release lets the level be raised as soon as all members speak it.

	Example: hactl level hold

## Connect

*uri*
	Print one URI with all members, which always leads to the primary; with *--read-only* to a
	standby. For clients without a gateway: libpq tries the servers in turn until one accepts
	writes. With *--gateway* the URI leads there, and the port decides where its statements
	go; with *--read-only*, give only the host, and Pgpool-II's read port is added. Node's pg
	knows only one host, so *--format* node needs *--gateway*.

	*--read-only*
		prefer a standby

	*-U*, *--user* ROLE
		the role (default: POSTGRES\_USER, else postgres); query also takes *--username*

	*-d*, *--database* NAME
		the database (default: POSTGRES\_DB, else POSTGRES\_USER, else postgres); query and
		backups also take *--dbname*

	*--format* DRIVER
		libpq, psycopg, asyncpg, jdbc, npgsql or node; without it, a URI that most drivers read

	*--gateway* HOST:PORT
		lead to this gateway instead of the servers; several with commas

	*--ca-file* FILE
		where the client has the output of hactl ca

	*--sslmode* MODE
		as in libpq (default: verify-full with *--ca-file*, else require)

	*--libpq* MAJOR
		the version of the client's libpq (default: that of the servers)

	Example: psql "$(hactl uri)"

*gateway* [forget]
	Compare each gateway's view of each server (PGPOOL\_HOSTS) with the cluster's, and mark
	differences. Exit 1 if there are any, if a gateway is not reached, or if no gateway is
	known.

	gateway forget: Stop expecting the gateways that have vanished or were stopped.

	Example: hactl gateway

*ca*
	Print the CA certificates that clients verify servers, gateways and agents with. If the
	agents are not verified, their fingerprints go to standard error.

	Example: hactl ca > ca.crt

*certificate* NAME
	Print a client certificate for the HTTP port and its private key, valid for 90 days. The
	audit shows NAME. It needs the cluster secret, and only a rotation of that revokes it. Not
	for clusters with their own PKI.

	Example: hactl certificate prometheus > client.pem

## About hactl

*help* [VERB]
	Print the list of verbs, the help of VERB, or the options that all verbs take.

	Example: hactl help switchover

*version* [CLUSTER]
	Print the versions of hactl and of the agents.

	Example: hactl version

*completion* bash|zsh
	Print a script that completes verbs, options and members. Source it, or install it where
	the shell looks for completions.

	Example: source <(hactl completion bash)

## As in patronictl

*list* [CLUSTER]
	List the members that have a database, with the columns of patronictl.

	*-w*, *--watch* [SECONDS]
		repeat, by default every second

	*-W*, *--watch-slowly*
		repeat every 2 seconds

	*-f*, *--format* pretty|tsv|json|yaml
		how to print patronictl's table

	*-e*, *--extended*
		show the columns that are empty, too

	*-t*, *--timestamp*
		print the time first

	Example: hactl list *-f* json

*show-config* [CLUSTER]
	Print the settings for all members under Patroni's names, as YAML.

	Example: hactl show-config

*edit-config* [CLUSTER]
	Change the settings for all members under Patroni's names, in an editor unless an option
	says how.

	*-s*, *--set* NAME=VALUE
		set a key, such as ttl=4; the value null removes it

	*-p*, *--pg* NAME=VALUE
		the same below postgresql.parameters

	*--apply* FILE
		merge this YAML; - is standard input

	*--replace* FILE
		replace everything with this YAML

	*-q*, *--quiet*
		do not show the differences

	Example: hactl edit-config *-p* work\_mem=8MB *--force*

*dsn* [CLUSTER]
	Print connection parameters of the primary; with *--read-only* of a standby. For clients
	that connect once, and ask again when they lose the connection.

	*-r*, *--role* primary|replica|any
		only members with this role; leader means primary, and standby means replica

	*-m*, *--member* NODE
		this member

	*--read-only*
		prefer a standby

	Example: psql "$(hactl dsn) dbname=app"

*query* [CLUSTER]
	Run statements on the primary, or where *--role* or *--member* say, and print the rows of
	the last one. The server is verified with the CA of the agents. The password is
	PGPASSWORD, else for the superuser POSTGRES\_PASSWORD, else that of ~/.pgpass.

	*-w*, *--watch* [SECONDS]
		repeat, by default every second

	*-W*, *--watch-slowly*
		repeat every 2 seconds

	*-r*, *--role* primary|replica|any
		only members with this role; leader means primary, and standby means replica

	*-m*, *--member* NODE
		this member

	*-c*, *--command* SQL
		the statements

	*-f*, *--file* FILE
		a file with the statements; - is standard input

	*--format* pretty|tsv|json|yaml
		how to print the rows (default tsv)

	*--delimiter* TEXT
		between the columns of tsv

	*--pinned*
		ignore the role, search\_path, time limits and read-only mode that the database has set

	*--password*
		ask for the role's password

	*-U*, *--user* ROLE
		the role (default: POSTGRES\_USER, else postgres); query also takes *--username*

	*-d*, *--database* NAME
		the database (default: POSTGRES\_DB, else POSTGRES\_USER, else postgres); query and
		backups also take *--dbname*

	Example: hactl query *-r* replica *-c* 'SELECT pg\_catalog.now()'

# OPTIONS

All verbs take these. A verb refuses any other option that is not listed with it.

*-j*, *--json*
	print JSON

*-u*, *--url* URL[,URL]
	agents to ask (default: HA\_URL, else PRIMARY\_IP, REPLICAS\_IP, WITNESS\_IPS, READER\_IPS
	and NODE\_IP with HA\_HTTP\_PORT, else 127.0.0.1:8008)

*--timeout* SECONDS
	total time to wait (default 60)

*--force*
	do not ask. Required by accept and by failover *--dead*, which may lose writes, as
	promote-cluster and demote-cluster then may; declare records a lower *--number*; restart
	*--at* replaces a schedule

*--color* auto|always|never
	when to use colors

*-h*, *--help*
	print the list of verbs, or the help of one

*-V*, *--version*
	print the version of hactl

*--config-file* FILE
	patronictl's option, also *-c* before the verb; the file is not read

# ENVIRONMENT

*HA_URL*, *PRIMARY_IP*, *REPLICAS_IP*, *WITNESS_IPS*, *READER_IPS*, *NODE_IP*, *HA_HTTP_PORT*
	The addresses and the port of the agents that *hactl* contacts.

*HA_OBSERVER_SECRET_FILE*, *HA_OPERATOR_SECRET_FILE*, *HA_BREAKGLASS_SECRET_FILE*
	The files with the secrets that authenticate requests. They must contain the same
	secrets that the agents use. *hactl* uses the least privileged secret that is sufficient
	for the command.

	The observer secret allows you to read the settings, and to run *audit* and *plan*. The
	operator secret also allows you to change the cluster. The emergency commands *failover*,
	*recover*, *accept*, *expel* and *readmit* require the breakglass secret.

*HA_CLUSTER_SECRET_FILE*, *POSTGRES_PASSWORD_FILE*
	The files with the cluster secret and the superuser's password. If the agents have no
	separate observer, operator and breakglass secrets, those secrets are derived from these
	files.

*HA_NODE_LABELS*
	The tags that *hactl declare* sets from the labels of Swarm nodes. The value is a
	space-separated list of _ADDRESS_/_NAME_=_VALUE_, or the word none. These tags replace all
	tags that came from labels before.

*HA_TLS_CA_FILE*
	A file with the only CA certificates that *hactl* trusts. On a machine of the cluster,
	this variable is used only if *HA_TLS_CERT_FILE* is set too, because the agents otherwise
	use their own CA.

*HA_TLS_CERT_FILE*, *HA_TLS_KEY_FILE*
	A client certificate and its private key. You can omit the key file if the certificate
	file contains the key. If an agent requires a client certificate and *hactl* has the
	cluster secret, it creates a certificate automatically.

*HACTL_AS*, *HACTL_START*, *HACTL_SERVICE*, *HACTL_CAUSE*
	Scripts that call *hactl* can set these variables to adapt the commands that *hactl*
	suggests in its advice.

	*HACTL_AS* is the command that the user should run instead of _hactl_. *HACTL_START* is the
	command that starts a stopped node, to which *hactl* appends the node's address.
	*HACTL_SERVICE* is the systemd service that runs the agents, by default docker.
	*HACTL_CAUSE* is a hint that *hactl* prints instead of suggesting how to start a node.

*HACTL_PLANNED*, *HACTL_CONSENT_UNTIL*
	The script _deploy/hawser_ sets these variables to prevent accidental data loss during a
	deployment. Normally, running *hactl declare* after the primary has failed allows a standby
	to take over even if commits are lost. It does not allow that loss if *HACTL_PLANNED* is
	not empty, or after the Unix time in *HACTL_CONSENT_UNTIL*.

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
