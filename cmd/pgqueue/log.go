package main

import (
	"context"
	"log/slog"
)

// withoutGrantAdvice drops the client's advice on a missing privilege. The CLI explains that error itself, and a reader's dry run expects it.
type withoutGrantAdvice struct{ slog.Handler }

func (h withoutGrantAdvice) Handle(ctx context.Context, record slog.Record) error {
	for attr := range record.Attrs {
		if attr.Key == "grant" {
			return nil
		}
	}
	return h.Handler.Handle(ctx, record)
}
