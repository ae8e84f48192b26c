package bulk

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"github.com/pgqueue/pgqueue/pgqueue"
)

const unmatchedReason = "it no longer matches the search"

// unmatched returns the tasks because of which the database has refused a call, if they have ceased to match Options.Filter.
func unmatched(err error) []pgqueue.TaskID {
	var detail struct{ Unmatched []pgqueue.TaskID }
	if rejection, ok := errors.AsType[*pgqueue.Error](err); !ok || json.Unmarshal([]byte(rejection.Detail), &detail) != nil {
		return nil
	}
	return detail.Unmatched
}

// doMatching calls do, and repeats it without the tasks that have ceased to match Options.Filter. It reports those as skipped.
func doMatching(
	ctx context.Context, ids []pgqueue.TaskID, do func(context.Context, []pgqueue.TaskID) ([]Result, error),
) (skipped []Result, _ error) {
	for len(ids) > 0 {
		results, err := do(ctx, ids)
		refused := oldestFirst(unmatched(err))
		rest := slices.DeleteFunc(slices.Clone(ids), func(id pgqueue.TaskID) bool {
			_, found := slices.BinarySearchFunc(refused, id, compareIDs)
			if found {
				skipped = append(skipped, Result{ID: id, Outcome: Skipped, Reason: unmatchedReason})
			}
			return found
		})
		if len(rest) == len(ids) {
			return append(skipped, results...), err
		}
		ids = rest
	}
	return skipped, nil
}
