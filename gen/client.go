package gen

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
)

// DB is the interface through which this package runs queries. *pgx.Conn, pgx.Tx and *pgxpool.Pool implement it.
type DB interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
}

// args are the named arguments of one call.
type args struct {
	text    strings.Builder
	values  []any
	longest int // length of the longest array argument, used to preallocate the result, which usually has one row per element
}

// add appends a named argument, with a cast to its SQL type. The cast is needed in pgx's query modes exec and simple_protocol, which send
// arguments without first asking the server for their types.
func (a *args) add(name, cast string, value any) {
	if len(a.values) > 0 {
		a.text.WriteString(", ")
	} else { // enough for most calls
		a.text.Grow(192)
		a.values = make([]any, 0, 8)
	}
	a.values = append(a.values, a.encode(value))
	a.text.WriteString(name + " => $" + strconv.Itoa(len(a.values)) + "::" + cast)
}

func optional[T any](a *args, name, cast string, value *T) {
	if value != nil {
		a.add(name, cast, *value)
	}
}

func optionalSlice[S ~[]E, E any](a *args, name, cast string, value S) {
	if value != nil {
		a.add(name, cast, value)
	}
}

// encode converts a value to a form that pgx sends correctly in every query mode. In the modes that do not ask the server for the parameter
// types, pgx would otherwise send JSON and UUIDs as bytea.
func (a *args) encode(value any) any {
	switch v := value.(type) {
	case uuid.UUID:
		return v.String()
	case json.RawMessage:
		if v == nil {
			return nil
		}
		return string(v)
	case []string:
		return array(a, v, quoted[string])
	case []*string:
		return array(a, v, orNull(quoted[string]))
	case []json.RawMessage:
		return array(a, v, func(text []byte, j json.RawMessage) []byte {
			if j == nil {
				return append(text, "NULL"...)
			}
			return quoted(text, j)
		})
	case []int:
		return array(a, v, number)
	case []*int:
		return array(a, v, orNull(number))
	case []uuid.UUID:
		return array(a, v, func(text []byte, id uuid.UUID) []byte { return append(text, id.String()...) })
	case []bool:
		return array(a, v, strconv.AppendBool)
	case []time.Duration:
		return array(a, v, intervals())
	case []*bool:
		return array(a, v, orNull(strconv.AppendBool))
	case []*time.Time:
		return array(a, v, orNull(func(text []byte, t time.Time) []byte { return t.UTC().AppendFormat(text, time.RFC3339Nano) }))
	case []*time.Duration:
		return array(a, v, orNull(intervals()))
	}
	return value
}

// Interval formats a duration as an SQL interval of the form HH:MM:SS.ffffff. It does not use the form "N microseconds", because PostgreSQL
// 14 limits N to 32 bits.
func Interval(d time.Duration) string {
	sign, us := "", d.Microseconds()
	if us < 0 {
		sign, us = "-", -us
	}
	s := us / 1_000_000
	return fmt.Sprintf("%s%02d:%02d:%02d.%06d", sign, s/3600, s/60%60, s%60, us%1_000_000)
}

// intervals returns a function that appends a duration as an SQL interval. That function reuses the previous text if the duration is the
// same, because the items of a batch usually share their options.
func intervals() func([]byte, time.Duration) []byte {
	var last time.Duration
	var formatted string
	return func(text []byte, d time.Duration) []byte {
		if formatted == "" || d != last {
			last, formatted = d, Interval(d)
		}
		return append(text, formatted...)
	}
}

// array formats a slice as an SQL array literal, calling add to append each element to the text. It raises a.longest to the slice's length
// if that is greater.
func array[T any](a *args, in []T, add func(text []byte, v T) []byte) string {
	a.longest = max(a.longest, len(in))
	text := append(make([]byte, 0, 2+24*len(in)), '{')
	for i, v := range in {
		if i > 0 {
			text = append(text, ',')
		}
		text = add(text, v)
	}
	return string(append(text, '}'))
}

// orNull wraps an element formatter so that it appends NULL for nil.
func orNull[T any](add func([]byte, T) []byte) func([]byte, *T) []byte {
	return func(text []byte, v *T) []byte {
		if v == nil {
			return append(text, "NULL"...)
		}
		return add(text, *v)
	}
}

func number(text []byte, n int) []byte { return strconv.AppendInt(text, int64(n), 10) }

func quoted[T ~string | ~[]byte](text []byte, s T) []byte {
	text = append(text, '"')
	for i := range len(s) {
		if s[i] == '"' || s[i] == '\\' {
			text = append(text, '\\')
		}
		text = append(text, s[i])
	}
	return append(text, '"')
}

// label scans a nullable enum, with the empty string for NULL.
type label string

func (l *label) ScanText(v pgtype.Text) error {
	*l = label(v.String)
	return nil
}

// Scan implements sql.Scanner, for database/sql.
func (l *label) Scan(source any) error {
	var text pgtype.Text
	if err := text.Scan(source); err != nil {
		return err
	}
	return l.ScanText(text)
}

// nullUUID scans a nullable UUID. If pgx scanned directly into a **uuid.UUID, it would convert the value through a string, which is slower.
type nullUUID struct{ target **uuid.UUID }

func (n nullUUID) ScanUUID(v pgtype.UUID) error {
	if v.Valid {
		id := uuid.UUID(v.Bytes)
		*n.target = &id
	}
	return nil
}

// Scan implements sql.Scanner, for database/sql.
func (n nullUUID) Scan(source any) error {
	var id uuid.NullUUID
	if err := id.Scan(source); err != nil {
		return err
	}
	return n.ScanUUID(pgtype.UUID{Bytes: id.UUID, Valid: id.Valid})
}

// duration scans an interval into a *time.Duration or a **time.Duration. An interval beyond that type's 292 years gives its nearest value,
// because pgx's error would make the whole result unreadable. As in pgx, a month counts as 30 days.
type duration struct{ target any }

func (d duration) ScanInterval(v pgtype.Interval) error {
	var zero time.Time
	seconds := (int64(v.Months)*30+int64(v.Days))*86400 + v.Microseconds/1e6
	length := time.Unix(zero.Unix()+seconds, v.Microseconds%1e6*1e3).Sub(zero) // Sub saturates
	switch target := d.target.(type) {
	case **time.Duration:
		if v.Valid {
			*target = new(length)
		}
	case *time.Duration:
		if !v.Valid {
			return errors.New("cannot scan NULL into *time.Duration")
		}
		*target = length
	}
	return nil
}

func query(ctx context.Context, db DB, columns, function string, a *args) pgx.Rows {
	// The error can be ignored here, because pgx also reports it through rows.Err, which the caller checks.
	rows, _ := db.Query(ctx, "select "+columns+" from "+function+"("+a.text.String()+") as r", a.values...)
	return rows
}

func one[T any](ctx context.Context, db DB, columns, function string, a *args, targets func(*T) []any) (T, error) {
	return pgx.CollectExactlyOneRow(query(ctx, db, columns, function, a), scan(targets))
}

func many[T any](ctx context.Context, db DB, columns, function string, a *args, targets func(*T) []any) ([]T, error) {
	return pgx.AppendRows(make([]T, 0, a.longest), query(ctx, db, columns, function, a), scan(targets))
}

// scan returns a function that reads one row into a T. targets returns the pointers to a T's fields, in column order. So that targets is
// called only once, the returned function scans every row into the same variable and returns a copy of it.
func scan[T any](targets func(*T) []any) pgx.RowToFunc[T] {
	dest := new(T)
	into := targets(dest)
	for i, target := range into {
		switch target.(type) {
		case *time.Duration, **time.Duration:
			into[i] = duration{target}
		}
	}
	return func(row pgx.CollectableRow) (T, error) {
		*dest = *new(T)
		err := row.Scan(into...)
		return *dest, err
	}
}

// value returns v as the only scan target, for an SQL function that returns a scalar instead of a row.
func value[T any](v *T) []any { return []any{v} }

func exec(ctx context.Context, db DB, function string, a *args) error {
	_, err := db.Exec(ctx, "select "+function+"("+a.text.String()+")", a.values...)
	return err
}
