// Package pgqueueprom serves a database's queue metrics to Prometheus:
//
//	http.Handle("GET /metrics", pgqueueprom.Handler(pool, pgqueueprom.Config{}))
//
// To add them to an existing registry instead, register [NewCollector].
//
// Every scrape reads the database, and nothing is cached. If a read fails, its metrics are left out and pgqueue_up is 0. The metrics cover
// all namespaces, so the pool's role needs read access to all of them. To grant it, call the SQL function pgqueue.grant_reader without a
// namespace. docs/operate/monitoring.md in the repository lists the metrics.
package pgqueueprom

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"golang.org/x/sync/singleflight"

	"github.com/pgqueue/pgqueue/internal/conn"
)

// DefaultTimeout is the default of Config.Timeout. It is shorter than Prometheus' default scrape timeout of 10 s.
const DefaultTimeout = 8 * time.Second

// Config configures a collector. The zero value suits most applications.
type Config struct {
	// Timeout limits the reads of one scrape. Keep it below Prometheus' scrape timeout. Defaults to DefaultTimeout.
	Timeout time.Duration
	// Logger receives the errors of failed reads. Defaults to slog.Default().
	Logger *slog.Logger
}

// Handler returns a handler that serves the metrics of [NewCollector], and no others. It does not authenticate requests.
func Handler(pool *pgxpool.Pool, config Config) http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(NewCollector(pool, config))
	return promhttp.HandlerFor(registry, promhttp.HandlerOpts{})
}

// NewCollector returns a collector that reads the metrics on one connection of the pool at a time. Concurrent scrapes share a read. The
// database need not be available yet. NewCollector panics if config.Timeout is set and below 1 ms.
func NewCollector(pool *pgxpool.Pool, config Config) prometheus.Collector {
	c := &collector{pool: pool, timeout: cmp.Or(config.Timeout, DefaultTimeout), log: cmp.Or(config.Logger, slog.Default())}
	if c.timeout < time.Millisecond {
		panic("pgqueueprom: Config.Timeout is below 1 ms, so every scrape would fail: give it a unit, such as time.Second")
	}
	return c
}

type collector struct {
	pool    *pgxpool.Pool
	timeout time.Duration
	log     *slog.Logger
	reading singleflight.Group
}

var up = prometheus.NewDesc("pgqueue_up", "1 if this scrape read all metrics from the database, otherwise 0", nil, nil)

func (c *collector) Describe(out chan<- *prometheus.Desc) {
	out <- up
	for _, s := range sources {
		for _, desc := range s.descs {
			out <- desc
		}
	}
}

func (c *collector) Collect(out chan<- prometheus.Metric) {
	result, err, _ := c.reading.Do("", func() (any, error) { return c.read() })
	for _, metric := range result.([]prometheus.Metric) {
		out <- metric
	}
	if err != nil {
		c.log.Warn("cannot read all metrics", "error", err)
		out <- prometheus.MustNewConstMetric(up, prometheus.GaugeValue, 0)
		return
	}
	out <- prometheus.MustNewConstMetric(up, prometheus.GaugeValue, 1)
}

// read returns the metrics of all sources that succeeded, and the errors of those that failed.
func (c *collector) read() ([]prometheus.Metric, error) {
	ctx, cancel := context.WithTimeout(context.Background(), c.timeout)
	defer cancel()
	db, err := conn.Open(ctx, c.pool)
	if err != nil {
		return nil, err
	}
	var all []prometheus.Metric
	rows, err := readScrape(ctx, db)
	errs := []error{err}
	for _, s := range sources {
		metrics, err := s.metrics(rows)
		all, errs = append(all, metrics...), append(errs, err)
	}
	return all, errors.Join(errs...)
}
