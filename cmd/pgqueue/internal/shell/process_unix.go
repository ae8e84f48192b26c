//go:build unix

package shell

import (
	"errors"
	"math/rand/v2"
	"os"
	"syscall"
)

// firstMark plus a command's process ID is its mark; see process_linux.go. It is random, so that the marks of workers differ.
var firstMark = 1<<61 + rand.Uint64N(1<<61)

// signal signals a command and the processes that it has started. It returns os.ErrProcessDone if there are none.
func (p processes) signal(s syscall.Signal) error {
	_, strays := p.survivors()
	var results []error
	for _, pid := range append(strays, -p.shell.Pid) {
		if err := syscall.Kill(pid, s); !errors.Is(err, syscall.ESRCH) {
			results = append(results, err)
		}
	}
	if results == nil {
		return os.ErrProcessDone
	}
	return errors.Join(results...)
}

func (p processes) alive() bool {
	inGroup, strays := p.survivors()
	return inGroup || strays != nil
}
