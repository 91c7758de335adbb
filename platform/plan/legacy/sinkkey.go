// Package legacy contains the code that only plan versions 1 and 2 use. Package planversion lists their differences.
package legacy

import (
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/ranking/rank"
	"github.com/weirstream/weir/platform/plan/physical"
)

// SinkKey returns the key that plan version 1 records for a sink without a key, if the sink reads a node without a unique key.
// After a top-N without a row number, that key ends in an empty name.
func SinkKey(input *physical.Node) []string {
	if _, ok := input.Config.(rank.Config); ok {
		return append(slices.Clone(input.Key[0]), "")
	}
	return nil
}
