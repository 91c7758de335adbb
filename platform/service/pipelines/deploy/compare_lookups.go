package deploy

import (
	"cmp"
	"encoding/json"

	"github.com/weirstream/weir/abi/schema"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/plan/lineage"
)

// lookup is the external table of a lookup join. Lineage omits its options, because they do not invalidate any state.
type lookup struct {
	kind    string
	options map[string]any
	columns *schema.Schema
}

func lookupsOf(r *result) (all []lookup) {
	for _, o := range r.upstream {
		c := registry.FactsOf(o).Lookup
		if c == nil {
			continue
		}
		columns, err := schema.Parse(c.Columns)
		if l := (lookup{kind: c.Connector, columns: columns}); err == nil && json.Unmarshal(c.Options, &l.options) == nil {
			all = append(all, l)
		}
	}
	return all
}

// changeSince describes what makes a lookup find other rows than an earlier one, or returns an empty string.
func (l lookup) changeSince(old lookup) string {
	spec, columns := connectors.LookupSpec(l.kind), commonColumns(old.columns, l.columns)
	was, is := spec.Settings(old.options, columns), spec.Settings(l.options, columns)
	if lineage.LocationOf(old.kind, was) != lineage.LocationOf(l.kind, is) {
		return "its table"
	}
	if option := was.Changed(is, readingRoles...); option != "" {
		return "option " + option
	}
	return ""
}

// changedLookup describes the first change to the lookups of a result whose lineage is unchanged, or returns an empty string.
func changedLookup(previous, r *result) (change string) {
	before, after := lookupsOf(previous), lookupsOf(r)
	for i := range min(len(before), len(after)) {
		change = cmp.Or(change, after[i].changeSince(before[i]))
	}
	return change
}
