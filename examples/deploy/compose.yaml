# PostgreSQL, the migration, maintenance with metrics, the web UI and your worker. See docs/operate/deploy.md.
name: pgqueue

x-database: &database
  DATABASE_URL: postgres://postgres@postgres/app
  PGPASSWORD: ${POSTGRES_PASSWORD:?set POSTGRES_PASSWORD}

x-pgqueue: &pgqueue
  image: ${PGQUEUE_IMAGE:-pgqueue}
  pull_policy: never # it is built locally
  environment: *database
  read_only: true
  cap_drop: [ALL]

x-after-migration: &after-migration
  restart: unless-stopped
  depends_on:
    migrate:
      condition: service_completed_successfully

services:
  postgres:
    image: ${POSTGRES_IMAGE:-postgres:17}
    restart: unless-stopped
    environment:
      POSTGRES_DB: app
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?set POSTGRES_PASSWORD}
    volumes:
      - data:/var/lib/postgresql/data
    healthcheck:
      # Over TCP, because the image first starts a temporary server that only has a socket.
      test: [CMD, pg_isready, --host, 127.0.0.1, --username, postgres]
      interval: 2s
      retries: 60

  migrate:
    <<: *pgqueue
    command: [migrate]
    depends_on:
      postgres:
        condition: service_healthy

  maintain:
    <<: [*pgqueue, *after-migration]
    command: [maintain, --address, ":7433"]
    healthcheck:
      test: [CMD, /pgqueue, health, --address, "127.0.0.1:7433"]
      interval: 10s
    ports:
      - 127.0.0.1:7433:7433

  ui:
    <<: [*pgqueue, *after-migration]
    command: [ui, --address, ":7432"]
    healthcheck:
      test: [CMD, /pgqueue, health, --address, "127.0.0.1:7432"]
      interval: 10s
    environment:
      <<: *database
      PGQUEUE_UI_TOKEN: ${PGQUEUE_UI_TOKEN:-} # if it is empty, the log shows a generated token
    ports:
      - 127.0.0.1:7432:7432

  # Your application. Start it with --profile worker.
  worker:
    <<: *after-migration
    profiles: [worker]
    image: ${WORKER_IMAGE:-shop-worker}
    pull_policy: never
    environment: *database
    init: true
    # At least the worker's drain timeout plus 10 s. Docker's default is 10 s.
    stop_grace_period: 30s

volumes:
  data:
