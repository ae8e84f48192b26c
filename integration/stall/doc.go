// Package stall tests that one stalled session stalls nothing else. Its cases are generated:
//
//   - TestA21_OpenTransaction leaves the transaction of every public function that writes open, on its own and after a race
//     with a concurrent commit at each statement that locks rows.
//   - TestL29_FrozenWorker freezes a Go worker at each protocol message of its connections.
//
// By default both run a seeded sample, and with PGQUEUE_TEST_LONG=1 every case. To run other cases:
//
//	go test ./integration/stall -all
//	go test ./integration/stall -seed 7
//	go test ./integration/stall -all -run 'OpenTransaction/claim'
package stall
