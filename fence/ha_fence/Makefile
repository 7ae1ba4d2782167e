# For packagers: builds and installs the module the PGXS way, as $libdir/ha_fence.
#   make PG_CONFIG=/usr/lib/postgresql/15/bin/pg_config with_llvm=no
MODULE_big = ha_fence
OBJS = ha_fence.o gate.o commit.o canary.o changes.o logins.o outdated.o output.o owned.o process.o pulse.o \
	databases.o quota.o resting.o members.o failover_slots.o read_only.o pressure.o statistics.o \
	slot_copies.o slot_record.o \
	catalog_locks.o lookup_grant.o \
	asker.o fresh.o input.o messages.o newest.o obstacles.o pooled.o replay.o replicator.o \
	standbys.o subscriptions.o settings.o worker.o idle_slots.o notes.o admission.o refusals.o \
	leftovers.o ticks.o vanished.o tcp_silence.o \
	pooling.o kept_settings.o described.o hints.o senders.o imports.o room.o room_files.o \
	query_texts.o room_statements.o room_wal.o sessions.o tablespaces.o room_rule.o lease_view.o lease_host.o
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
