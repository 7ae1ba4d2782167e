# The tests need Debian and root: they make namespaces, mount file systems and start Docker engines.
name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        include:
          - {command: ./test, runner: ubuntu-24.04}
          - {command: ./test ci, runner: ubuntu-24.04}
          - {command: ./test wide, runner: ubuntu-24.04}
          - {command: ./test, runner: ubuntu-24.04-arm}
    container:
      image: debian:12
      # With cgroup v2, the tests' Docker engines need the runner's own control groups.
      options: --privileged --cgroupns=host --init --shm-size 4g
      # The tests' Docker engines cannot keep their layers on the container's own overlay.
      volumes: [/tmp, /var/tmp, /var/cache/hawser]
    steps:
      - run: apt-get update && apt-get install -y ca-certificates git
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # earlier releases are built from their commits
          persist-credentials: false
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      # Other major versions of PostgreSQL, rclone and SeaweedFS come from conda-forge.
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: ${{ matrix.command }}

  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container: debian:13 # the runner passes its Docker engine in
    steps:
      - run: apt-get update && apt-get install -y ca-certificates git docker-cli docker-buildx mkdocs mkdocs-material
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - run: mkdocs build
      - uses: actions/upload-artifact@v6
        with:
          name: manual
          path: build-manual
      - run: apt-get build-dep -y ./
      - run: tools/make-release
      # An artifact would lose the modes of single files.
      - run: tar -c -f release.tar -C build-release .
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: release.tar
          retention-days: 7

  # On a tag, the images go to the repository's own packages. The repository's variable
  # IMAGE_REGISTRY names the host of those: docs/install/release.md.
  images:
    if: github.ref_type == 'tag'
    needs: [test, release]
    strategy:
      matrix:
        include:
          - {processor: amd64, runner: ubuntu-24.04}
          - {processor: arm64, runner: ubuntu-24.04-arm}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    permissions:
      contents: read
      packages: write
    env:
      REGISTRY: ${{ vars.IMAGE_REGISTRY }}
      PROCESSOR: ${{ matrix.processor }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: docker login "${REGISTRY:?set the variable IMAGE_REGISTRY}" -u "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - run: tools/make-release images --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      # This fails for a tag that is not the version of meson.build.
      - run: |
          for name in database pgpool pgbouncer; do
            image=hawser-$name:${GITHUB_REF_NAME#v}
            docker tag "$image" "$REGISTRY/${GITHUB_REPOSITORY,,}/$image-$PROCESSOR"
            docker push "$REGISTRY/${GITHUB_REPOSITORY,,}/$image-$PROCESSOR"
          done

  # One name for both processors, which appears only when both are there.
  publish:
    needs: images
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      packages: write
    env:
      REGISTRY: ${{ vars.IMAGE_REGISTRY }}
    steps:
      - run: docker login "$REGISTRY" -u "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - run: |
          for name in database pgpool pgbouncer; do
            image=$REGISTRY/${GITHUB_REPOSITORY,,}/hawser-$name:${GITHUB_REF_NAME#v}
            docker buildx imagetools create --tag "$image" "$image-amd64" "$image-arm64"
          done
