// Package memdir finds an in-memory directory for the data of test servers.
package memdir
