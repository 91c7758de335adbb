package query

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/record/expr"
)

// readers returns the operators that read a source or another operator, once per input, and whether a sink reads it.
func readers(f *pipelinespec.Pipeline, name string) (operators []*pipelinespec.Operator, hasSink bool) {
	for i := range f.Sinks {
		hasSink = hasSink || f.Sinks[i].Input.Value == name
	}
	for i := range f.Operators {
		for _, in := range f.Operators[i].Inputs {
			if in.From.Value == name {
				operators = append(operators, &f.Operators[i])
			}
		}
	}
	return operators, hasSink
}

// onlyReader returns the operator that reads a source or another operator, or nil if there is any other reader.
func onlyReader(f *pipelinespec.Pipeline, name string) *pipelinespec.Operator {
	if operators, hasSink := readers(f, name); len(operators) == 1 && !hasSink {
		return operators[0]
	}
	return nil
}

// calcOf returns the configuration of a calc operator, and nil for any other.
func calcOf(o *pipelinespec.Operator) *calc.Config { return physical.As[calc.Config](o.Stored()) }

// filtersOf returns the filter of each reader of a source, or nil if any reader takes all rows.
func filtersOf(f *pipelinespec.Pipeline, name string) (filters []*expr.Node) {
	operators, hasSink := readers(f, name)
	if hasSink {
		return nil
	}
	for _, o := range operators {
		switch c := calcOf(o); {
		case c == nil:
			return nil
		case c.Where != nil:
			filters = append(filters, c.Where)
		default: // a query that scans a table twice first selects the columns of each scan
			next := filtersOf(f, o.Name.Value)
			if next == nil || c.KindColumn != "" || slices.ContainsFunc(c.Columns, isComputed) {
				return nil
			}
			filters = append(filters, next...)
		}
	}
	return filters
}

func isComputed(c calc.Column) bool { return c.Value.Op != expr.OpColumn || c.Value.Name != c.Name }
