package demo

import (
	"encoding/json"
	"fmt"
	"sort"
)

// delivery is one enqueue, assigned to a producer.
type delivery struct {
	event
	producer int
}

// plan lists all the enqueues that the demo will make, in order.
type plan struct {
	deliveries   []delivery
	redeliveries int // how many of the deliveries the demo added as duplicates of earlier ones
	changed      int // how many of the redeliveries have a changed payload
}

// changedPercent is the percentage of redeliveries that have a changed payload.
const changedPercent = 10

// makePlan plans a delivery for each event, and a second one for roughly the given percentage of the events that have a window key. It
// distributes the deliveries among the producers. Successive deliveries with the same window key go to different producers, so they race if
// they are close together in time.
func makePlan(in input, percent, producers int) (plan, error) {
	type placed struct {
		event
		at, order int
	}
	var p plan
	all := make([]placed, 0, len(in.events)+len(in.events)*percent/100)
	for i, e := range in.events {
		all = append(all, placed{e, i, len(all)})
		if !shouldRedeliver(e, percent) {
			continue
		}
		id := []byte(e.windowKey)
		again := e
		// gap is how many events come between the original and its redelivery. It is 0 in half of the cases, which simulates a sender that
		// retries immediately after a timeout. It is 1 to 20 in a quarter of the cases, and 50 to 1,049 in the rest.
		gap := []int{0, 0, 1 + int(hashRandom("gap", id)%20), 50 + int(hashRandom("gap", id)%1000)}[hashRandom("when", id)%4]
		if hashRandom("changed", id)%100 < changedPercent {
			body, err := change(e.payload)
			if err != nil {
				return plan{}, err
			}
			again.payload = body
			gap = max(gap, 20)
			p.changed++
		}
		all = append(all, placed{again, i + gap, len(all)})
		p.redeliveries++
	}
	sort.SliceStable(all, func(i, j int) bool {
		if all[i].at != all[j].at {
			return all[i].at < all[j].at
		}
		return all[i].order < all[j].order
	})
	seen := make(map[string]int)
	for i, a := range all {
		producer := i % producers
		if a.windowKey != "" {
			producer = int((hashRandom("producer", []byte(a.windowKey)) + uint64(seen[a.windowKey])) % uint64(producers))
			seen[a.windowKey]++
		}
		p.deliveries = append(p.deliveries, delivery{a.event, producer})
	}
	return p, nil
}

func shouldRedeliver(e event, percent int) bool {
	return e.windowKey != "" && hashRandom("redeliver", []byte(e.windowKey))%100 < uint64(percent)
}

// change adds a field to a JSON payload. Enqueueing the result with the original's window key then causes a conflict error.
func change(payload []byte) ([]byte, error) {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(payload, &members); err != nil {
		return nil, fmt.Errorf("change a body: %w", err)
	}
	members["changed_by_demo"] = json.RawMessage("true")
	return json.Marshal(members)
}
