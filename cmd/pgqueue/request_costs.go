package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/pgqueue/pgqueue/internal/parse"
)

// costsFromFlags converts the values of --resource-cost to the field resource_costs.
func costsFromFlags(values []string) (json.RawMessage, error) {
	costs := map[string]int{}
	for _, value := range values {
		i := strings.LastIndex(value, "=") // the key may contain one too
		if i < 1 || !utf8.ValidString(value) {
			return nil, usagef("--resource-cost is %q, it must be a key and a cost, as in llm=400", value)
		}
		key := value[:i]
		cost, err := parse.Int(value[i+1:])
		if err != nil {
			return nil, usagef("--resource-cost of %q: %v", key, err)
		}
		if _, repeated := costs[key]; repeated {
			return nil, usagef("--resource-cost is given twice for %q", key)
		}
		costs[key] = cost
	}
	return json.Marshal(costs)
}

func readCosts(value json.RawMessage) (map[string]int, error) {
	var members map[string]json.RawMessage
	if json.Unmarshal(value, &members) != nil {
		return nil, errors.New(`it must be an object such as {"llm":400}`)
	}
	costs := make(map[string]int, len(members))
	for _, key := range slices.Sorted(maps.Keys(members)) {
		cost, err := readInt(members[key])
		if err != nil {
			return nil, fmt.Errorf("%.100q: %w", key, err)
		}
		costs[key] = cost
	}
	return costs, nil
}
