package main

import (
	"context"
	"fmt"
)

// history describes a database that is preloaded with many rows, such as finished tasks or a backlog. See env.fill.
type history struct {
	system system
	label  string
	rows   int
	fill   func(ctx context.Context, i *instance, rows int) error
}

func (e *env) fill(ctx context.Context, h history) error {
	i, err := e.instance(ctx, h.system, h.label)
	if err != nil || i.filled {
		return err
	}
	if err := h.fill(ctx, i, h.rows); err != nil {
		return fmt.Errorf("make %d rows of history: %w", h.rows, err)
	}
	i.filled = true
	return i.vacuum(ctx)
}
