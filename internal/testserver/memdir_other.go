//go:build !linux

package testserver

// memoryDir returns "", meaning the system's temporary directory, because this platform has no standard in-memory file system.
func memoryDir() string { return "" }
