# For packagers: builds and installs the module the PGXS way, as $libdir/ha_fence.
#   make PG_CONFIG=/usr/lib/postgresql/15/bin/pg_config with_llvm=no
MODULE_big = ha_fence
OBJS = ha_fence.o tcp_silence.o room_rule.o lease_view.o lease_host.o access/admission.o \
	access/databases.o access/logins.o access/members.o access/quota.o access/read_only.o \
	access/refusals.o access/replicator.o activity/pressure.o activity/query_texts.o \
	activity/statistics.o catalog/catalog_locks.o catalog/lookup_grant.o gateway/described.o \
	gateway/kept_settings.o gateway/leftovers.o gateway/outdated.o gateway/pooled.o \
	gateway/pooling.o gateway/resting.o health/canary.o health/hints.o health/notes.o \
	health/obstacles.o health/room.o health/room_files.o health/room_statements.o \
	health/room_wal.o health/tablespaces.o lease/commit.o lease/gate.o lease/output.o \
	lease/standbys.o lease/worker.o process/imports.o process/process.o process/ticks.o \
	process/vanished.o replication/failover_slots.o replication/idle_slots.o \
	replication/senders.o replication/slot_copies.o replication/slot_record.o \
	replication/subscriptions.o replication/unlogged.o \
	settings/owned.o settings/settings.o standby/asker.o \
	standby/fresh.o standby/input.o standby/messages.o standby/newest.o standby/replay.o \
	status/changes.o status/pulse.o status/sessions.o
EXTENSION = ha_fence
DATA = ha_fence--1.0.sql
EXTRA_CLEAN = ha_fence.control
PG_CPPFLAGS = -I$(CURDIR)/../.. -I$(includedir)
PG_CFLAGS = -fno-plt -Wno-declaration-after-statement
SHLIB_LINK = -Wl,-Bsymbolic-functions

PG_CONFIG ?= pg_config
PGXS := $(shell $(PG_CONFIG) --pgxs)
include $(PGXS)

vpath %.c .. ../../base/system

all: ha_fence.control

ha_fence.control: ha_fence.control.in
	sed 's,@MODULE_PATHNAME@,$$libdir/ha_fence,' $< > $@
