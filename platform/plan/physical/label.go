package physical

import (
	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Label describes an operator of a SQL pipeline for users, for example "GROUP BY city: SUM(amount)". It is empty for
// other operators, whose IDs were chosen by users.
func Label(o *jobgraph.Operator) string {
	if o.Label != "" {
		return o.Label
	}
	if registry.Of(o.Kind).Origin != registry.SQL || !IsGeneratedID(o.ID) {
		return ""
	}
	return registry.Label(o)
}

// generatedID matches the IDs that the SQL compiler and the planner assign.
var generatedID = lazyregexp.New(`_[0-9a-f]{10}($|\.)|^(table|key|before|last)\.`)

// IsGeneratedID reports whether an operator ID was assigned by Weir, and therefore means nothing to users.
func IsGeneratedID(id string) bool { return generatedID.MatchString(id) }

// Title returns the label of an operator with its line of SQL, or its ID if it has no label.
func Title(o *jobgraph.Operator) string {
	labeled := *o
	labeled.Label = Label(o)
	return labeled.Title()
}
