// Package lent counts how often a handler has obtained the connection of a transaction that was lent to it, and may so have kept it.
// The count is found by connection, because an application can wrap the transaction in a type of its own.
package lent

import (
	"sync"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
)

var counts sync.Map // of *atomic.Int32, by *pgx.Conn

// Watch makes [Peek] subtract from count, until stop is called. The transaction's Conn method must add to it.
func Watch(conn *pgx.Conn, count *atomic.Int32) (stop func()) {
	counts.Store(conn, count)
	return func() { counts.CompareAndDelete(conn, count) }
}

// Peek returns the connection of db, or nil if it has none. The caller must not keep it, so the call does not count.
func Peek(db any) *pgx.Conn {
	native, ok := db.(interface{ Conn() *pgx.Conn })
	if !ok {
		return nil
	}
	conn := native.Conn()
	if count, ok := counts.Load(conn); ok {
		count.(*atomic.Int32).Add(-1)
	}
	return conn
}
