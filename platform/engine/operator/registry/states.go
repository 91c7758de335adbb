package registry

import (
	"fmt"

	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// States describes the keyed states of an operator to its backend.
func States(op *jobgraph.Operator) ([]state.Descriptor, error) {
	var out []state.Descriptor
	for _, s := range op.State {
		d := state.Descriptor{Name: s.Name, Form: state.Single, TTLMs: s.TTLMs}
		switch s.Form {
		case "hosted":
			d.Form, d.Paged = state.Entries, Of(op.Kind).Paged
		case jobgraph.InPanes:
			d.Form, d.Width = state.InPanes, s.Width
		}
		switch {
		case s.TTLMs == 0:
		case s.TTLOn == "read_write":
			d.TTLOn = state.TTLOnReadWrite
		case s.TTLOn == "write" || s.TTLOn == "":
			d.TTLOn = state.TTLOnWrite
		default:
			return nil, fmt.Errorf("state %s: unknown ttl_on value %q", s.Name, s.TTLOn)
		}
		out = append(out, d)
	}
	return append(out, Of(op.Kind).ImplicitStates...), nil
}
