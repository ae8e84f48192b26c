name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  ci:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    # .ci/run needs root on Debian 12. It starts a Docker daemon, uses mount namespaces and runs its servers from /dev/shm.
    container:
      image: golang:1.26-bookworm
      options: --privileged --init --tmpfs /dev/shm:exec,size=6g
      volumes:
        - /var/lib/docker
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the compat and upgrade stages build earlier releases
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: chown -R root . # git rejects a repository that another user owns
      - run: .ci/run
