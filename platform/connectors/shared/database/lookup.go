package database

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// LookupConn is a connection that looks up rows by key. Its errors have passed through outage.Explain.
type LookupConn interface {
	// Open connects and plans the lookup for a key schema, unless that is already done. It returns the decoder for the
	// results.
	Open(ctx context.Context, keys *schema.Schema) (rows *RowReader, err error)
	// Find passes each row that matches one of the keys to give. The values are valid until give returns.
	Find(ctx context.Context, keys *batch.Batch, some []int32, give func(key int32, values [][]byte)) error
	// Refusal returns a non-nil reason if err means that a key is not a valid value of its column.
	Refusal(err error) error
	// Close closes the connection.
	Close()
}

// Lookup looks up rows by key, with many keys per query.
type Lookup struct {
	Table string // for messages
	Log   *slog.Logger
	Link  LookupConn
}

// Find returns the rows that match the keys. It retries during an outage.
func (l *Lookup) Find(ctx context.Context, keys *batch.Batch) (*batch.Batch, []int32, error) {
	var of []int32
	var unread *connector.Unanswered
	var rows *RowReader
	err := outage.Retry(ctx, l.Log, "look up rows in "+l.Table, func() (err error) {
		if rows, err = l.Link.Open(ctx, keys.Schema); err != nil {
			return err
		}
		rows.Reset()
		of, unread = of[:0], nil
		err = l.find(ctx, keys, Every(keys), func(key int32, values [][]byte) {
			if err := rows.Row(values); err == nil {
				rows.EndRow(batch.NoTime)
				of = append(of, key)
			} else {
				if unread == nil {
					unread = &connector.Unanswered{Why: fmt.Errorf("cannot read a row of %s: %w", l.Table, err)}
				}
				unread.Keys = append(unread.Keys, key)
			}
		})
		if err != nil {
			l.Link.Close()
		}
		return err
	})
	if err == nil && unread != nil {
		err = unread
	}
	if len(of) == 0 || err != nil && unread == nil {
		return nil, nil, err
	}
	return rows.Finish(rows.Origin, 0), of, err
}

// find looks up some keys. A key that is invalid for the column's type matches nothing, and is isolated by bisection.
func (l *Lookup) find(ctx context.Context, keys *batch.Batch, some []int32, give func(key int32, values [][]byte)) error {
	err := l.Link.Find(ctx, keys, some, give)
	switch {
	case err == nil || l.Link.Refusal(err) == nil:
		return err
	case len(some) == 1:
		return nil
	}
	half := len(some) / 2
	if err := l.find(ctx, keys, some[:half], give); err != nil {
		return err
	}
	return l.find(ctx, keys, some[half:], give)
}

// Close closes the connection.
func (l *Lookup) Close() error {
	l.Link.Close()
	return nil
}
