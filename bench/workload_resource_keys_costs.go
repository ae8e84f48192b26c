package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"
)

const (
	weightedKey = "one resource key with a rate of 5,000,000 a second, random costs and 8 workers: starts"

	tokenRate    = 5_000_000
	maxTokens    = tokenRate / 10
	tokenWorkers = 8
)

// startWithCosts runs a backlog with random costs under a rate. From the start times that the server recorded, it reports the highest cost
// within any second, and the fraction of the rate that the backlog used from its first start on.
func (e *env) startWithCosts(ctx context.Context) (s sample, err error) {
	i, pool, q, err := e.prepareOneKey(ctx, fmt.Sprintf("rate => %d, per => '1 second'", tokenRate), 0)
	if err != nil {
		return s, err
	}
	defer pool.Close()
	seconds := max(int(e.rateLimitLength.Seconds()), 1)
	tasks := (seconds + 1) * 5 * tokenRate / maxTokens / 2 // a quarter more than the rate allows
	random := rand.New(rand.NewPCG(12, 8))
	q.(*pgqueueQueue).resourceCost = func() int { return 1 + random.IntN(maxTokens) }
	if err := loadOneKey(ctx, q, tasks); err != nil {
		return s, err
	}
	start, err := e.read(ctx)
	if err != nil {
		return s, err
	}
	if err := i.workUntil(ctx, tokenWorkers, tasks, cellTimeout, func() {}); err != nil {
		return s, err
	}
	if s, err = e.since(ctx, start, tasks, time.Since(start.at)); err != nil {
		return s, err
	}
	var peak, total float64
	err = pool.QueryRow(ctx, `select max(w.used), sum(w.cost) filter (where w.elapsed < $2::integer * interval '1 second')
		from (
			select t.cost, t.started_at - min(t.started_at) over () as elapsed,
				sum(t.cost) over (order by t.started_at range interval '0.999999 seconds' preceding) as used
			from (select started_at, (policy -> 'resource_costs' -> $1::text)::integer as cost from pgqueue.task) t
		) w`, oneKey, seconds).Scan(&peak, &total)
	if err != nil {
		return s, err
	}
	s.Extra = map[string]float64{"most_in_a_second": peak, "used": total / float64(seconds*tokenRate)}
	return s, i.cleanUpOneKey(ctx, q, counts{0, tasks})
}
