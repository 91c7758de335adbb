package query

import (
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/record/expr"
)

// SourceFilter contains the filters that a query applies to all rows of an undeclared topic. A record that they exclude
// cannot change the result, so its other fields need not fit the inferred columns.
type SourceFilter struct {
	Columns string       `json:"columns"` // the schema of the source
	Where   []*expr.Node `json:"where"`   // the filter of each operator that reads the source
}

// sourceFilters returns the filters of the undeclared topics in a plan, by source.
func sourceFilters(f *pipelinespec.Pipeline, undeclared []string) map[string]SourceFilter {
	filters := map[string]SourceFilter{}
	for i := range f.Sources {
		if s := &f.Sources[i]; slices.Contains(undeclared, s.Name.Value) {
			if where := filtersOf(f, s.Name.Value); where != nil {
				filters[s.Name.Value] = SourceFilter{Columns: s.Columns.Value, Where: where}
			}
		}
	}
	return filters
}

// compiledFilter contains the conjuncts of each filter of a source. It is not safe for concurrent use.
type compiledFilter [][]*recordCondition

func (f SourceFilter) compile() (compiledFilter, error) {
	columns, err := schema.Parse(f.Columns)
	if err != nil {
		return nil, err
	}
	compiled := make(compiledFilter, len(f.Where))
	for i, where := range f.Where {
		for _, conjunct := range conjuncts(nil, where) {
			if c := newRecordCondition(columns, conjunct); c != nil {
				compiled[i] = append(compiled[i], c)
			}
		}
	}
	return compiled, nil
}

// excludes reports whether every filter has a conjunct that a record certainly does not satisfy.
func (f compiledFilter) excludes(record []byte) bool {
	for _, conditions := range f {
		if !slices.ContainsFunc(conditions, func(c *recordCondition) bool { return c.excludes(record) }) {
			return false
		}
	}
	return len(f) > 0
}

// recordCondition evaluates a condition on a JSON record, and decodes only the fields that the condition reads.
type recordCondition struct {
	decoder *fieldDecoder
	program *expr.Program
	root    int
}

// newRecordCondition returns nil if the result of the condition does not follow from the record alone.
func newRecordCondition(columns *schema.Schema, condition *expr.Node) *recordCondition {
	var names []string
	condition.Walk(func(n *expr.Node) {
		if n.Op == expr.OpColumn {
			names = append(names, n.Name)
		}
	})
	decoder, err := newFieldDecoder(columns, names)
	if err != nil || !condition.Pure() {
		return nil
	}
	c := &recordCondition{decoder: decoder, program: expr.NewProgram(decoder.row.Schema())}
	if c.root, err = c.program.Add(condition); err != nil {
		return nil // it calls a UDF
	}
	return c
}

// excludes reports whether the condition can be evaluated for a record, and is not true.
func (c *recordCondition) excludes(record []byte) bool {
	b := c.decoder.decode(record)
	if b == nil {
		return false
	}
	defer b.Release()
	passed := 0
	err := c.program.Bounded(expr.MaxRowBytes, nil, func() {
		c.program.Load(b, 0)
		passed = len(c.program.Filter(c.root, make([]int32, 0, 1)))
	})
	return passed == 0 && err == nil && c.program.Broken() == nil && len(c.program.Failed()) == 0
}
