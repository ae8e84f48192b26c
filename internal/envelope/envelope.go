// Package envelope reads and writes the JSON object in which a codec's output is stored. See "Envelope format" in
// docs/reference/guarantees.md.
package envelope

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
)

const mark = "$pgqueue"

var keyIDPattern = regexp.MustCompile(`^[A-Za-z0-9_.-]{1,64}$`)

// ValidKeyID reports whether an envelope can name this key.
func ValidKeyID(id string) bool { return keyIDPattern.MatchString(id) }

// Envelope is a stored value that a codec has encoded.
type Envelope struct {
	KeyID string
	data  json.RawMessage
}

// New returns the envelope for a codec's output. digest is nil for a value that is never compared.
func New(keyID string, digest, data []byte) json.RawMessage {
	hexDigest := hex.EncodeToString(digest)
	text := fmt.Appendf(nil, `{%q:%q,"key":%q,"digest":%q,"data":"`, mark, checksum(keyID, hexDigest), keyID, hexDigest)
	return append(base64.StdEncoding.AppendEncode(text, data), `"}`...)
}

// checksum leaves out the data, so that an envelope with damaged data is an error instead of a plain value.
func checksum(keyID, digest string) string {
	sum := sha256.Sum256([]byte(keyID + ":" + digest))
	return fmt.Sprintf("v1:%x", sum[:8])
}

// Parse reports whether a stored value is an envelope, and returns it. It must agree with the SQL function pgqueue._envelope_key.
func Parse(text json.RawMessage) (Envelope, bool) {
	if !bytes.Contains(text, []byte(mark)) {
		return Envelope{}, false
	}
	var members map[string]json.RawMessage // a struct would match names in any letter case
	if json.Unmarshal(text, &members) != nil {
		return Envelope{}, false
	}
	var keyID, digest, sum string
	for name, into := range map[string]*string{"key": &keyID, "digest": &digest, mark: &sum} {
		if string(members[name]) == "null" || json.Unmarshal(members[name], into) != nil {
			return Envelope{}, false
		}
	}
	return Envelope{keyID, members["data"]}, ValidKeyID(keyID) && strings.Trim(digest, "0123456789abcdef") == "" && sum == checksum(keyID, digest)
}

// Is reports whether a stored value is an envelope.
func Is(text json.RawMessage) bool {
	_, ok := Parse(text)
	return ok
}

// Open returns the value in the envelope. decode is the method Decode of a codec.
func (e Envelope) Open(decode func(keyID string, data []byte) ([]byte, error)) (json.RawMessage, error) {
	var data []byte
	err := json.Unmarshal(e.data, &data)
	if err == nil {
		data, err = decode(e.KeyID, data)
	}
	if err == nil && !json.Valid(data) {
		err = errors.New("the codec's result is not JSON")
	}
	if err != nil {
		return nil, fmt.Errorf("pgqueue: decode a value with key %s: %w", e.KeyID, err)
	}
	return data, nil
}
