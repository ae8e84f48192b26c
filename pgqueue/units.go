package pgqueue

// This file finds durations that were written without a unit. Such a setting is rejected. A delay only gets a warning, because a correct
// program can compute one that is as short.

import (
	"cmp"
	"context"
	"time"
)

const noUnit = "is below 1 ms, and a number without a unit counts nanoseconds: give it one, such as time.Second"

// lacksUnit reports whether d was probably written as a plain number of seconds or milliseconds.
func lacksUnit(d time.Duration) bool { return d > 0 && d < time.Millisecond }

// checkUnit returns an error if the duration of a setting lacks a unit.
func checkUnit(setting string, d time.Duration) error {
	if lacksUnit(d) {
		return invalidArgument("%s (%s) %s", setting, d, noUnit)
	}
	return nil
}

func checkRetentionUnits(retention, failedRetention *time.Duration) error {
	return cmp.Or(checkUnit("Retention", value(retention)), checkUnit("FailedRetention", value(failedRetention)))
}

// delayLacksUnit reports whether to warn of a delay, which happens once for each setting and task type. Jitter can make a delay that short,
// so it counts only if it is the first, or repeats the last short one.
func (c *Client) delayLacksUnit(taskName, setting string, d time.Duration) bool {
	if d <= 0 {
		return false
	}
	first := c.firstWarning(taskName, "first delay", setting)
	if !lacksUnit(d) {
		return false
	}
	last, _ := c.warned.Swap([3]string{taskName, "last short delay", setting}, d)
	return (first || last == d) && c.firstWarning(taskName, "unit", setting)
}

// warnOfDelayUnit warns of a delay that lacks a unit. taskName is empty if the call concerns no single type.
func (c *Client) warnOfDelayUnit(ctx context.Context, taskName, setting string, d time.Duration) {
	if c.delayLacksUnit(taskName, setting, d) {
		c.log.WarnContext(ctx, "a delay "+noUnit, "name", taskName, "setting", setting, "duration", d)
	}
}

// warnOfUnit is [Client.warnOfDelayUnit] for a handler's delays.
func (r *run) warnOfUnit(setting string, d time.Duration) {
	if w := r.worker; w != nil && w.client.delayLacksUnit(r.Name, setting, d) { // package pgqueuetest runs handlers without a worker
		w.log.Warn("a delay "+noUnit, "name", r.Name, "setting", setting, "duration", d)
	}
}
