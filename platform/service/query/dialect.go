package query

import (
	"encoding/json"
	"fmt"
	"math"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Dialect rewrites a parsed query so that it has the semantics of another database.
type Dialect func(*syntax.Query) (*syntax.Query, *syntax.Error)

// WithDialect returns a service that runs queries in a dialect and shares the limits of s.
// As in a database, a row that cannot be computed fails the query with an EvaluationError.
func (s *Service) WithDialect(d Dialect) *Service {
	out := *s
	out.dialect = d
	return &out
}

// Rewrite implements sqlfile.Rewriter.
func (t *tables) Rewrite(q *syntax.Query) (*syntax.Query, *syntax.Error) {
	if t.dialect == nil {
		return q, nil
	}
	return t.dialect(q)
}

// EvaluationError reports a row that cannot be computed, such as a division by zero.
type EvaluationError struct{ Reason string }

func (e *EvaluationError) Error() string { return e.Reason }

// withSpecialFloats writes NaN, the infinities and -0 into an encoded row as strings. The JSON
// encoder writes them as null and 0.
func withSpecialFloats(encoded []byte, columns []frame.Column, row int) ([]byte, error) {
	var values []json.RawMessage
	for i := range columns {
		c := &columns[i]
		if c.Type.Kind != schema.Float32 && c.Type.Kind != schema.Float64 || c.Null(row) {
			continue
		}
		v := c.FloatAt(row)
		if !math.IsNaN(v) && !math.IsInf(v, 0) && (v != 0 || !math.Signbit(v)) {
			continue
		}
		if values == nil {
			if err := json.Unmarshal(encoded, &values); err != nil {
				return nil, fmt.Errorf("decode a result row: %w", err)
			}
		}
		values[i] = json.RawMessage(`"` + expr.PostgresFloat(v, 64) + `"`)
	}
	if values == nil {
		return encoded, nil
	}
	return json.Marshal(values)
}

func sourcesOf(g *jobgraph.Graph) map[string]bool {
	out := map[string]bool{}
	for i := range g.Stages {
		if first := &g.Stages[i].Operators[0]; first.Kind == source.Kind {
			out[first.ID] = true
		}
	}
	return out
}
