// Package mistake lets tests check that the example programs get none of the warnings that report a mistake in a program.
package mistake

import "regexp"

// Warning matches the text of those warnings.
var Warning = regexp.MustCompile(`it omits|below 1 ms|after Run`)
