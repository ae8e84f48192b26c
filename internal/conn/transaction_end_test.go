package conn

import (
	"encoding/json"
	"os"
	"testing"
)

// The Python and Node packages read the same cases.
func TestEndsTransaction(t *testing.T) {
	text, err := os.ReadFile("../../integration/testdata/transaction_end_vectors.json")
	if err != nil {
		t.Fatal(err)
	}
	var vectors map[string][]string
	if err := json.Unmarshal(text, &vectors); err != nil || len(vectors) != 2 {
		t.Fatal(vectors, err)
	}
	for kind, statements := range vectors {
		for _, sql := range statements {
			if got := endsTransaction(sql); got != (kind == "ending") {
				t.Errorf("%q is %s, got %t", sql, kind, got)
			}
		}
	}
}
