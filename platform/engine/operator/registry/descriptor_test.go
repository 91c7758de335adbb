package registry

import (
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/recursive"
)

// Without facts, every result that an operator computes would be treated as non-deterministic.
func TestOperatorsThatUsersWriteDeclareFacts(t *testing.T) {
	for i := range descriptors {
		if d := &descriptors[i]; d.Origin != Internal && d.facts == nil && d.Kind != recursive.Kind { // a pipeline cannot be recursive
			t.Errorf("%s declares no facts", d.Kind)
		}
	}
}
