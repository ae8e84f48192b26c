package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
)

const (
	besideRiverTitle    = "unique tasks of 100 to 400 ms, beside River"
	besideRiverTaskTime = 250 * time.Millisecond // the mean
	besideRiverWarm     = 8 * time.Second
	// River's default of 100 ms between fetches leaves slots unused, so the rows are compared with one that reaches about the same rate.
	riverBaselineName     = riverName + ", 20 ms"
	riverBaselineCooldown = 20 * time.Millisecond
)

// besideRiver returns a fleet of the given size for each system.
func besideRiver(workers, slotsEach int) []busyFleet {
	fleet := func(system string, options *riverOptions) busyFleet {
		return busyFleet{
			name:    fmt.Sprintf("%d of %d slots: %s", workers, slotsEach, system),
			workers: workers, slots: workers * slotsEach, language: goWorkers, tasks: featureCase{fields: "'active_key', i::text"},
			taskTime: besideRiverTaskTime, warm: besideRiverWarm, river: options,
		}
	}
	return []busyFleet{
		fleet(pgqueueName, nil), fleet(riverBaselineName, &riverOptions{cooldown: riverBaselineCooldown}), fleet(riverName, &riverOptions{}),
	}
}

type riverTimedArgs timedPayload

func (riverTimedArgs) Kind() string { return taskName }

// loadTimedJobs inserts that many unique jobs, with the payloads that featureCase.load gives pgqueue's tasks.
func loadTimedJobs(ctx context.Context, pool *pgxpool.Pool, mean time.Duration, jobs int) error {
	client, err := river.NewClient(riverpgxv5.New(pool), &river.Config{Logger: quietLogger()})
	if err != nil {
		return err
	}
	return batches(jobs, func(from, to int) error {
		var params []river.InsertManyParams
		for _, p := range timedPayloads(mean, from, to-from) {
			params = append(params, river.InsertManyParams{Args: riverTimedArgs(p), InsertOpts: &river.InsertOpts{UniqueOpts: riverUnique}})
		}
		_, err := client.InsertMany(ctx, params)
		return err
	})
}

// workTimedJobs runs one River client with its own pool until ctx ends.
func workTimedJobs(ctx context.Context, url string, options riverOptions, slots int, started func(wait time.Duration)) error {
	pool, err := pgxpool.New(ctx, url)
	if err != nil {
		return err
	}
	defer pool.Close()
	return runRiver(ctx, pool, options, workConfig{concurrency: slots}, func(ctx context.Context, job *river.Job[riverTimedArgs]) error {
		started(time.Since(job.CreatedAt))
		return pause(ctx, timedPayload(job.Args).duration())
	})
}

// besideRiverTable writes the table as results.md has it.
func (g group) besideRiverTable(b *strings.Builder) {
	fmt.Fprintf(b, "\n%s\n\n", g.Name)
	b.WriteString("| Workers | System | Share reached | Server CPU per task, ms | Relative CPU |\n")
	b.WriteString("| --- | --- | ---: | ---: | ---: |\n")
	for _, v := range g.Variants {
		size, system, _ := strings.Cut(v.Name, ": ")
		relative := "1"
		if system != riverBaselineName {
			relative = withRange(ratios(v.Samples, g.samples(size+": "+riverBaselineName), server), 2)
		}
		fmt.Fprintf(b, "| %s | %s | %s | %s | %s |\n", size, system, withRange(pick(v.Samples, extra("share")), 2),
			withRange(pick(v.Samples, func(s sample) float64 { return server(s) / 1000 }), 2), relative)
	}
}
