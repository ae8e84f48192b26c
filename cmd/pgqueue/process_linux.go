package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
)

// newProcessGroup returns attributes that start a command in a new process group, so that Ctrl-C in the terminal does not reach it. They
// also make the kernel kill the command if the worker dies.
func newProcessGroup() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// groupAlive reports whether p's process group has a process that is not a zombie. Probing the group with signal 0 is not enough: zombies
// stay in their group until they are reaped, and PID 1 of a container often reaps none. So groupAlive also reads the process states in
// /proc.
func groupAlive(p *os.Process) bool {
	if syscall.Kill(-p.Pid, 0) != nil {
		return false
	}
	files, err := filepath.Glob("/proc/[0-9]*/stat")
	if err != nil || len(files) == 0 {
		return true
	}
	for _, file := range files {
		stat, err := os.ReadFile(file)
		if err != nil {
			continue // the process has just exited
		}
		// The format is "pid (name) state ppid pgrp ...", and the name may contain any character. State Z is a zombie.
		fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
		if len(fields) > 2 && string(fields[2]) == strconv.Itoa(p.Pid) && string(fields[0]) != "Z" {
			return true
		}
	}
	return false
}
