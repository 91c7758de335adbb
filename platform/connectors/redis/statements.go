package redis

import (
	"context"
	"errors"
	"fmt"

	goredis "github.com/redis/go-redis/v9"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// pipelineRows is the number of rows that are sent before their replies are read.
const pipelineRows = 2048

var errNoFields = errors.New("all columns are NULL, but a Redis hash requires at least one field")

// statements writes rows of one schema.
type statements struct {
	link    *link
	names   []any // the column names, converted once because every command repeats them
	columns []*encoder
	key     []int
	scratch []byte
}

// guardedRow is a row that is written by replaceIfOwned.
type guardedRow struct {
	of   *batch.Batch
	row  int
	name string
}

func (g guardedRow) appendIfRefused(refused []connector.RefusedRow, result any) []connector.RefusedRow {
	if result != int64(0) {
		return refused
	}
	why := fmt.Errorf("hash %.200q already stores a row with a different key; the two row keys map to the same Redis key, because key values are joined with colons", g.name)
	return append(refused, connector.RefusedRow{Of: g.of, Row: g.row, Why: why})
}

// Plan resolves the key columns.
func (l *link) Plan(_ context.Context, rows *schema.Schema) (database.Statements, error) {
	s := &statements{link: l}
	for i := range rows.Fields {
		s.names, s.columns = append(s.names, rows.Fields[i].Name), append(s.columns, newEncoder(&rows.Fields[i].Type))
	}
	for _, name := range l.cfg.Key {
		at := rows.Index(name)
		if at < 0 {
			return nil, connector.Permanentf(nil, "key column %s not found among the columns %s", name, rows)
		}
		s.key, s.columns[at].isKey = append(s.key, at), true
	}
	return s, nil
}

// Write writes rows with distinct keys. Inside a transaction, rejected rows are reported by the commit.
func (s *statements) Write(ctx context.Context, b *batch.Batch, rows []int32) error {
	var refused []connector.RefusedRow
	for len(rows) > 0 {
		n := min(len(rows), pipelineRows)
		if err := s.link.client.call(ctx, func() error { return s.send(ctx, b, rows[:n], &refused) }); err != nil {
			return err
		}
		rows = rows[n:]
	}
	if tx := s.link.tx; tx != nil {
		tx.refused, s.link.kept = append(tx.refused, refused...), append(s.link.kept, b.Retain()) // the commit can reject more rows
		return nil
	}
	return refusal(refused)
}

func (s *statements) send(ctx context.Context, b *batch.Batch, rows []int32, refused *[]connector.RefusedRow) error {
	tx, pipe := s.link.tx, s.link.client.Pipeline()
	if tx != nil {
		pipe = tx.conn.Pipeline()
	}
	guarded := map[int]guardedRow{}
	for _, at := range rows {
		row := int(at)
		if s.link.cfg.Stream != "" {
			pipe.Do(ctx, s.xadd(b, row)...)
			continue
		}
		s.scratch = appendKey(append(s.scratch[:0], s.link.cfg.Prefix...), b.Columns, s.key, row)
		name, retracts := string(s.scratch), batch.TakesBack(b.Kind(row))
		hset := []any{"hset", name}
		if !retracts {
			hset = s.appendFields(hset, b, row)
		}
		switch fields := hset[2:]; {
		case !retracts && len(fields) == 0:
			*refused = append(*refused, connector.RefusedRow{Of: b, Row: row, Why: errNoFields})
		case ambiguous(b.Columns, s.key, row):
			if !retracts { // retracting a row that was rejected has no effect
				guarded[pipe.Len()] = guardedRow{b, row, name}
			}
			pipe.Do(ctx, append(s.eval(name, b, row), fields...)...)
		default:
			if pipe.Do(ctx, "del", name); !retracts {
				pipe.Do(ctx, hset...)
			}
		}
	}
	commands, err := pipe.Exec(ctx)
	if err != nil {
		return err
	}
	for i, command := range commands {
		row, ok := guarded[i]
		switch {
		case ok && tx != nil:
			tx.guarded[tx.queued+i] = row
		case ok:
			*refused = row.appendIfRefused(*refused, command.(*goredis.Cmd).Val())
		}
	}
	if tx != nil {
		tx.queued += len(commands)
	}
	return nil
}

// xadd returns the command that appends a row to the stream.
func (s *statements) xadd(b *batch.Batch, row int) []any {
	const options = 6
	args := append(make([]any, 0, options+2*len(s.names)), "xadd", s.link.cfg.Stream)
	if s.link.cfg.MaxLength > 0 {
		args = append(args, "maxlen", "~", s.link.cfg.MaxLength)
	}
	args = append(args, "*")
	if all := s.appendFields(args, b, row); len(all) > len(args) {
		return all
	}
	return append(args, s.names[0], "") // an entry requires at least one field
}

// eval returns a call of replaceIfOwned without the fields of the new hash.
func (s *statements) eval(name string, b *batch.Batch, row int) []any {
	args := []any{"eval", replaceIfOwned, "1", name, ""}
	if tx := s.link.tx; tx != nil && !s.link.ignoresRejections {
		args = []any{"eval", replaceIfOwned, "2", name, tx.marker, tx.before}
	}
	args = append(args, s.link.cfg.Prefix, len(s.key))
	for _, at := range s.key {
		args = append(args, s.names[at])
	}
	for _, at := range s.key {
		s.scratch = s.scratch[:0]
		if !b.Columns[at].Null(row) {
			s.scratch = s.columns[at].append(append(s.scratch, '='), &b.Columns[at], row)
		}
		args = append(args, string(s.scratch))
	}
	return args
}

// appendFields appends the name and the value of each column that is not NULL.
func (s *statements) appendFields(args []any, b *batch.Batch, row int) []any {
	for i, e := range s.columns {
		if !b.Columns[i].Null(row) {
			s.scratch = e.append(s.scratch[:0], &b.Columns[i], row)
			args = append(args, s.names[i], string(s.scratch))
		}
	}
	return args
}
