package parse

import "regexp"

// CodeSpan matches a command between backticks in the suggested fix (the remedy) of a problem that "pgqueue doctor" reports. A backtick
// inside single or double quotes does not end the command. One in a name, such as a`b, neither starts nor ends a command.
var CodeSpan = regexp.MustCompile("\\B`(?:'[^']*'|\"[^\"]*\"|[^`'\"])*`\\B")
