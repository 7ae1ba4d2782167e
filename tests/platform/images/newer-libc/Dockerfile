# An image of Debian 12 with the C library and the locales of Debian 13, and the same PostgreSQL.
ARG IMAGE
FROM ${IMAGE} AS newer-libc
RUN set -eux; \
    sed -i s/bookworm/trixie/ /etc/apt/sources.list.d/debian.list; \
    apt-get update; \
    DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends --no-remove \
        libc6 libc-bin locales; \
    rm -rf /var/lib/apt/lists/*
