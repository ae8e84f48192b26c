package main

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

const (
	sharedLimit    = 40 // the capacity of the key that all tasks share, or its starts a second
	tenantCount    = 20
	tenantCapacity = 3
	sharedKey      = "'resource_keys', array['api']"
)

// featureCase is a backlog whose tasks use some features.
type featureCase struct {
	name   string
	limit  featureLimit
	fields string // the arguments of jsonb_build_object for item i of n
}

// featureLimit is a set of limits on resource keys, and what they allow the whole fleet.
type featureLimit struct {
	setup   []string // calls of SQL functions
	running int      // tasks at a time; 0 for as many as there are slots
	rate    int      // tasks a second; 0 for no limit
}

var (
	perTenant  = featureLimit{setup: scope("'t:*', capacity => %d", tenantCapacity), running: tenantCount * tenantCapacity}
	sharedRate = featureLimit{setup: scope("'api', rate => %d, per => '1 second'", sharedLimit), rate: sharedLimit}

	noFeature      = featureCase{name: "no feature"}
	latestFollower = featureCase{name: "a LATEST follower", fields: "'task_name', 'follow', 'active_key', (i % 1000)::text"}
	rateReached    = featureCase{"a rate limit", sharedRate, sharedKey}
	tenantLimits   = featureCase{"tenant limits", perTenant, fmt.Sprintf("'resource_keys', array['t:' || i %% %d]", tenantCount)}
)

func scope(arguments string, limit int) []string {
	return []string{"declare_scope(" + fmt.Sprintf(arguments, limit) + ")"}
}

func featureCases() []featureCase {
	bulk := fmt.Sprintf("'t:' || %d * i / n", tenantCount)
	capacity := featureLimit{setup: scope("'api', capacity => %d", sharedLimit), running: sharedLimit}
	costs := featureLimit{setup: scope("'api', rate => %d, per => '1 second'", 50*sharedLimit), rate: sharedLimit} // the mean cost is 50
	both := featureLimit{slices.Concat(sharedRate.setup, perTenant.setup), perTenant.running, sharedRate.rate}
	closed := featureLimit{setup: []string{"close_scope('api', delay => '1 day')"}}
	return []featureCase{
		noFeature,
		{name: "unique, with expiry", fields: "'unique', true, 'expires_after', '1 hour'"},
		latestFollower,
		{name: "fairness", fields: "'fairness_key', 't' || i % 20"},
		{name: "sequences", fields: "'sequence_key', 's' || i % 1000"},
		{name: "groups", fields: "'after', case when i % 10 = 9 then array(select generate_series(i % 1000 - 8, i % 1000)) end"},
		{name: "children", fields: "'task_name', 'parent', 'priority', -1"},
		{name: "exclusive keys", fields: "'resource_keys', array['a' || i % 1000]"},
		{"capacity not reached", featureLimit{setup: scope("'api', capacity => %d", 1000)}, sharedKey},
		{"capacity reached", capacity, sharedKey},
		{"capacity, priorities", capacity, sharedKey + ", 'priority', i % 5"},
		{"capacity, sequences", capacity, sharedKey + ", 'sequence_key', 's' || i % 1000"},
		{"capacity, batches", capacity, sharedKey + ", 'task_name', 'batch'"},
		rateReached,
		{"rate, costs", costs, sharedKey + ", 'resource_costs', jsonb_build_object('api', 10 + 20 * (i % 5))"},
		{"rate, exclusive keys", sharedRate, "'resource_keys', array['api', 'a' || i % 1000]"},
		{"rate, tenant limits", both, "'resource_keys', array['api', " + bulk + "]"},
		tenantLimits,
		{"tenant limits, in bulk", perTenant, "'resource_keys', array[" + bulk + "]"},
		{"tenant limits, fairness", perTenant, "'resource_keys', array[" + bulk + "], 'fairness_key', " + bulk},
		{"beside a closed key", closed, "'resource_keys', case when i % 4 = 0 then array['api'] end"},
	}
}

// idealRate returns the tasks a second that the slots and limits allow, if the tasks take that long on average.
func (l featureLimit) idealRate(slots int, mean time.Duration) float64 {
	ideal := float64(cmp.Or(l.running, slots)) / mean.Seconds()
	if l.rate > 0 {
		return min(ideal, float64(l.rate))
	}
	return ideal
}

// fleetFeaturesWorkload is like busyFleetWorkload, with one size of fleet and every feature.
func fleetFeaturesWorkload() workload {
	return workload{"fleet-features", func(e *env) []group {
		if !e.fleets {
			return nil
		}
		var fleets []busyFleet
		for _, c := range featureCases() {
			fleets = append(fleets, featureFleet(16, goWorkers, c))
		}
		return []group{e.backlogGroup(featuresTitle, fleets)}
	}}
}
