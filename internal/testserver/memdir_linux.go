package testserver

import (
	"os"
	"syscall"
)

// memoryDir returns an in-memory directory for the data of a temporary PostgreSQL server. Every test creates a database, which is many times
// faster in memory than on most disks.
//
// memoryDir returns "", meaning the system's temporary directory, if TMPDIR is set, or if /dev/shm is not world-writable or has under 2 GiB
// free. In containers, /dev/shm is often too small, because it has only 64 MB by default.
func memoryDir() string {
	const dir, enough, open = "/dev/shm", 2 << 30, 0o777
	if os.Getenv("TMPDIR") != "" {
		return ""
	}
	info, err := os.Stat(dir)
	if err != nil || info.Mode().Perm() != open {
		return ""
	}
	var space syscall.Statfs_t
	if err := syscall.Statfs(dir, &space); err != nil || space.Bavail*uint64(space.Bsize) < enough {
		return ""
	}
	return dir
}
