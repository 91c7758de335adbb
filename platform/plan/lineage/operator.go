package lineage

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/aggregation/over"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/join/lookupjoin"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// The configuration of any operator is interpreted by the names of its JSON fields. A field counts as it is written,
// unless it is listed here or the operator's descriptor declares it as tuning.
var (
	// codeFields can change the result without invalidating state.
	codeFields = []string{"module", "system_prompt", "model_parameters"}
	// columnFields contain names of input columns.
	columnFields = []string{"column", "filter", "default", "time", "times", "closes", "key", "right_key"}
	// resultFields contain names of output columns, which are identified by their position in the field.
	resultFields = []string{"as", "number"}
)

// derived returns the lineage of an operator that is neither a projection nor a union. Its rows depend on its key, its
// configuration and the rows of its inputs. An aggregate call defines only its own column.
func (t *Tracer) derived(o *jobgraph.Operator, output int, inputs []*Stream) *Stream {
	scope := &scope{purpose: t.purpose, inputs: inputs, tuning: registry.Of(o.Kind).Tuning, results: map[string]string{}, external: o.Kind == lookupjoin.Kind}
	config := t.configOf(o)
	prefix, _ := config["right_prefix"].(string)
	scope.extractResults(config)
	scope.identifyFields(o, config)
	var rows []string
	var keys [][]string
	for i, in := range inputs {
		rows = append(rows, in.Rows())
		if i < len(o.Key) {
			keys = append(keys, in.Values(o.Key[i]))
		}
	}
	switch {
	case len(keys) == 1:
		slices.Sort(keys[0])
	case len(keys) == 2 && len(keys[0]) == len(keys[1]) && config["nulls_match"] == nil: // which refers to positions
		for i := range keys[0] {
			keys[0][i] += "=" + keys[1][i]
		}
		slices.Sort(keys[0])
		keys = keys[:1]
		delete(config, "right_key")
	}
	s := &Stream{origin: Fingerprint(o.Kind, output, scope.canonical("", config), keys, rows), Columns: map[string]string{}, Sources: sourcesOf(inputs)}
	for _, name := range OutputSchema(o, output).Names() {
		passed := cmp.Or(scope.input(name), scope.input(strings.TrimPrefix(name, prefix)))
		switch {
		case o.Kind == udf.Kind:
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

func (t *Tracer) configOf(o *jobgraph.Operator) map[string]any {
	config := map[string]any{}
	d := json.NewDecoder(bytes.NewReader(o.Config))
	d.UseNumber()
	_ = d.Decode(&config) // some operators have no configuration
	switch {
	case o.Kind == over.Kind:
		delete(config, "changes") // it follows from the input, and plan version 1 omits it
		return config
	case o.Kind != udf.Kind:
		return config
	case t.purpose == OfState:
		return map[string]any{"function": config["function"], "broadcast": config["broadcast"]}
	}
	return nil
}

// scope resolves the column names in the configuration of an operator.
type scope struct {
	purpose  Purpose
	inputs   []*Stream
	tuning   []string          // the fields that do not define the result
	results  map[string]string // the lineage of the columns that the operator computes, by name
	external bool              // the right key names columns of an external table
}

// input returns the lineage of an input column, or an empty string if there is no such column.
func (s *scope) input(name string) string {
	var parts []any
	shapes := ""
	for i, in := range s.inputs {
		if value, ok := in.Columns[name]; ok {
			column, shape := splitShape(value)
			parts, shapes = append(parts, i, column), shapes+shape
		}
	}
	if parts == nil {
		return ""
	}
	return Fingerprint(parts...) + shapes
}

// extractResults removes the definitions of output columns from a configuration, and records their lineage.
func (s *scope) extractResults(config map[string]any) {
	calls := map[string]string{}
	for field, value := range config {
		list, isList := value.([]any)
		if !isList {
			list = []any{value}
		}
		defining := 0
		for i, item := range list {
			switch item := item.(type) {
			case string:
				if slices.Contains(resultFields, field) {
					calls[item], defining = Fingerprint(field, i), defining+1
				}
			case map[string]any:
				as := "as"
				if field == "measures" {
					as = "name"
				}
				if name, _ := item[as].(string); name != "" && isList {
					definition := maps.Clone(item)
					delete(definition, as)
					calls[name], defining = Fingerprint(field, s.canonical(field, definition)), defining+1
				}
			}
		}
		if value == nil || defining == len(list) {
			delete(config, field)
		}
	}
	s.results = calls
	delete(s.results, "")
}

// canonical returns a configuration value without tuning, and with column names replaced by their lineage.
func (s *scope) canonical(field string, value any) any {
	switch v := value.(type) {
	case string:
		column := cmp.Or(s.input(v), s.results[v])
		if column != "" && slices.Contains(columnFields, field) && (field != "right_key" || !s.external) {
			return column
		}
		return []string{v, s.input(v)} // in case that it names a column
	case []any:
		out := make([]any, len(v))
		for i, item := range v {
			out[i] = s.canonical(field, item)
		}
		return out
	case map[string]any:
		out := map[string]any{}
		for name, item := range v {
			switch {
			case slices.Contains(s.tuning, name), slices.Contains(codeFields, name) && s.purpose == OfState:
			case name == "type", name == "value" && v["op"] == string(expr.OpConstant):
				out[name] = item
			case name == "name" && v["op"] == string(expr.OpColumn):
				out[name] = s.canonical("column", item)
			default:
				out[name] = s.canonical(name, item)
			}
		}
		return out
	}
	return value
}
