package main

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
)

// order is the payload of all tasks.
type order struct {
	Number   int    `json:"number"`
	Customer string `json:"customer"`
	Note     string `json:"note"`
}

// orderNote is the Note of every order, and so determines the payload size. It needs no lock, because env.run changes it only between
// groups of measurements, when no producer is running.
var orderNote = noteFor(0)

// noteFor returns a note that pads an order's JSON to the given number of bytes. Even with the shortest note, the JSON has about 100 bytes.
// The padding is random, so that it does not compress.
func noteFor(bytes int) string {
	const rest = len(`{"number":1000000,"customer":"customer-01000000","note":""}`)
	note := []byte("deliver to the back door, ring twice, then wait")
	random := rand.New(rand.NewPCG(1, 1))
	for rest+len(note) < bytes {
		note = append(note, byte('a'+random.IntN(26)))
	}
	return string(note)
}

func newOrder(number int) order {
	return order{Number: number, Customer: fmt.Sprintf("customer-%08d", number), Note: orderNote}
}

func (o order) key() string { return fmt.Sprintf("order:%08d", o.Number) }

// traceMetadata returns metadata with a new W3C trace context, as tracing middleware adds to each request.
func traceMetadata() []byte {
	var ids [24]byte
	for i := 0; i < len(ids); i += 8 {
		binary.LittleEndian.PutUint64(ids[i:], rand.Uint64())
	}
	text := append(make([]byte, 0, 80), `{"traceparent":"00-`...)
	text = append(hex.AppendEncode(text, ids[:16]), '-')
	return append(hex.AppendEncode(text, ids[16:]), `-01"}`...)
}
