package parse

import (
	"fmt"
	"slices"
	"strings"
)

var statusAliases = map[string][]string{
	"READY":      {"QUEUED", "ENQUEUED", "AVAILABLE"},
	"RUNNING":    {"EXECUTING", "PROCESSING", "STARTED", "IN_PROGRESS"},
	"SUCCESSFUL": {"SUCCESS", "SUCCEEDED", "COMPLETE", "COMPLETED", "OK"},
	"FAILED":     {"FAIL", "FAILURE", "ERROR", "ERRORED"},
	"DISCARDED":  {"CANCELED", "CANCELLED"},
	"RETRYING":   {"RETRY", "RETRYABLE", "BACKOFF"},
	"SCHEDULED":  {"DELAYED"},
	"HALTING":    {"HALTED"},
}

// ambiguousStatuses maps each word that could mean several statuses to a description of those meanings, for the error message. Status
// rejects these words, because a wrong guess could make a command retry or discard the wrong tasks.
var ambiguousStatuses = map[string]string{
	"PENDING":  "READY or READY,RUNNING",
	"ACTIVE":   "RUNNING or READY,RUNNING",
	"WAITING":  "READY or only the tasks that cannot start yet",
	"DONE":     "SUCCESSFUL or any final state",
	"FINISHED": "SUCCESSFUL or any final state",
	"DEAD":     "FAILED or LOST",
}

// Status returns the member of known that text names, in any letter case or by an alias such as "succeeded".
// Besides the task statuses, known may hold derived states such as RETRYING.
func Status[T ~string](text string, known []T) (T, error) {
	word := strings.NewReplacer(" ", "_", "-", "_").Replace(strings.ToUpper(squeeze(text)))
	names := make([]string, len(known))
	for i, status := range known {
		names[i] = strings.ToUpper(string(status))
	}
	i := slices.Index(names, word)
	if i < 0 {
		i = slices.IndexFunc(names, func(name string) bool { return slices.Contains(statusAliases[name], word) })
	}
	if i >= 0 {
		return known[i], nil
	}
	err := fmt.Errorf("unknown state %.100q, expected one of %s", text, strings.Join(names, ", "))
	if meanings, ok := ambiguousStatuses[word]; ok {
		err = fmt.Errorf("%w: it could mean %s", err, meanings)
	}
	return "", err
}

// Statuses parses a comma-separated list with [Status]. An empty list or item is an error.
func Statuses[T ~string](text string, known []T) ([]T, error) {
	var list []T
	for item := range strings.SplitSeq(text, ",") {
		status, err := Status(item, known)
		if err != nil {
			return nil, err
		}
		list = append(list, status)
	}
	return list, nil
}
