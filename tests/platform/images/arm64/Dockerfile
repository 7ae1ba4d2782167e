# The Dockerfile's stage `tools`, with a compiler for arm64, the same libraries for it, and QEMU.
# The kernel is not taught to run foreign programs: that would change the whole machine.
ARG IMAGE
FROM ${IMAGE} AS arm64
RUN set -eux; \
    dpkg --add-architecture arm64; \
    apt-get update; \
    libraries=$(apt-mark showmanual | sed -n 's/^lib.*-dev$/&:arm64/p'); \
    DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        gcc-aarch64-linux-gnu pkgconf:arm64 qemu-user libcmocka-dev:arm64 $libraries; \
    cd /tmp; \
    apt-get download "postgresql-server-dev-$(ls /usr/lib/postgresql):arm64"; \
    dpkg-deb --fsys-tarfile postgresql-server-dev-*.deb | tar -x -C / ./usr/include
COPY cross.ini /
