package demo

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
)

func digest(text []byte) string {
	sum := sha256.Sum256(text)
	return "sha256:" + hex.EncodeToString(sum[:])
}

// hashRandom returns a pseudo-random number that depends only on its arguments, so that the same input file always leads to the same
// enqueues. Different values of purpose give independent numbers for the same text.
func hashRandom(purpose string, text []byte) uint64 {
	h := sha256.New()
	h.Write([]byte(purpose))
	h.Write([]byte{0})
	h.Write(text)
	return binary.BigEndian.Uint64(h.Sum(nil))
}
