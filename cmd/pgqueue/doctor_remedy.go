package main

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/pgqueue/pgqueue/internal/jsonb"
	"github.com/pgqueue/pgqueue/internal/ops/remedy"
	"github.com/pgqueue/pgqueue/internal/parse"
	"github.com/pgqueue/pgqueue/pgqueue"
)

// cliRemedy returns a finding's remedy with the statements of its actions replaced by CLI commands, where an equivalent exists.
func cliRemedy(f pgqueue.Finding) string {
	program := []string{"pgqueue"}
	if f.Namespace != nil && (*f.Namespace != "default" || defaultNamespace() != "default") {
		program = append(program, "--namespace", *f.Namespace)
	}
	commands := map[string]string{}
	for _, action := range remedy.Actions(f) {
		if arguments := commandFor(action); arguments != nil {
			commands["`"+action.Statement+"`"] = pastable(slices.Concat(program, arguments))
		}
	}
	return remedyMentions.Replace(parse.CodeSpan.ReplaceAllStringFunc(*f.Remedy, func(span string) string {
		if command := commands[span]; command != "" {
			return "`" + command + "`"
		}
		return sqlString.ReplaceAllStringFunc(span, escapeUnsafeInSQL)
	}))
}

// remedyMentions replaces the SQL functions that a finding's remedy mentions in plain text, outside backticks, with CLI commands.
var remedyMentions = strings.NewReplacer(
	"search for the status HALTING", "pass --status HALTING",
	" with edit_task.", " with `pgqueue edit`.")

// commandFor returns the command and the arguments that perform an action, or nil if there are none.
func commandFor(a remedy.Action) []string {
	switch a.Name {
	case "cancel", "discard", "retry":
		return commandWith(a.Name, a.TaskID, flagsFor(a)...)
	case "change":
		return commandWith(a.Name, "", append(flagsFor(a), "--set-queue", "RIGHT_QUEUE")...)
	case "list":
		return commandWith("tasks", "", flagsFor(a)...)
	case "show":
		return commandWith("task", a.TaskID)
	case "pause", "resume":
		queue := a.Queue
		a.Queue = ""
		return commandWith(a.Name, queue, flagsFor(a)...)
	case "open_key":
		return commandWith("scopes", a.ResourceKey, "--open")
	case "set_limits":
		if a.Capacity != nil && a.Rate == nil {
			return commandWith("scopes", a.ResourceKey, "--capacity", strconv.FormatInt(*a.Capacity, 10))
		}
	case "end_schedule":
		return commandWith("schedules", a.Schedule, "--end")
	case "list_halts":
		return []string{"halts"}
	case "prune", "reap":
		return []string{a.Name}
	}
	return nil
}

// commandWith puts an optional operand before the flags, unless it starts with a dash, and would be taken for a flag there.
func commandWith(name, operand string, flags ...string) []string {
	switch {
	case operand == "":
		return slices.Concat([]string{name}, flags)
	case strings.HasPrefix(operand, "-"):
		return slices.Concat([]string{name}, flags, []string{"--", operand})
	}
	return slices.Concat([]string{name, operand}, flags)
}

func flagsFor(a remedy.Action) (flags []string) {
	add := func(flag string, values ...string) {
		for _, value := range values {
			if value != "" {
				flags = append(flags, flag, value)
			}
		}
	}
	add("--status", strings.Join(a.Statuses, ","))
	add("--queue", a.Queue)
	add("--name", a.TaskNames...)
	add("--fairness-key", a.FairnessKey)
	add("--error-contains", a.ErrorContains)
	for _, option := range a.Options {
		flags = append(flags, "--"+strings.ReplaceAll(option, "_", "-"))
	}
	return flags
}

// pastable returns a command line for a shell. It returns "" if a word would be escaped when it is printed, or could end the backticks.
func pastable(words []string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		if printable(word) != word || strings.ContainsAny(word, "'`\n") {
			return ""
		}
		quoted[i] = shellWord(word)
	}
	return strings.Join(quoted, " ")
}

var sqlString = regexp.MustCompile(`E?(?:'[^']*')+`)

// escapeUnsafeInSQL makes an SQL string literal from quote_literal safe to print. If the literal has unsafe characters,
// it is rewritten as an E'...' literal with \u escapes, which has the same value.
func escapeUnsafeInSQL(literal string) string {
	if jsonb.EscapeUnsafe(literal) == literal {
		return literal
	}
	return "E" + jsonb.EscapeUnsafe(strings.TrimPrefix(literal, "E"))
}
