package parse

import "regexp"

// CodeSpan matches a command between backticks in the suggested fix (the remedy) of a problem that "pgqueue doctor" reports. A backtick
// inside single or double quotes does not end the command.
var CodeSpan = regexp.MustCompile("`(?:'[^']*'|\"[^\"]*\"|[^`'\"])*`")
