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
# The names of the packages that Debian has. container/renew-pgbackrest draws on the next release.
RUN set -eux; \
    names() { apt-cache dumpavail | awk "/^Package:/ {p = \$2} /^Architecture: ($1|all)\$/ {print p}"; }; \
    mkdir /offered; \
    names amd64 >/offered/amd64; \
    names arm64 >/offered/arm64; \
    mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' 'Codename: trixie' | sed -n 1p); \
    rm -f /etc/apt/sources.list.d/*; \
    echo "deb [arch=arm64 signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror forky main" \
        >/etc/apt/sources.list; \
    apt-get update --error-on=any; \
    names arm64 >/offered/arm64-next
COPY cross.ini /
