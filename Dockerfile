# Hawser's three images, and one of Debian's postgres_exporter (docs/monitoring.md).
#
#   docker build --target database -t hawser-database .
#   docker build --target pgpool -t hawser-pgpool .
#   docker build --target pgbouncer -t hawser-pgbouncer .
#
# --build-arg DEBIAN=trixie --build-arg PG_MAJOR=17 makes them of Debian 13: PostgreSQL 17,
# Pgpool-II 4.6, PgBouncer 1.24, libraft 0.22.
#
# --build-arg BASE=debian@sha256:DIGEST pins the base image, and `--target sbom --output DIRECTORY`
# writes the images' bills of materials: docs/hardening.md.
#
# If the build's network has no name service, add --network host.

ARG DEBIAN=bookworm
ARG BASE=debian:${DEBIAN}-slim
# For the target `upgrade` alone: the database image that runs now.
ARG OLD_IMAGE=scratch

# ---- the programs ----
FROM ${BASE} AS tools
ARG PG_MAJOR=15
ENV DEBIAN_FRONTEND=noninteractive
# Packages that are unpacked without what they depend on: of the server's only the headers are wanted
# (it asks for a whole LLVM); Debian 12 has llhttp as four files of C in a package of Node.js only.
RUN set -eux; \
    apt-get update; \
    llhttp="$(apt-cache search --names-only '^libllhttp-dev$' | cut -d ' ' -f 1)"; \
    apt-get install -y --no-install-recommends \
        gcc libc6-dev meson pkg-config \
        libcurl4-openssl-dev libjansson-dev libkrb5-dev libpq-dev libraft-dev libssl-dev \
        libsmartcols-dev libuv1-dev libyaml-dev $llhttp; \
    mkdir /tmp/unpack; cd /tmp/unpack; \
    apt-get download "postgresql-server-dev-${PG_MAJOR}" "postgresql-client-${PG_MAJOR}"; \
    [ -n "$llhttp" ] || apt-get download node-llhttp; \
    find . -name 'node-llhttp_*.deb' -exec dpkg-deb --show --showformat \
        '${Package} ${Version} ${Architecture} ${source:Package} ${source:Version}\n' {} ';' \
        >/linked-packages; \
    for package in *.deb; do dpkg -x "$package" /; done; \
    rm -rf /tmp/unpack /var/lib/apt/lists/*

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
ARG PG_MAJOR=15
ENV DEBIAN_FRONTEND=noninteractive
# The user has the number that it has in the official image, so that its volumes fit. So do the
# locale and the directories; but the volume is root's and sticky, so that this user cannot move the
# agent's state away. A tmpfs on /run/postgresql gets the mode of that directory, not its owner.
RUN set -eux; \
    groupadd -r postgres --gid=999; \
    useradd -r -g postgres --uid=999 --home-dir=/var/lib/postgresql --shell=/bin/bash postgres; \
    install -d -o postgres -g postgres /var/lib/postgresql; \
    apt-get update; \
    apt-get install -y --no-install-recommends postgresql-common; \
    sed -ri 's/^#?create_main_cluster *=.*$/create_main_cluster = false/' \
        /etc/postgresql-common/createcluster.conf; \
    libraries="$(apt-cache depends libraft-dev libllhttp-dev 2>/dev/null | \
        sed -n 's/^ *Depends: \(lib\(raft\|llhttp\)[0-9].*\)/\1/p')"; \
    apt-get install -y --no-install-recommends \
        "postgresql-${PG_MAJOR}" libcurl4 libjansson4 libuv1 $libraries tini xz-utils zstd \
        ca-certificates curl libsmartcols1 libyaml-0-2; \
    localedef -i en_US -c -f UTF-8 -A /usr/share/locale/locale.alias en_US.UTF-8; \
    rm -rf /var/lib/apt/lists/* "/usr/lib/postgresql/${PG_MAJOR}/lib/bitcode"; \
    install -d -o root -g postgres -m 1775 /var/lib/postgresql; \
    install -d -o postgres -g postgres -m 3777 /run/postgresql; \
    install -d /docker-entrypoint-initdb.d

FROM database-packages AS database
ARG BASE
ARG PG_MAJOR=15
ARG VERSION=0.1.0
ARG REVISION=unknown
COPY --from=build /out/usr/sbin/haagent /usr/sbin/
COPY --from=build /out/usr/bin/hactl /usr/bin/
COPY --from=build /out/hactl.bash /usr/share/bash-completion/completions/hactl
COPY --from=build /out/usr/lib/hawser /usr/lib/hawser
COPY --from=build /out/usr/share/postgresql /usr/share/postgresql
COPY --from=build /src/tools/write-sbom /linked-packages /usr/share/hawser/
RUN /usr/share/hawser/write-sbom hawser-database "$VERSION" "$REVISION" "$BASE" \
    /usr/share/hawser/linked-packages >/usr/share/hawser/sbom.spdx.json
ENV PATH=$PATH:/usr/lib/postgresql/${PG_MAJOR}/bin \
    LANG=en_US.utf8 \
    PG_MAJOR=${PG_MAJOR} \
    PGDATA=/var/lib/postgresql/data \
    HA_STATE_DIR=/var/lib/postgresql/hawser
# One volume holds data and the agent's own state: they are lost together or not at all.
VOLUME /var/lib/postgresql
EXPOSE 5432 7420 8008
# The agent turns it into a hand-over and a fast shutdown.
STOPSIGNAL SIGTERM
# "The agent is alive", not "PostgreSQL answers": a standby that is being copied for hours is well,
# and Swarm kills what is not.
HEALTHCHECK --interval=10s --timeout=30s --start-period=120s --retries=6 \
    CMD ["/usr/sbin/haagent", "--health"]
# tini reaps what PostgreSQL's children leave behind. When the agent dies, all else does.
ENTRYPOINT ["/usr/bin/tini", "--"]
CMD ["/usr/sbin/haagent"]
LABEL org.opencontainers.image.title="hawser-database" \
      org.opencontainers.image.description="PostgreSQL ${PG_MAJOR} with Hawser's agent" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}"

# ---- pgpool: the gateway ----
FROM ${BASE} AS pgpool-packages
ARG PG_MAJOR=15
ENV DEBIAN_FRONTEND=noninteractive
RUN set -eux; \
    apt-get update; \
    apt-get install -y --no-install-recommends \
        pgpool2 "postgresql-client-${PG_MAJOR}" libcurl4 libjansson4 tini; \
    rm -rf /var/lib/apt/lists/*

FROM pgpool-packages AS pgpool
ARG BASE
ARG VERSION=0.1.0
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
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}"

# ---- pgbouncer: the gateway that holds its clients through a switchover ----
FROM ${BASE} AS pgbouncer-packages
ARG PG_MAJOR=15
ENV DEBIAN_FRONTEND=noninteractive
# psql is there for the admin console.
RUN set -eux; \
    apt-get update; \
    apt-get install -y --no-install-recommends \
        pgbouncer "postgresql-client-${PG_MAJOR}" libcurl4 libjansson4 tini; \
    rm -rf /var/lib/apt/lists/*

FROM pgbouncer-packages AS pgbouncer
ARG BASE
ARG VERSION=0.1.0
ARG REVISION=unknown
COPY --from=build /out/usr/sbin/hapool /usr/sbin/
COPY --from=build /src/tools/write-sbom /usr/share/hawser/
RUN /usr/share/hawser/write-sbom hawser-pgbouncer "$VERSION" "$REVISION" "$BASE" \
    >/usr/share/hawser/sbom.spdx.json
ENV HA_GATEWAY=pgbouncer
EXPOSE 6432 6433
STOPSIGNAL SIGTERM
# Swarm sends clients to a task, and stops the one that it replaces, when this has passed. It passes
# once PgBouncer runs, and the wait for a first primary may be long.
HEALTHCHECK --interval=10s --timeout=30s --start-period=1h --retries=3 \
    CMD ["/usr/sbin/hapool", "--health"]
ENTRYPOINT ["/usr/bin/tini", "--"]
CMD ["/usr/sbin/hapool"]
LABEL org.opencontainers.image.title="hawser-pgbouncer" \
      org.opencontainers.image.description="PgBouncer that follows Hawser's primary" \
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

# ---- upgrade: the database image, with the PostgreSQL of OLD_IMAGE as well (docs/upgrading.md) ----
# No release of Debian has two major versions, so the old programs are brought along. Of their
# libraries only those are taken that the new image lacks. Without llvmjit.so, JIT is silently off.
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
