package database

import (
	"context"
	"slices"

	"github.com/weirstream/weir/platform/record/batch"
)

// In a snapshot of a table that references itself, half of the rows can precede their parents. Isolating them would take
// several statements per row and keep all of them in memory, so a large transaction is written twice instead: first
// without its nullable references, and then unchanged.

// minTwoPassBytes is the compressed size from which a part is written twice.
const minTwoPassBytes = 8 << 10

func (p *part) large() bool {
	size := 0
	for _, t := range p.transactions {
		for _, chunk := range t.Chunks {
			size += len(chunk)
		}
	}
	return size >= minTwoPassBytes || p.spilled()
}

// throughLastCycle returns the ordered parts up to the last part that is referenced by itself or by an earlier part.
func throughLastCycle(parts []*part) []*part {
	var parents []string
	end := 0
	for i, p := range parts {
		for _, key := range p.sink.relation.ForeignKeys {
			parents = append(parents, key.Parent)
		}
		if slices.Contains(parents, p.sink.relation.Name) {
			end = i + 1
		}
	}
	return parts[:end]
}

// writeDetached is the first pass. It skips tables without a key, whose rows would be inserted twice.
func writeDetached(ctx context.Context, parts []*part) error {
	for _, p := range parts {
		if _, ok := p.to.own.(Detacher); !ok || len(p.sink.cfg.Key) == 0 {
			continue
		}
		if err := p.unpublished.each(ctx, upserts|deletes, func(b *batch.Batch, rows []int32, s Statements) error {
			detacher := part{to: p.to, statements: s, detaching: true}
			return detacher.inSteps(rows, func(some []int32) error { return detacher.execute(ctx, b, some) })
		}); err != nil {
			return err
		}
	}
	return nil
}
