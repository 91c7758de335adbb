// Package primes is an example of a source: it returns the prime numbers below a limit.
package primes

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"math/big"
	"strconv"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// Connector describes the connector.
var Connector = connector.Connector{
	Name: "primes",
	Doc:  "Returns the prime numbers below a limit.",
	Source: &connector.SourceKind{
		Spec: spec, About: about, Open: open,
		Capabilities: connector.SourceCapabilities{Replay: connector.ReplayLog}, // allows backfills; see HoldAt
	},
}

var spec = connector.Spec{
	Kind:   "primes source",
	Doc:    "Returns one row per prime number, in a table with one BIGINT column.",
	Fields: []connector.Field{{Name: "below", Type: connector.Number, Role: connector.RoleSelection, Required: true, Doc: "The exclusive upper limit."}},
}

// candidatesPerFetch limits the size of a batch.
const candidatesPerFetch = 1000

// about validates the table when a pipeline is planned.
func about(_ connector.Values, columns *schema.Schema) (connector.SourceTraits, error) {
	if columns == nil || columns.Len() != 1 || columns.Fields[0].Type.Kind != schema.Int64 {
		return connector.SourceTraits{}, fmt.Errorf("%s: the table requires exactly one BIGINT column", spec.Kind)
	}
	return connector.SourceTraits{Bounded: true, Needs: []string{columns.Fields[0].Name}}, nil
}

func open(_ context.Context, _ connector.Env, v connector.Values, columns *schema.Schema) (connector.Source, error) {
	return &source{below: v.Number("below"), columns: columns}, nil
}

type source struct {
	below   int64
	columns *schema.Schema
	holds   map[string]connector.Position
}

// HoldAt implements connector.Holder, with which a backfill stops at the position of the pipeline that it replaces.
func (s *source) HoldAt(positions map[string]connector.Position) error {
	s.holds = positions
	return nil
}

// Splits returns a single split, so one task reads the source.
func (*source) Splits(context.Context) ([]connector.Split, error) {
	return []connector.Split{{ID: "all"}}, nil
}

// Open starts at the position that a checkpoint stored, or at 2.
func (s *source) Open(_ context.Context, split connector.Split, after connector.Position) (connector.Reader, error) {
	next, err := parsePosition(after, 2)
	if err != nil {
		return nil, err
	}
	hold, err := parsePosition(s.holds[split.ID], math.MaxInt64)
	if err != nil {
		return nil, err
	}
	return &reader{below: s.below, next: next, hold: hold, rows: batch.NewBuilder(s.columns)}, nil
}

func parsePosition(p connector.Position, ifNil int64) (int64, error) {
	if p == nil {
		return ifNil, nil
	}
	n, err := strconv.ParseInt(string(p), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("primes: invalid position %.100q: %w", p, connector.ErrPermanent)
	}
	return n, nil
}

// Close does nothing.
func (*source) Close() error { return nil }

type reader struct {
	below, next, hold int64
	rows              *batch.Builder
}

// Next returns the primes among the next candidates.
func (r *reader) Next(ctx context.Context) (connector.Fetch, error) {
	if err := ctx.Err(); err != nil {
		return connector.Fetch{}, err
	}
	if r.next >= r.below {
		return connector.Fetch{}, io.EOF
	}
	for end := r.next + min(candidatesPerFetch, r.below-r.next, r.hold-r.next); r.next < end; r.next++ {
		if big.NewInt(r.next).ProbablyPrime(0) { // exact below 2^64
			r.rows.Column(0).AppendInt64(r.next)
			r.rows.EndRow(batch.NoTime)
		}
	}
	fetch := connector.Fetch{After: r.Position(), Hold: connector.HoldStateOf(cmp.Compare(r.next, r.hold))}
	if r.rows.Len() > 0 {
		fetch.Batch = r.rows.Finish("", 0)
	}
	return fetch, nil
}

// Position returns the next candidate as a JSON number.
func (r *reader) Position() connector.Position { return strconv.AppendInt(nil, r.next, 10) }

// Close does nothing.
func (*reader) Close() error { return nil }
