package main

import (
	"bufio"
	"context"
	"fmt"
	"strings"
)

// confirm prompts the user, and returns an error unless the reply is yes.
func (a *app) confirm(ctx context.Context, question string) error {
	if a.json || !isTerminal(a.in) || !isTerminal(a.errOut) {
		return usagef("nothing was done: cannot prompt without a terminal, add --yes to confirm")
	}
	fmt.Fprint(a.errOut, question+" [y/N] ")
	reply := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(a.in).ReadString('\n') // EOF without a reply counts as no
		reply <- line
	}()
	select {
	case <-ctx.Done():
		fmt.Fprintln(a.errOut)
		return ctx.Err()
	case result := <-reply:
		switch strings.ToLower(strings.TrimSpace(result)) {
		case "y", "yes":
			return nil
		}
	}
	a.note("nothing was done")
	return errSilent
}
