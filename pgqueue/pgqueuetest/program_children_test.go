package pgqueuetest_test

import (
	"context"
	"fmt"
	"time"

	"github.com/pgqueue/pgqueue/pgqueue"
	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

// generatedChild is the type of the child tasks that generated handlers spawn. A child with a positive argument succeeds and returns the
// argument as its result. A child with a negative argument fails, and one with the argument 0 never runs.
var generatedChild = pgqueue.Define("generated child", pgqueue.TaskOptions[int]{MaxAttempts: 1})

func runChild(_ context.Context, task *pgqueue.Task[int]) error {
	if task.Args < 0 {
		return errDeclined
	}
	return task.SetResult(task.Args)
}

// finishInMemory ends the children that the named step spawned, and returns true. args has each child's argument, which decides its outcome
// as described at generatedChild. If finishInMemory was already called for that step, it does nothing and returns false.
func (w *world) finishInMemory(task *pgqueuetest.Task[int], step string, args []int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.healed["children "+step] {
		return false
	}
	w.healed["children "+step] = true
	for i, child := range task.Children(step) {
		if args[i] < 0 {
			child.Fail(errDeclined.Error())
		} else if args[i] > 0 {
			child.Complete(args[i])
		}
	}
	return true
}

// spawning returns a statement that spawns a child for each of args and waits for the children. The parameter until selects the kind of
// wait (see awaitChildren). The statement then runs a step whose name includes the kind of error that the wait returned.
// Each child's ID is recorded in world.effects. Children that are wrongly spawned twice get new IDs, and so show up there as extra entries.
func spawning(until string, args ...int) statement {
	return statement{text: fmt.Sprint(until, " of ", args), run: func(x *execution, name string) (string, error) {
		requests := generatedChild.Requests(args)
		for i := range requests {
			if args[i] == 0 {
				requests[i].Queue = "unserved"
			}
		}
		children, err := pgqueue.SpawnChildren[int](x.ctx, x.task, name, requests...)
		if err != nil {
			return "", err
		}
		x.mu.Lock()
		for i, id := range children.IDs {
			x.effects[id.String()] = fmt.Sprint(name, " child ", i)
		}
		x.mu.Unlock()
		if err := x.pass("after " + name); err != nil {
			return "", err
		}
		if !x.slow {
			x.finish(name, args)
		}
		seen, err := awaitChildren(x, children, until)
		if pgqueue.IsSnooze(err) {
			x.finish(name, args)
			return "", err
		}
		_, failure := call(x, name+" "+kindOf(err), 0, nil, "")
		return seen, failure
	}}
}

func awaitChildren(x *execution, children *pgqueue.Children[int], until string) (string, error) {
	await := children.AwaitFirstSuccess
	switch until {
	case "first":
		await = children.AwaitFirst
	case "all", "timeout":
		all, err := children.AwaitAll(x.ctx, map[string]time.Duration{"all": time.Hour}[until])
		var seen []string
		for _, child := range all {
			seen = append(seen, describe(child))
		}
		return fmt.Sprint(seen), err
	}
	child, err := await(x.ctx, time.Hour)
	return describe(child), err
}

// families lists statements that spawn children and wait for them. The arguments are chosen so that no statement's result depends on the
// order in which a worker runs the children.
var families = []statement{
	spawning("all", 1, 2), spawning("all", 1, -1), spawning("all"), spawning("timeout", 0), spawning("first", 0, 2), spawning("first", -1, 0),
	spawning("first success", -1, 2, 0), spawning("first success", -1, -2),
}
