name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  # Pushes to a branch and pull requests run the gate, as one job. Nightly and manual runs and tags run the release tier, with a job for
  # each stage. Its stages that need an official image are defined below.
  stages:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      arguments: ${{ steps.list.outputs.arguments }}
      release: ${{ steps.list.outputs.release }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        shell: bash
        env:
          RELEASE: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' || github.ref_type == 'tag' }}
        run: |
          arguments='[""]'
          if [ "$RELEASE" = true ]; then
            arguments=$(.ci/run --release --list | grep -vxE 'install|images|citus' | jq -Rnc '["--release --only install," + inputs]')
          fi
          printf '%s\n' "release=$RELEASE" "arguments=$arguments" >>"$GITHUB_OUTPUT"

  stage:
    name: ${{ matrix.arguments || 'gate' }}
    needs: stages
    strategy:
      fail-fast: false
      matrix:
        arguments: ${{ fromJSON(needs.stages.outputs.arguments) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    # .ci/run needs root on Debian 12. It uses mount namespaces and runs its servers from /dev/shm.
    container:
      image: golang:1.27-bookworm
      options: --privileged --init --tmpfs /dev/shm:exec,size=6g
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # several stages build earlier releases
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version-file: package.json
          package-manager-cache: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: chown -R root . # git rejects a repository that another user owns
      - run: .ci/run ${{ matrix.arguments }}

  # Not in a job container: the runner's daemon publishes ports on the runner, where that container could not reach them.
  images:
    needs: stages
    if: needs.stages.outputs.release == 'true'
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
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
    needs: stages
    if: needs.stages.outputs.release == 'true'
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
          go-version: "1.27"
          check-latest: true
      - run: chown -R root .
      - run: .ci/run --release --only citus
