package database

import (
	"context"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// ON UPDATE CASCADE can change the key of a child row when its parent is written. A delete of the child's old key would then
// miss the row, so such tables and their descendants also receive their deletes before anything else is written.

// withUnstableKeys returns the ordered parts whose keys an upsert into another part can change, and their descendants.
func withUnstableKeys(parts []*part) (affected []*part) {
	for _, child := range parts {
		if slices.ContainsFunc(child.sink.relation.ForeignKeys, func(key ForeignKey) bool {
			return slices.ContainsFunc(parts, func(parent *part) bool {
				inChildKey, _ := child.countKeyColumns(key.Columns)
				inParentKey, all := parent.countKeyColumns(key.ParentColumns)
				return parent.sink.relation.Name == key.Parent && (inChildKey > 0 && inParentKey < all || slices.Contains(affected, parent))
			})
		}) {
			affected = append(affected, child)
		}
	}
	return affected
}

// countKeyColumns returns how many columns of a foreign key's list are in the sink's key, and the length of the list.
func (p *part) countKeyColumns(quoted string) (inKey, all int) {
	for name := range strings.SplitSeq(quoted, ", ") {
		if all++; slices.ContainsFunc(p.sink.cfg.Key, func(key string) bool { return strings.EqualFold(key, strings.Trim(name, "\"`")) }) {
			inKey++
		}
	}
	return inKey, all
}

// deleteEarly applies those deletes that are valid already and do not cascade. All deletes are repeated in their turn.
func deleteEarly(ctx context.Context, parts []*part) error {
	for _, p := range slices.Backward(parts) {
		if err := p.unpublished.each(ctx, deletes, func(b *batch.Batch, rows []int32, s Statements) error {
			guarded := part{to: p.to, statements: s, cascades: p.cascades, isolating: true, guardsDeletes: true}
			return guarded.inSteps(rows, func(some []int32) error { return guarded.attempt(ctx, b, some, new([]connector.RefusedRow)) })
		}); err != nil {
			return err
		}
	}
	return nil
}
