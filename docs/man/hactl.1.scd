hactl(1)

# NAME

hactl - query and control the agents of a PostgreSQL cluster

# SYNOPSIS

*hactl* _VERB_ [options]

# DESCRIPTION

*hactl* uses the HTTP API of the agents. It asks all known agents at once, and uses
the answer with the newest reign: an agent that is isolated knows an older one.

It uses TLS and verifies each agent, with *HA_TLS_CA_FILE* or with the CA that the
agent proves by a secret. With neither it can only read, and warns that nothing is
verified. It never falls back to plain HTTP: an agent of level 1 has to be named as
http://_HOST_:_PORT_. Control characters in answers are printed as question marks.

The command lines of *patronictl* work too. _CLUSTER_ may be left out; if it is given,
it must be the name of the agents' cluster (*HA_SCOPE*).

If standard input and standard error are a terminal, a switchover, restart, reload,
reinit, flush, recovery, expulsion or *edit-config* is done only after a yes, or with
*--force*. Without a terminal nothing is asked.

# VERBS

*leader*
	Print the address of the primary: the member that has a live lease and accepts
	writes. If there is none, exit 1 with the reason on standard error.

*status*
	Print a table of the members, and lines for the declaration, the reign, and
	drift (differences between members). With *--watch*, repeat every second. If
	there is no primary, the first line says so, with the reason and the command
	that restores one; exit 1.

*list* [_CLUSTER_]
	List the members that have a database, with the columns of patronictl.

*doctor*
	Examine the primary, the readiness for a failover, members, standbys, disks, settings,
	schedules, gateways, certificates, versions and clocks, and judge each finding. If it
	can log in as *query* does, also the primary's connections, transactions, slots and
	archive. It prints no secret. Exit 1 if a finding is a problem, not for a warning.

*reindex*
	After a change of the C library or of ICU: in each database of the primary whose collation
	versions differ from the record, build the affected indexes again, then record the new
	versions. It logs in as *query* does, and prints each statement; with *--dry-run* it runs
	none. A table takes no writes while one of its indexes is built. Exit 1 if a statement
	fails: the old versions of that database stay recorded, and the other databases are done.

*members*
	List the members of the cluster, and whether they answer.

*topology* [_CLUSTER_]
	Show which server each standby streams from. Without a primary as *status*.

*backup* [*--full*]
	Make a backup into the repository of *HA_BACKUP* now, and wait for its end.
	Without *--full* it has only the files that have changed. Exit 1 if it fails.

*backups* [*verify*|*drill*|*init*|*cancel*]
	List the backups. *verify* compares all checksums and looks for a hole in the
	WAL of all timelines. *drill* restores the newest backup next to a member's
	data, checks it and removes it. *init* starts again in a repository that was
	lost. *cancel* ends the job that runs.

*diverged* [*list*|*show*|*discard*|*open*|*close*] [_CASE_]
	List the commits that members had beyond a fork, and kept when their data were
	rewound or replaced. *show* lists the transactions of a case and the relations
	that they changed. *open* starts its data read-only on that member, which needs
	HA_DIVERGED=data, and *close* stops them. *discard* removes the case.

*guarantee*
	Show what is guaranteed about acknowledged writes now: which members have them,
	how many of those a failover needs, or how much it may lose.

*history* [_CLUSTER_]
	List the primaries so far: since when, and why. With *--format*, the changes of
	timeline as patronictl lists them.

*explain* [_NODE_]
	Show what each agent, or that of _NODE_, is doing and why, and what an operator
	has to do, if anything.

*declare* _PRIMARY_
	Declare another primary (an address, or a member's name). Repeating the last
	declaration changes nothing, so every deployment may run this command. With
	*--wait*, wait until the primary accepts writes.

*switchover* [_CLUSTER_] [_TO_]
	Move the primary to _TO_, or to the standby with the most WAL, whatever was
	declared before, and wait until it accepts writes. This also works while there
	is no primary. With *--at*, schedule it.

*failover* [_CLUSTER_] *--candidate* _NODE_
	The same, but refused without a majority.

*failover* [_TO_] *--force* *--dead* _NODE_[,_NODE_], *recover* [_NODE_] *--dead* _NODE_[,_NODE_]
	When the majority is permanently lost: one member continues without all others.
	*--dead* names the lost members; the history records them. *failover* also makes
	that member the declared primary, and waits until it accepts writes; *recover*
	keeps a surviving primary as it is. Members that return are admitted as new
	members and get a new base backup. Both verbs are refused while a majority is
	available, and if a member that was named dead was active in the last five
	seconds. If such a member is alive but isolated, it may acknowledge writes until
	it reaches the others; those writes are lost.

*accept* _NODE_ [*--force*]
	When the primary is lost, and with it WAL that no other member has: show what is
	lost by continuing from the data of _NODE_, and exit with 4. With *--force*, declare
	_NODE_ and wait until writes continue. Newer data that return are rewound. It needs a
	majority, and is refused while the primary serves.

*demote-cluster* [*--force*]
	Stop all writes to this cluster, make it follow the other site, and print the
	*promote-cluster* command that loses nothing there. With *--force*, give up the writes
	that the other site's primary lacks.

*promote-cluster* [*--after* _TIMELINE_:_LSN_ | *--force*] [*--candidate* _NODE_]
	Make a standby cluster take writes. With *--after*, wait for the last record of the
	demoted site. Without it, show what is lost and exit with 4; with *--force*, do it.
	Nothing but you keeps the other site from taking writes.

*expel* _NODE_
	Shut out a member that is in other hands: nobody hears its address or streams to it,
	and it is removed. The other members must be a majority. It still knows the secrets:
	rotate them.

*readmit* _ADDRESS_
	End an expulsion. If the address is declared, its agent joins again.

*plan* _PRIMARY_
	Show what a switchover to _PRIMARY_ would do, step by step, how long writes would
	be interrupted and what is at risk. With _pause_ or _resume_ instead,
	show what that would do. Changes nothing. Exit 1 if the change would wait, with
	the reason.

*settings* [*list* [_NAME_...]]
	List the settings that the servers run with, where each comes from, and what waits
	for a restart. Members that differ get separate rows. Exit 1 if a member's settings
	are missing or not in force.

*settings* *set* _NAME_=_VALUE_..., *settings* *unset* _NAME_...
	Change the declared settings of PostgreSQL, all of them or none: for all members,
	or as *--on* or *--role* say. A database member checks the change first. Names
	that begin with HA\_ are settings of the agent itself.

*settings* *show* [_VERSION_], *settings* *edit*, *settings* *apply* _FILE_
	Print everything that is declared; change it in an editor; or take it from a file
	(*-* is standard input). The differences are checked and shown, and made after a
	question, or at once with *--force*. A text that was not accepted is kept.

*settings* *history*, *settings* *revert* _VERSION_
	List who changed what, and when; make a new version with the entries of an earlier
	one.

*settings* *adopt* [_NAME_...]
	Declare what ALTER SYSTEM has set, and remove it from the nodes. With *--on*,
	only that member's values, and only for that member.

*show-config* [_CLUSTER_], *edit-config* [_CLUSTER_]
	Print the settings for all members under Patroni's names, as YAML; or change them, in
	an editor unless an option says how.

*tags*, *tags* *set* _NODE_ _NAME_=_VALUE_..., *tags* *unset* _NODE_ _NAME_...
	List or change the tags of members: nofailover, priority, nosync, noloadbalance,
	clonefrom, upstream (a standby to stream from), delay (such as 1h), and free ones.
	They count at once.

*restart* [_CLUSTER_] [_NODE_...], *reload* [_CLUSTER_] [_NODE_...]
	Restart PostgreSQL in place, or make it reload its settings: on these members, on
	those with a *--role*, or on all of _CLUSTER_. Standbys come first, each streaming
	again before the next. No standby takes over meanwhile. With *--at*, schedule the
	restarts.

*flush* [_CLUSTER_] [_NODE_...] _restart_|_switchover_
	Remove scheduled restarts, or the scheduled switchover, also missed ones.

*restart* *--pending* [*--in-place*]
	Restart each server whose settings wait for it: the standbys one at a time,
	each streaming again before the next, then the primary. With
	*HA_FAILOVER=auto* the primary hands its role over to a standby that has the new
	settings, unless one of the five hot-standby settings is lowered. It may be run
	again after an interruption. *--timeout* applies to each step.

*reinit* [_CLUSTER_] _NODE_...
	Replace the data of the standby _NODE_ with a base backup of the primary, or of
	the source that *HA_CLONE_FROM* names. The old data are kept until the new ones
	stream. Refused for the primary, and while there is no primary. *hactl status*
	shows the progress.

*upgrade* [_MAJOR_]
	Upgrade PostgreSQL to a later major version, which all members must have installed.
	Writes stop while *pg_upgrade* runs on the primary; then the standbys are copied
	again, one at a time. The agents go on if *hactl* ends, and the same command follows
	them again. It waits for as long as that takes, unless *--timeout* is given. Without
	_MAJOR_: show where the last upgrade stands. Exit 1 if it was undone.

	*--check* runs all checks and changes nothing. *--mode* is *link*, *clone* or *copy*,
	as for *pg_upgrade*. *--hold* stops before the new server is started. *--undo* goes
	back, and is refused once the new server may have been started. *--finish* removes
	the old data on all members. With *--force*, a member that is away hinders nothing.

*pause* [_CLUSTER_], *resume* [_CLUSTER_]
	Suspend failover and switchover until *resume*. The current primary continues.

*level* [_hold_|_release_]
	Show which level the members' common language is at, and which versions they
	run. After an update the version before can still be started until the level is
	raised; _hold_ keeps it so, and _release_ lets the level be raised as soon as all
	members speak it.

*gateway*
	Compare each gateway's view of each server (*PGPOOL_HOSTS*) with the cluster's,
	and mark differences. Exit 1 if there are any, if a gateway is not reached, or if
	no gateway is known.

*dsn* [_CLUSTER_]
	Print connection parameters of the primary; with *--read-only* of a standby. For
	clients that connect once, and ask again when they lose the connection.

*uri*
	Print one URI with all members, which always leads to the primary; with
	*--read-only* to a standby. For clients without a gateway: libpq tries the
	servers in turn until one accepts writes.

*query* [_CLUSTER_] *--command* _SQL_
	Run statements on the primary, or where *--role* or *--member* say, and print the rows
	of the last one. The server is verified with the CA of the agents. The password is
	*PGPASSWORD*, else for the superuser *POSTGRES_PASSWORD*, else that of ~/.pgpass.

*hba* [*add* _LINE_ | *insert* _N_ _LINE_ | *remove* _N_ | *load* _FILE_]
	List or change the declared lines of pg_hba.conf; *load* replaces all of them.
	PostgreSQL judges a change first, and a wrong line is refused with its number. Exit 1
	if a node has lines that are not in force.

*ident* [...]
	The same for pg_ident.conf.

*roles* [*set* _NAME_ [_OPTION_...] | *unset* _NAME_]
	List the declared roles with their state, or declare one. The primary's agent creates
	it and keeps it so; *unset* drops nothing. Options: *login*, *superuser*, *createdb*,
	*createrole*, *replication*, *bypassrls*, *inherit*, each also with *no* before it;
	*connection_limit=*_N_, *member_of=*_ROLE_, *password_file=*_NAME_ (a file in the agents'
	HA_ROLE_SECRETS_DIR), *verifier_file=*_PATH_. Exit 1 if a role is not as declared.

*databases* [*set* _NAME_ [_OPTION_...] | *unset* _NAME_]
	The same for databases. Options: *owner=*_ROLE_, *connection_limit=*_N_,
	*encoding=*_NAME_, *locale=*_NAME_, *extension=*_NAME_, *extension_schema=*_NAME_.

*audit* [_NODE_]
	List who asked for what, and every forced act, fence and reinit, of all agents or
	of that of _NODE_. Exit 1 if an agent's records are missing.

*events* [*--node* _NODE_] [*--tail* _N_]
	List what has happened: failovers, switchovers, lost members, changes of role and
	so on, each once, with the number of its rule. Exit 1 if an agent does not answer.

*log* [*-f*] [*--node* _NODE_] [*--tail* _N_] [*--postgres*]
	Print the last 500 lines of each agent in one order; with *--json*, one object a
	line. It needs the observer's secret. Exit 1 if an agent does not answer.

*ca*
	Print the CA certificates that clients verify servers, gateways and agents with.
	If the agents are not verified, their fingerprints go to standard error.

*certificate* _NAME_
	Print a client certificate for the HTTP port and its private key, valid for 90
	days. The audit shows _NAME_. It needs the cluster secret, and only a rotation of
	that revokes it. Not for clusters with their own PKI.

*version* [_CLUSTER_]
	Print the versions of hactl and of the agents.

*completion* _bash_|_zsh_
	Print a script that completes verbs, options and members. Source it, or install it
	where the shell looks for completions.

# OPTIONS

A verb refuses an option that it does not take; *hactl* _VERB_ *--help* lists its own.

*--json*
	Print JSON.

*--url* _URL_[,_URL_]
	Agents to ask. Default: *HA_URL*, else the members in the environment, else
	https://127.0.0.1:8008.

*--timeout* _SECONDS_
	Total time to wait; default 60.

*--wait*
	declare: wait until the declared primary accepts writes. pause, resume: until all
	agents that answer know. reinit: until the new data stream, for as long as that takes
	unless *--timeout* is given.

*--force*
	Do not ask. *accept* and *failover* *--dead* require it. *restart* *--at* replaces a
	schedule with it. *promote-cluster* and *demote-cluster* may lose writes with it.

*--after* _TIMELINE_:_LSN_
	promote-cluster: the other site's last record, as its *demote-cluster* has printed it.

*--candidate* _NODE_, *--leader* _NODE_
	switchover, failover: the member that takes over; the member that must be the primary
	now. *--primary* and *--master* are the same as *--leader*.

*--at* _TIME_, *--scheduled* _TIME_
	switchover, restart: the agents do it at that time, once. _TIME_ is ISO 8601, a time
	of day such as 03:00Z, a delay such as +10min (s, min, h, d), or now. Without a zone
	it is local time.

*--pending*, *--pg-version* _VERSION_, *--any*
	restart: only the servers whose settings wait for it; only those older than
	_VERSION_; only one of them.

*-r*, *--role* _ROLE_
	restart, reload, flush, dsn, query: primary (or leader), replica (or standby), or any.

*-m*, *--member* _NODE_
	dsn, query: this member.

*-e*, *--extended*, *-t*, *--timestamp*
	list: show empty columns too; print the time first.

*-s*, *--set* _NAME_=_VALUE_, *-p*, *--pg* _NAME_=_VALUE_
	edit-config: set a key, or a setting of PostgreSQL. The value null removes it.

*--apply* _FILE_, *--replace* _FILE_, *-q*, *--quiet*
	edit-config: merge a file of YAML; replace everything with it; show no differences.

*-c*, *--command* _SQL_, *-f*, *--file* _FILE_, *--delimiter* _TEXT_, *--password*
	query: the statements; a file with them; what separates the columns of tsv; ask for
	the password, also for doctor and reindex.

*--config-file* _FILE_
	Also *-c* before the verb. Accepted for the sake of habit; a warning says that the
	file is not read.

*--in-place*
	restart --pending: the primary keeps its role, also with *HA_FAILOVER=auto*.

*--number* _N_
	declare: the deployment counter (*HA_DECLARATION*). A lower number than the
	recorded one has no effect, except with *--force*: then it becomes the
	recorded one. That is the way back from a number that is too high.

*-w*, *--watch* [_SECONDS_], *-W*, *--watch-slowly*
	status, list, topology, query: repeat, by default every second; with *-W* every two.

*-f*, *--follow*
	log: keep printing new lines.

*--node* _NODE_
	log, events: ask the agent of this member only.

*--tail* _N_
	log, events: only the last _N_.

*--postgres*
	log: with the last 500 lines of each PostgreSQL. They quote statements and data, so
	this needs the operator's secret.

*--read-only*
	dsn, uri: prefer a standby.

*--format* _FORM_
	list, history (also *-f*), query: pretty, tsv, json or yaml. uri: libpq (default),
	jdbc or npgsql.

*--user* _ROLE_, *--database* _NAME_
	uri, query, doctor, reindex: the defaults are those of *POSTGRES_USER* and *POSTGRES_DB*.
	Also *-U* and *-d*, and for query *--username* and *--dbname*.

*--ca-file* _PATH_, *--sslmode* _MODE_
	uri: where the client has the output of *hactl ca*, and how it uses TLS; by
	default verify-full with that file, and require without.

*--libpq* _MAJOR_
	uri: the version of the client's libpq, if it is not that of the servers.

*--dry-run*
	settings, tags, hba, ident, roles, databases: check the change and show it, but do
	not make it.

*--on* _NODE_, *--role* _ROLE_
	settings: for this member only; for the _primary_ only, or for each _standby_.

*--color* _WHEN_
	auto, always or never.

*--help*, *--version*
	Print the help, or the version. *hactl* _VERB_ *--help* describes one verb.

# ENVIRONMENT

*HA_URL*, *PRIMARY_IP*, *REPLICAS_IP*, *WITNESS_IPS*, *READER_IPS*, *NODE_IP*, *HA_HTTP_PORT*
	The agents to ask.

*HA_OBSERVER_SECRET_FILE*, *HA_OPERATOR_SECRET_FILE*, *HA_BREAKGLASS_SECRET_FILE*
	The secrets that sign requests, as the agents have them. An observer may use
	*audit* and *plan* and read the settings; an operator may also change the cluster;
	*failover*, *recover*,
	*accept*, *expel* and *readmit* need breakglass. The weakest that is enough is used.

*HA_CLUSTER_SECRET_FILE*, *POSTGRES_PASSWORD_FILE*
	What those are derived from, where the agents are not given them.

*HA_NODE_LABELS*
	For *declare*: the tags that labels of nodes give, as _ADDRESS_/_NAME_=_VALUE_ with
	spaces between, or none. They replace those that labels gave before.

*HA_TLS_CA_FILE*
	The only CAs to believe. In a member's environment it counts only together with
	*HA_TLS_CERT_FILE*, since the agents use their own CA otherwise.

*HA_TLS_CERT_FILE*, *HA_TLS_KEY_FILE*
	A client certificate, and its key unless that is in the same file. With the cluster
	secret, hactl makes one by itself when an agent demands it.

*HACTL_AS*, *HACTL_START*, *HACTL_SERVICE*
	For scripts that run hactl: the command that an operator types instead of
	_hactl_, the one that starts a node again (its address follows), and the service of
	systemd that runs the agents (docker). Only the printed advice uses them.

Installed from Debian's package, hactl also gets the variables of
_/etc/hawser/hawser.env_, and the secrets that the caller may read: *hawser-node*(8).

*NO_COLOR*, *TERM*, *VISUAL*, *EDITOR*, *TMPDIR*
	As usual.

# EXIT STATUS

0 yes, done; 1 no, not yet; 2 wrong usage; 3 no agent answers; 4 refused; 5, of
*status* only: there is a primary, but the cluster is not ready for a failover.

# EXAMPLES

	hactl leader

	hactl switchover n2

	hactl restart --pending --at 03:00Z

	hactl settings set work_mem=16MB

	hactl declare 10.0.0.12 --wait --number 7

	psql "$(hactl uri)"

# SEE ALSO

*haagent*(8), *psql*(1)
