package shell

// A command's descendants can leave its process group, as those of timeout(1) and setsid(1) do. To find them, the worker gives each command
// a unique value of RLIMIT_LOCKS, its mark. Linux has not enforced that limit since 2.4, and unlike an environment variable, every
// descendant inherits it.

import (
	"bytes"
	"os"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// newProcessGroup returns attributes that start a command in a new process group, so that Ctrl-C in the terminal does not reach it. They
// also make the kernel kill the command if the worker dies.
func newProcessGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// markCommand must be called before p starts other processes.
func markCommand(p *os.Process) error {
	return unix.Prlimit(p.Pid, unix.RLIMIT_LOCKS, &unix.Rlimit{Cur: markOf(p), Max: unix.RLIM_INFINITY}, nil)
}

func markOf(p *os.Process) uint64 { return firstMark + uint64(p.Pid) }

// survivors reports whether a process of p's group is running, and returns those outside the group that have its mark. It skips zombies,
// because PID 1 of a container often reaps none.
func (p processes) survivors() (inGroup bool, strays []int) {
	groupExists := syscall.Kill(-p.shell.Pid, 0) == nil
	entries, err := os.ReadDir("/proc")
	if err != nil || len(entries) == 0 {
		return groupExists, nil
	}
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		var limit unix.Rlimit
		if group, err := syscall.Getpgid(pid); err == nil && group == p.shell.Pid {
			inGroup = inGroup || running(pid)
		} else if unix.Prlimit(pid, unix.RLIMIT_LOCKS, nil, &limit) == nil && limit.Cur == markOf(p.shell) && running(pid) {
			if !p.spareDaemons || !releaseDaemon(pid, limit) {
				strays = append(strays, pid)
			}
		}
	}
	return inGroup, strays
}

// releaseDaemon reports whether a process has left the worker's session. If so, it removes the mark, which a later command with the same
// process ID would share. An error means that the process has ended or changed its user, so that it cannot be killed either.
func releaseDaemon(pid int, limit unix.Rlimit) bool {
	session, err := unix.Getsid(pid)
	own, ownErr := unix.Getsid(0)
	limit.Cur = limit.Max
	return err == nil && ownErr == nil && session != own && unix.Prlimit(pid, unix.RLIMIT_LOCKS, &limit, nil) == nil
}

func running(pid int) bool {
	// The format is "pid (name) state ...", and the name may contain any character. State Z is a zombie.
	stat, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	return err == nil && !bytes.HasPrefix(stat[bytes.LastIndexByte(stat, ')')+1:], []byte(" Z"))
}
