package jsonb

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Canonical returns what text::jsonb::text returns in PostgreSQL. text must be JSON that jsonb can store.
func Canonical(text []byte) ([]byte, error) { return printer{}.print(text) }

// Normalized is like [Canonical], but drops the trailing zeros of fractions. Two values have the same result exactly if they are equal as
// jsonb.
func Normalized(text []byte) ([]byte, error) { return printer{trimZeros: true}.print(text) }

type printer struct{ trimZeros bool }

func (p printer) print(text []byte) ([]byte, error) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	var value any
	if err := decoder.Decode(&value); err != nil {
		return nil, err
	}
	return p.appendValue(make([]byte, 0, len(text)+len(text)/8), value), nil
}

func (p printer) appendValue(out []byte, value any) []byte {
	switch v := value.(type) {
	case map[string]any:
		out = append(out, '{')
		shortestFirst := func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) }
		for i, key := range slices.SortedFunc(maps.Keys(v), shortestFirst) {
			if i > 0 {
				out = append(out, ", "...)
			}
			out = p.appendValue(append(appendString(out, key), ": "...), v[key])
		}
		return append(out, '}')
	case []any:
		out = append(out, '[')
		for i, element := range v {
			if i > 0 {
				out = append(out, ", "...)
			}
			out = p.appendValue(out, element)
		}
		return append(out, ']')
	case string:
		return appendString(out, v)
	case json.Number:
		return p.appendNumber(out, string(v))
	case bool:
		return strconv.AppendBool(out, v)
	}
	return append(out, "null"...)
}

func appendString(out []byte, s string) []byte {
	const escaped, letters = "\b\f\n\r\t\"\\", `bfnrt"\`
	out = append(out, '"')
	for _, c := range []byte(s) {
		if c >= ' ' && c != '"' && c != '\\' {
			out = append(out, c)
		} else if i := strings.IndexByte(escaped, c); i >= 0 {
			out = append(out, '\\', letters[i])
		} else {
			out = fmt.Appendf(out, `\u%04x`, c)
		}
	}
	return append(out, '"')
}

func (p printer) appendNumber(out []byte, number string) []byte {
	number, negative := strings.CutPrefix(number, "-")
	digits, scale := splitNumber(number)
	if digits != "" {
		digits += strings.Repeat("0", max(-scale, 0))
		if negative {
			out = append(out, '-')
		}
	}
	scale = max(scale, 0)
	digits = strings.Repeat("0", max(scale+1-len(digits), 0)) + digits
	integer, fraction := digits[:len(digits)-scale], digits[len(digits)-scale:]
	if p.trimZeros {
		fraction = strings.TrimRight(fraction, "0")
	}
	if out = append(out, integer...); fraction != "" {
		out = append(append(out, '.'), fraction...)
	}
	return out
}

// splitNumber returns the digits of an unsigned JSON number without leading zeros, and the power of ten by which to divide them.
func splitNumber(number string) (digits string, scale int) {
	exponent := 0
	if e := strings.IndexAny(number, "eE"); e >= 0 {
		exponent, _ = strconv.Atoi(number[e+1:]) // it fits if jsonb can store the number
		number = number[:e]
	}
	integer, fraction, _ := strings.Cut(number, ".")
	return strings.TrimLeft(integer+fraction, "0"), len(fraction) - exponent
}
