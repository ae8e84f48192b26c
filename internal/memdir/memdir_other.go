//go:build !linux

package memdir

// Path returns "", meaning the system's temporary directory, because this platform has no standard in-memory file system.
func Path() string { return "" }
