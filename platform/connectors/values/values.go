// Package values is the source for the rows of a VALUES clause. Each value is an expression without column references.
package values

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/expr"
)

// Source returns all rows in a single split.
type Source struct {
	schema *schema.Schema
	rows   [][]*expr.Node
}

// New parses the rows, which are a JSON list of lists of expressions.
func New(rows string, columns *schema.Schema) (*Source, error) {
	s := &Source{schema: columns}
	if err := json.Unmarshal([]byte(rows), &s.rows); err != nil {
		return nil, fmt.Errorf("cannot read the rows: %w", err)
	}
	for i, row := range s.rows {
		if len(row) != columns.Len() {
			return nil, fmt.Errorf("row %d has %d values, but there are %d columns", i+1, len(row), columns.Len())
		}
	}
	return s, nil
}

// Splits returns the only split.
func (s *Source) Splits(context.Context) ([]connector.Split, error) {
	return []connector.Split{{ID: "rows"}}, nil
}

// Open starts after a position, which is a row count.
func (s *Source) Open(_ context.Context, _ connector.Split, after connector.Position) (connector.Reader, error) {
	r := &reader{Source: s}
	if len(after) > 0 {
		n, err := strconv.Atoi(string(after))
		if err != nil || n < 0 || n > len(s.rows) {
			return nil, fmt.Errorf("invalid position %s: the VALUES list has %d rows", after, len(s.rows))
		}
		r.next = n
	}
	return r, nil
}

// Close does nothing.
func (s *Source) Close() error { return nil }

type reader struct {
	*Source
	next int
}

// one is the schema of a dummy row for expressions that read no columns.
var one = schema.MustParse("one:bool")

// Next returns all rows, and then io.EOF.
func (r *reader) Next(context.Context) (connector.Fetch, error) {
	if r.next == len(r.rows) {
		return connector.Fetch{}, io.EOF
	}
	b := batch.NewBuilder(one)
	b.Column(0).AppendBool(true)
	b.EndRow(0)
	row := b.Finish("", 0)
	defer row.Release()
	out := batch.NewBuilder(r.schema)
	var rejected []connector.Rejected
	for ; r.next < len(r.rows); r.next++ {
		if why := r.build(out, row, r.rows[r.next]); why != "" {
			out.Cancel()
			rejected = append(rejected, connector.Rejected{Reason: why, Position: fmt.Sprintf("row %d of VALUES", r.next+1)})
			continue
		}
		out.EndRead(batch.NoTime, uint64(r.next+1), 0)
	}
	f := connector.Fetch{Rejected: rejected, After: r.Position(), Drained: true}
	if out.Len() > 0 {
		f.Batch = out.Finish("values", 0)
	}
	return f, nil
}

// build computes the values of a row. It returns the reason if that fails.
func (r *reader) build(out *batch.Builder, row *batch.Batch, values []*expr.Node) string {
	p := expr.NewProgram(one)
	for i, n := range values {
		at, err := p.Add(n)
		if err != nil {
			return err.Error()
		}
		p.Load(row, time.Now().UnixMicro())
		v := p.Value(at)
		if failed := p.Failed(); len(failed) > 0 {
			return failed[0].Text
		}
		own := batch.New(one)
		column := v.Column(&r.schema.Fields[i].Type, 1, nil, own)
		appendOne(out.Column(i), &column)
		own.Release()
	}
	return ""
}

func appendOne(to *frame.ColumnBuilder, from *frame.Column) { to.AppendFrom(from, 0) }

// Position returns the number of rows read.
func (r *reader) Position() connector.Position { return strconv.AppendInt(nil, int64(r.next), 10) }

// Close does nothing.
func (r *reader) Close() error { return nil }
