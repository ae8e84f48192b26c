# A short list on purpose: each linter here finds mistakes, or keeps a rule of this
# project that nothing else keeps. Style alone is left to gofmt and to readers.
version: "2"

linters:
  default: none
  enable:
    - depguard # who may import what: the library stays thin, see below
    - errcheck # a dropped error here is a lost task there
    - errorlint # errors are wrapped, so == and type assertions miss them
    - gocritic # small mistakes: wrong argument order, needless else, shadowed built-ins
    - govet # what "go vet" knows, and a little more
    - ineffassign # an assignment nobody reads is often a forgotten check
    - misspell # comments and messages are read by people
    - nolintlint # an exception names its linter and its reason, and goes when it is idle
    - revive # only its rules on doc comments: the package is documented as a whole
    - staticcheck # the broadest set of real bugs
    - unconvert # a needless conversion hides the ones that matter
    - unparam # a parameter that is always the same is a design not finished
    - unused # dead code misleads
    - usetesting # t.Context and t.Setenv clean up after themselves
    # Left out on purpose:
    #   bodyclose, rowserrcheck, sqlclosecheck: know database/sql and net/http, here it is pgx
    #   forbidigo: SQL in Go is found by tools/nosql, which reads literals and not identifiers
    #   wrapcheck, exhaustruct, varnamelen, lll, funlen, mnd: taste, not mistakes
    #   gosec: its findings here are all in tests and in the development server

  settings:
    depguard:
      rules:
        # tern brings templates and a dozen modules. Only who migrates pays for it.
        tern:
          list-mode: lax
          files:
            - "!${base-path}/sql/*.go"
          deny:
            - pkg: github.com/jackc/tern
              desc: only package sql migrates
        # Docker's client must not end up in a program.
        containers:
          list-mode: lax
          files:
            - "!$test"
            - "!${base-path}/integration/**.go"
          deny:
            - pkg: github.com/testcontainers
              desc: only tests and integration/ start containers
        # What users link: pgx, uuid, and nothing else.
        library:
          list-mode: strict
          files:
            - "!$test"
            - "${base-path}/pgqueue/**.go"
            - "${base-path}/gen/**.go"
            - "!${base-path}/gen/generate/**.go"
            - "!${base-path}/pgqueue/pgqueueotel/**.go"
            - "!${base-path}/pgqueue/pgqueueprom/**.go"
            - "!${base-path}/pgqueue/pgqueuetest/**.go"
          allow:
            - $gostd
            - github.com/jackc/pgx/v5
            - github.com/google/uuid
            - github.com/pgqueue/pgqueue/pgqueue
            - github.com/pgqueue/pgqueue/gen
            - github.com/pgqueue/pgqueue/internal
        # Who wants OpenTelemetry links it, and nobody else.
        telemetry:
          list-mode: lax
          files:
            - "!$test"
            - "!${base-path}/pgqueue/pgqueueotel/**.go"
          deny:
            - pkg: go.opentelemetry.io/otel
              desc: only package pgqueueotel reports to OpenTelemetry
        prometheus:
          list-mode: lax
          files:
            - "!$test"
            - "!**/integration/chaos/**.go" # its proxy library needs a registry
            - "!${base-path}/pgqueue/pgqueueprom/**.go"
          deny:
            - pkg: github.com/prometheus
              desc: only package pgqueueprom uses the Prometheus client
        # These also migrate a database of their own: the generator is a program, and pgqueuetest ends up in tests alone.
        migrating:
          list-mode: strict
          files:
            - "!$test"
            - "${base-path}/gen/generate/**.go"
            - "${base-path}/pgqueue/pgqueuetest/**.go"
          allow:
            - $gostd
            - github.com/jackc/pgx/v5
            - github.com/google/uuid
            - github.com/pgqueue/pgqueue
    errcheck:
      exclude-functions:
        # Printing to a terminal or a pipe: there is nobody left to tell.
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    gocritic:
      disabled-checks:
        # A chain of ifs reads better than a switch as often as not.
        - ifElseChain
        # log.Fatal after a defer: only in main functions, where it is meant.
        - exitAfterDefer
    govet:
      enable:
        - nilness
        - unusedwrite
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      rules:
        - name: exported
        - name: package-comments
    usetesting:
      # t.TempDir is closed to the unprivileged user that servers run as.
      os-mkdir-temp: false

  exclusions:
    paths:
      - node_modules # an npm package of the Node example ships Go files
    # The generated client is linted too: it is ours, and it must import no more
    # than the library does.
    generated: disable
    # One hidden exclusion list would undo the deliberate one above.
    presets: []
    rules:
      # This check does not know that testing.TB's Fatal never returns. govet's nilness finds the real mistakes.
      - path: (_test\.go$|^integration/|^pgqueue/pgqueuetest/)
        linters:
          - staticcheck
        text: SA5011
      # Tests throw errors of clean-up away.
      - path: (_test\.go$|^integration/internal/fixture/)
        linters:
          - errcheck
        text: Error return value of .*\.(Close|Rollback|Release)` is not checked
      # These fail the test themselves, and return the error for those who look closer.
      - path: ^integration/
        linters:
          - errcheck
        source: Want(Error|Race)\(
      # Helpers of tests take what reads well at the call.
      - path: (_test\.go$|^integration/)
        linters:
          - unparam

formatters:
  enable:
    - gofmt
    - goimports # unlike gofmt it also groups imports, and drops idle ones
  exclusions:
    generated: strict

issues:
  # All of them: a truncated list makes a fix take two rounds.
  max-issues-per-linter: 0
  max-same-issues: 0
