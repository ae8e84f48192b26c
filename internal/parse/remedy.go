package parse

import "regexp"

// CodeSpan matches a command between backticks in a remedy. Its quoted names can contain backticks too.
var CodeSpan = regexp.MustCompile("`(?:'[^']*'|\"[^\"]*\"|[^`'\"])*`")
