package parse

import "regexp"

// CodeSpan matches a command between backticks in the remedy text of a diagnostic finding. Quoted names within the command may contain
// backticks.
var CodeSpan = regexp.MustCompile("`(?:'[^']*'|\"[^\"]*\"|[^`'\"])*`")
