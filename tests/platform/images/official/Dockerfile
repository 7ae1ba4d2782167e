# A stand-in for the official image postgres:MAJOR, where no registry is reached: its user, locale,
# variables, volume and entry point. SUITE is a second release of Debian, which has that major; the
# official image takes it from PostgreSQL's own repository.
ARG DEBIAN
FROM debian:${DEBIAN}-slim AS official
ARG MAJOR
ARG SUITE=""
ARG DATA=/var/lib/postgresql/data
ARG KEPT=/var/lib/postgresql/data
RUN set -eux; \
    export DEBIAN_FRONTEND=noninteractive; \
    groupadd -r postgres --gid=999; \
    useradd -r -g postgres --uid=999 --home-dir=/var/lib/postgresql --shell=/bin/bash postgres; \
    if [ -n "$SUITE" ]; then \
        awk -v suite="$SUITE" '$4 !~ /-/ {print "deb", $2, $3, suite, "main"; exit}' \
            /etc/apt/sources.list.d/debian.list >/etc/apt/sources.list.d/more.list; \
    fi; \
    apt-get update; \
    apt-get install -y --no-install-recommends postgresql-common locales; \
    echo 'create_main_cluster = false' >>/etc/postgresql-common/createcluster.conf; \
    echo 'en_US.UTF-8 UTF-8' >>/etc/locale.gen; \
    locale-gen; \
    apt-get install -y --no-install-recommends "postgresql-$MAJOR"; \
    rm -rf /var/lib/apt/lists/*; \
    install -d -o postgres -g postgres -m 1777 /var/lib/postgresql "$KEPT"; \
    mkdir /docker-entrypoint-initdb.d
ENV LANG=en_US.utf8 PG_MAJOR=$MAJOR PGDATA=$DATA PATH=$PATH:/usr/lib/postgresql/$MAJOR/bin
VOLUME $KEPT
STOPSIGNAL SIGINT
# Some images that are derived from it end so.
USER postgres
ENTRYPOINT ["sh", "-ec"]
CMD ["postgres"]
