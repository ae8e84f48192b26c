name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  # Every stage of .ci/run gets a job. Those that need Docker or Citus are defined below.
  stages:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        shell: bash
        run: |
          names=$(.ci/run --list | grep -vxE 'install|images|citus' | jq -Rnc '[inputs]')
          echo "names=$names" >>"$GITHUB_OUTPUT"

  stage:
    name: ${{ matrix.stage }}
    needs: stages
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.stages.outputs.names) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    # .ci/run needs root on Debian 12. It uses mount namespaces and runs its servers from /dev/shm.
    container:
      image: golang:1.26-bookworm
      options: --privileged --init --tmpfs /dev/shm:exec,size=6g
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # several stages build earlier releases
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: chown -R root . # git rejects a repository that another user owns
      - run: .ci/run --only install,${{ matrix.stage }}

  # Not in a job container: the runner's daemon publishes ports on the runner, where that container could not reach them.
  images:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
      - run: .ci/containers --official ./integration/...
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/deploy postgres:17
      - run: .ci/manifests

  # Inside the image, because the tests start, crash and add nodes themselves.
  citus:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    container:
      image: citusdata/citus:13.2.0-pg15
      options: --init --no-healthcheck --tmpfs /dev/shm:exec,size=6g
    env:
      PGQUEUE_TEST_CITUS_BIN: /usr/lib/postgresql/15/bin
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends git ca-certificates
      # The image preloads Citus into every new server, but some tests need a plain one.
      - run: sed -i '/^shared_preload_libraries/d' /usr/share/postgresql/postgresql.conf.sample
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
      - run: chown -R root .
      - run: .ci/run --only citus
