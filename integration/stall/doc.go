// Package stall tests that a stalled database session does not block unrelated work. Its test cases are generated:
//
//   - TestA21_OpenTransaction calls each public function that writes, and leaves the transaction open. It repeats the call for
//     each statement that locks rows, with another session committing changes just before that statement takes its locks.
//   - TestL29_FrozenWorker freezes a Go worker at each protocol message of its connections.
//
// By default both run a seeded sample, and with PGQUEUE_TEST_LONG=1 every case. To run other cases:
//
//	go test ./integration/stall -all
//	PGQUEUE_TEST_SEED=7 go test ./integration/stall
//	go test ./integration/stall -all -run 'OpenTransaction/claim'
package stall
