# Hawser's three images, and one of Debian's postgres_exporter (docs/guide/monitoring.md).
#
#   docker build --target database -t hawser-database .
#   docker build --target pgpool -t hawser-pgpool .
#   docker build --target pgbouncer -t hawser-pgbouncer .
#
# They are made of Debian 13: PostgreSQL 17, Pgpool-II 4.6, PgBouncer 1.24. docs/install/images.md
# explains the build arguments:
#
#   DEBIAN=bookworm               Debian 12: PostgreSQL 15, Pgpool-II 4.3, PgBouncer 1.18
#   DEBIAN=sid                    for the target pgpool: Debian's unstable, with Pgpool-II 4.7
#   BASE=postgres:16              for the target database: on top of another image, based on Debian
#   EXTENSIONS="postgis pg_cron"  more packages; LOCALES=de_DE.UTF-8, JIT=on
#   ALLOW_OLD_PGBACKREST=on       continue with Debian 13's pgBackRest if no newer one can be installed
#
# --build-arg BASE=debian@sha256:DIGEST pins the base image, and `--target sbom --output DIRECTORY`
# writes the images' bills of materials: docs/guide/security.md.
#
# If the build's network has no name service, add --network host.

ARG DEBIAN=trixie
ARG BASE=debian:${DEBIAN}-slim
# For the target `upgrade` alone: the database image that runs now.
ARG OLD_IMAGE=scratch

# ---- the programs ----
FROM ${BASE} AS tools
USER root
ARG PG_MAJOR
COPY container/common.sh container/install-tools /tmp/container/
RUN /tmp/container/install-tools

FROM tools AS build
WORKDIR /src
COPY meson.build meson_options.txt ./
COPY base base
COPY trust trust
COPY store store
COPY raft raft
COPY agent agent
COPY fence fence
COPY tools tools
COPY docs docs
RUN set -eux; \
    meson setup /build --prefix /usr --libdir lib --buildtype release -Dstrip=true -Dtests=false; \
    meson compile -C /build; \
    DESTDIR=/out meson install -C /build --no-rebuild; \
    rm -rf /out/usr/share/man; \
    /out/usr/bin/hactl completion bash >/out/hactl.bash

# ---- database: agent and PostgreSQL ----
FROM ${BASE} AS database-packages
USER root
ARG PG_MAJOR
ARG EXTENSIONS=""
ARG LOCALES=""
ARG JIT=off
ARG ALLOW_OLD_PGBACKREST=off
COPY container/common.sh container/install-database container/renew-pgbackrest /tmp/container/
RUN /tmp/container/install-database && rm -r /tmp/container

# Only the files of BASE are taken. The official image declares a volume at /var/lib/postgresql/data,
# which nothing can undo: each new container would get an empty one there, on top of the data.
FROM scratch AS database
COPY --from=database-packages / /
ARG BASE
ARG VERSION=0.7.0
ARG REVISION=unknown
# The locale and the directories are those of the official image; but the volume is root's and
# sticky, so that PostgreSQL's user cannot move the agent's state away. A tmpfs on /run/postgresql
# gets the mode of that directory, not its owner.
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/usr/lib/hawser/postgresql \
    LANG=en_US.utf8 \
    PGDATA=/var/lib/postgresql/data \
    HA_STATE_DIR=/var/lib/postgresql/hawser
RUN set -eux; \
    find /var/lib/postgresql -mindepth 1 -delete; \
    install -d -o root -g postgres -m 1775 /var/lib/postgresql; \
    install -d -o postgres -g postgres -m 3777 /run/postgresql; \
    install -d /docker-entrypoint-initdb.d
COPY --from=build /out/usr/sbin/haagent /usr/sbin/
COPY --from=build /out/usr/bin/hactl /usr/bin/
COPY --from=build /out/hactl.bash /usr/share/bash-completion/completions/hactl
COPY --from=build /out/usr/lib/hawser /usr/lib/hawser
COPY --from=build /out/usr/share/postgresql /usr/share/postgresql
# The command `hawser` repairs an outdated ~/STACK-deploy from here (deploy/launcher).
COPY deploy /usr/share/hawser/deploy
COPY --from=build /src/tools/write-sbom /linked-packages /usr/share/hawser/
RUN /usr/share/hawser/write-sbom hawser-database "$VERSION" "$REVISION" "$BASE" \
    /usr/share/hawser/linked-packages >/usr/share/hawser/sbom.spdx.json
# One volume holds data and the agent's own state: they are lost together or not at all.
VOLUME /var/lib/postgresql
EXPOSE 5432 7420 8008
# The agent turns it into a hand-over and a fast shutdown.
STOPSIGNAL SIGTERM
# "The agent is alive", not "PostgreSQL answers": a standby that is being copied for hours is well,
# and Swarm kills what is not.
HEALTHCHECK --interval=10s --timeout=30s --start-period=120s --retries=6 \
    CMD ["/usr/sbin/haagent", "--health"]
# hainit reaps what PostgreSQL's children leave behind. When the agent dies, all else does: after
# its guardian has sent the death certificate, which tini would not wait for.
ENTRYPOINT ["/usr/lib/hawser/hainit"]
CMD ["/usr/sbin/haagent"]
# By hawser.hadeploy, deploy/hawser finds the hadeploy of its release.
LABEL hawser.hadeploy="0.7" \
      hawser.release="${VERSION} ${REVISION}" \
      org.opencontainers.image.title="hawser-database" \
      org.opencontainers.image.description="PostgreSQL with Hawser's agent" \
      org.opencontainers.image.base.name="${BASE}" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}"

# ---- pgpool: the gateway ----
FROM ${BASE} AS pgpool-packages
COPY container/common.sh container/install-gateway /tmp/container/
RUN /tmp/container/install-gateway pgpool2 && rm -r /tmp/container

# As one layer, so that a library of BASE that was upgraded does not count twice.
FROM scratch AS pgpool
COPY --from=pgpool-packages / /
ARG BASE
ARG VERSION=0.7.0
ARG REVISION=unknown
COPY --from=build /out/usr/sbin/hapool /usr/sbin/
COPY --from=build /out/usr/lib/hawser/pgpool_tls.so /usr/lib/hawser/
COPY --from=build /src/tools/write-sbom /usr/share/hawser/
RUN /usr/share/hawser/write-sbom hawser-pgpool "$VERSION" "$REVISION" "$BASE" \
    >/usr/share/hawser/sbom.spdx.json
# For pcp_node_info by `docker exec`; the home directory is read-only.
ENV PCPPASSFILE=/run/hapool/pcppass
EXPOSE 9999 9898
STOPSIGNAL SIGTERM
# Patient: each question logs in to every server, and a gateway that is killed answers nobody.
HEALTHCHECK --interval=15s --timeout=30s --start-period=1h --retries=8 \
    CMD ["/usr/sbin/hapool", "--health"]
ENTRYPOINT ["/usr/bin/tini", "--"]
CMD ["/usr/sbin/hapool"]
LABEL org.opencontainers.image.title="hawser-pgpool" \
      org.opencontainers.image.description="Pgpool-II that follows Hawser's primary" \
      org.opencontainers.image.base.name="${BASE}" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}"

# ---- pgbouncer: the gateway that holds its clients through a switchover ----
FROM ${BASE} AS pgbouncer-packages
COPY container/common.sh container/install-gateway /tmp/container/
RUN /tmp/container/install-gateway pgbouncer && rm -r /tmp/container

FROM scratch AS pgbouncer
COPY --from=pgbouncer-packages / /
ARG BASE
ARG VERSION=0.7.0
ARG REVISION=unknown
COPY --from=build /out/usr/sbin/hapool /usr/sbin/
COPY --from=build /out/usr/lib/hawser/pgbouncer_cancel.so /usr/lib/hawser/
COPY --from=build /src/tools/write-sbom /usr/share/hawser/
RUN /usr/share/hawser/write-sbom hawser-pgbouncer "$VERSION" "$REVISION" "$BASE" \
    >/usr/share/hawser/sbom.spdx.json
ENV HA_GATEWAY=pgbouncer
EXPOSE 6432 6433 6434
STOPSIGNAL SIGTERM
# Swarm sends clients to a task, and stops the one that it replaces, when this has passed. It passes
# once PgBouncer runs, and the wait for a first primary may be long.
HEALTHCHECK --interval=10s --timeout=30s --start-period=1h --retries=3 \
    CMD ["/usr/sbin/hapool", "--health"]
ENTRYPOINT ["/usr/bin/tini", "--"]
CMD ["/usr/sbin/hapool"]
LABEL org.opencontainers.image.title="hawser-pgbouncer" \
      org.opencontainers.image.description="PgBouncer that follows Hawser's primary" \
      org.opencontainers.image.base.name="${BASE}" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}"

# ---- exporter: for deploy/monitoring.yml; nothing of Hawser is in it ----
FROM ${BASE} AS exporter
ENV DEBIAN_FRONTEND=noninteractive
RUN set -eux; \
    apt-get update; \
    apt-get install -y --no-install-recommends prometheus-postgres-exporter; \
    rm -rf /var/lib/apt/lists/*
USER 65534
EXPOSE 9187
CMD ["/usr/bin/prometheus-postgres-exporter"]

# ---- sbom: the bills of materials, as files next to the images ----
FROM scratch AS sbom
COPY --from=database /usr/share/hawser/sbom.spdx.json /hawser-database.spdx.json
COPY --from=pgpool /usr/share/hawser/sbom.spdx.json /hawser-pgpool.spdx.json
COPY --from=pgbouncer /usr/share/hawser/sbom.spdx.json /hawser-pgbouncer.spdx.json

# ---- upgrade: the database image, with the PostgreSQL of OLD_IMAGE as well (docs/guide/upgrades.md) ----
# No release of Debian has two major versions, so the old programs are brought along. Of their
# libraries only those are taken that the new image lacks. Without llvmjit.so, JIT is silently off.
# tools/make-release copies the rest of this file for `hawser upgrade`, which has no build context.
FROM ${OLD_IMAGE} AS upgrade-from
RUN set -eux; \
    mkdir -p /old/libraries; \
    find /usr/lib/postgresql -name 'llvmjit*' -prune -exec rm -r {} +; \
    find /usr/lib/postgresql/*/bin /usr/lib/postgresql/*/lib -maxdepth 1 -type f \
        -exec sh -c 'ldd "$@" 2>/dev/null || true' sh {} + | \
        awk '$2 == "=>" && $3 ~ /^\// {print $3}' | sort -u | xargs cp -L -t /old/libraries; \
    tar -C / -cf /old/postgresql.tar usr/lib/postgresql usr/share/postgresql \
        $(cd / && ls usr/lib/hawser/ha_fence_*.so)

FROM database AS upgrade
COPY --from=upgrade-from /old /old
RUN set -eux; \
    tar -C / --skip-old-files -xf /old/postgresql.tar; \
    for library in /old/libraries/*; do \
        ldconfig -p | grep -qF "${library##*/} (" || cp "$library" /usr/local/lib/; \
    done; \
    ldconfig; \
    rm -r /old; \
    set -- /usr/lib/postgresql/*/bin/postgres; \
    [ $# -ge 2 ] || { echo "OLD_IMAGE has the same major version as this image" >&2; exit 1; }; \
    for program in "$@"; do "$program" --version; done
