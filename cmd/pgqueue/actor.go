package main

import (
	"os"
	"os/user"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/pgqueue/pgqueue/pgqueue"
)

// audited adds the flag --reason to a command, and makes the audit log record the command's actions with that reason and the name of the
// operating system user. Do not use it for commands that run workers or serve other users, because it would attribute their actions to the
// user who started the command.
func audited(cmd *cobra.Command) *cobra.Command {
	reason := cmd.Flags().String("reason", "", "a `text` for the audit log that says why")
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		const maxReason = 1000
		if len(*reason) > maxReason || !utf8.ValidString(*reason) {
			return usagef("--reason must be up to %d bytes of UTF-8", maxReason)
		}
		cmd.SetContext(pgqueue.WithAudit(cmd.Context(), pgqueue.Audit{Actor: systemUser(), Reason: *reason}))
		return run(cmd, args)
	}
	return cmd
}

// systemUser returns the name of the user who runs the command, or the numeric user ID if the user has no name, as in many containers.
func systemUser() string {
	if current, err := user.Current(); err == nil && current.Username != "" {
		return strings.ToValidUTF8(current.Username, "?")
	}
	return "uid " + strconv.Itoa(os.Getuid())
}
