package gen

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/pgqueue/pgqueue/internal/lent"
)

// onePacked is like one, but fetches the row as a single binary value. That saves the server a function scan and the description of each
// column, which are 5% of an enqueue. Decoding needs the connection's codecs, which determine the time zone of the result, so a DB that
// has no pgx connection gets columns. The function must not return NULL.
func onePacked[T any](ctx context.Context, db DB, columns, function string, a *args, targets func(*T) []any) (T, error) {
	conn := lent.Peek(db)
	if conn == nil {
		return one(ctx, db, columns, function, a, targets)
	}
	// As in query, rows.Err reports the error.
	rows, _ := db.Query(ctx, "select pg_catalog.record_send("+function+"("+a.text.String()+"))", a.values...)
	return pgx.CollectExactlyOneRow(rows, func(row pgx.CollectableRow) (result T, err error) {
		var packed []byte
		if err = row.Scan(&packed); err == nil {
			err = unpack(conn.TypeMap(), packed, targets(&result))
		}
		return result, err
	})
}

// unpack decodes the fields of a binary record into targets, which must have their zero values.
func unpack(types *pgtype.Map, packed []byte, targets []any) error {
	fields := pgtype.NewCompositeBinaryScanner(types, packed)
	if fields.Err() == nil && fields.FieldCount() != len(targets) {
		return fmt.Errorf("the result has %d fields instead of %d", fields.FieldCount(), len(targets))
	}
	for i := 0; i < len(targets) && fields.Next(); i++ {
		if fields.Bytes() == nil {
			continue
		}
		if enum, ok := targets[i].(*label); ok {
			*enum = label(fields.Bytes())
		} else if err := types.Scan(fields.OID(), pgtype.BinaryFormatCode, fields.Bytes(), targets[i]); err != nil {
			return fmt.Errorf("field %d of the result: %w", i+1, err)
		}
	}
	return fields.Err()
}
