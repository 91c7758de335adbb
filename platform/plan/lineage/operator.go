package lineage

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/plan/physical"
)

// derived returns the lineage of an operator that is neither a projection nor a union. Its rows depend on its key, its
// configuration and the rows of its inputs. An aggregate call defines only its own column.
func (t *Tracer) derived(n *physical.Node, output int, inputs []*Stream) *Stream {
	scope := &scope{purpose: t.purpose, inputs: inputs}
	fields, isFunction := storedFields(reflect.ValueOf(n.Config)), registry.Of(n.Kind).Lineage == registry.Function
	if isFunction {
		fields = slices.DeleteFunc(fields, func(f field) bool { return f.role != identity || t.purpose != OfState })
	}
	fields = scope.extractResults(fields)
	scope.identifyFields(n, fields)
	var rows []string
	var keys [][]string
	for i, in := range inputs {
		rows = append(rows, in.Rows())
		if i < len(n.Key) {
			keys = append(keys, in.Values(n.Key[i]))
		}
	}
	switch _, ordered := withRole(fields, keyPositions); {
	case len(keys) == 1:
		slices.Sort(keys[0])
	case len(keys) == 2 && len(keys[0]) == len(keys[1]) && !ordered:
		for i := range keys[0] {
			keys[0][i] += "=" + keys[1][i]
		}
		slices.Sort(keys[0])
		keys = keys[:1]
		fields = slices.DeleteFunc(fields, func(f field) bool { return f.role == rightKey })
	}
	rightPrefix := ""
	if f, ok := withRole(fields, prefix); ok {
		rightPrefix = f.value.String()
	}
	s := &Stream{origin: Fingerprint(n.Kind, output, scope.object(fields, ""), keys, rows), Columns: map[string]string{}, Sources: sourcesOf(inputs)}
	for _, name := range n.Output(output).Schema.Names() {
		passed := cmp.Or(scope.input(name), scope.input(strings.TrimPrefix(name, rightPrefix)))
		switch {
		case isFunction:
			s.Columns[name] = Fingerprint(name, passed)
		case scope.results[name] != "" || passed != "":
			s.Columns[name] = cmp.Or(scope.results[name], passed)
		default: // it may be computed from anything
			parts := []any{name}
			for _, in := range inputs {
				parts = append(parts, in.Columns)
			}
			s.Columns[name] = Fingerprint(parts...)
		}
	}
	return s
}

// Values returns the lineage of the named columns.
func (s *Stream) Values(columns []string) []string {
	values := make([]string, len(columns))
	for i, name := range columns {
		values[i] = s.Columns[name]
	}
	return values
}
