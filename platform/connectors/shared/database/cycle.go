package database

import (
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// Rows that reference each other cannot be inserted or deleted one at a time. The source has either deferred its foreign
// keys or set a reference to NULL in between, and the sink does the same.

// Detacher is implemented by Statements that can break a cycle of foreign keys.
type Detacher interface {
	// Detach upserts rows with NULL in their nullable foreign key columns. For a delete, it sets those columns of the stored
	// row to NULL. The caller then writes all of the rows or rolls back.
	Detach(ctx context.Context, b *batch.Batch, rows []int32) error
}

// Deferrer is a Link whose database can defer constraints.
type Deferrer interface {
	// DeferConstraints postpones the checks of deferrable constraints in the open transaction.
	DeferConstraints(ctx context.Context) error
	// CheckConstraints runs the postponed checks, and ends the deferral.
	CheckConstraints(ctx context.Context) error
}

// waitingRows are rows by the index of their part.
type waitingRows [][]connector.RefusedRow

func waitingIn(parts []*part) waitingRows {
	rows := make(waitingRows, len(parts))
	for i, p := range parts {
		rows[i] = p.waiting
	}
	return rows
}

func (w waitingRows) assign(parts []*part) {
	for i, p := range parts {
		p.waiting = w[i]
	}
}

func (w waitingRows) count() (n int) {
	for _, rows := range w {
		n += len(rows)
	}
	return n
}

func violatesForeignKey(row connector.RefusedRow) bool {
	var conflict Conflict
	return errors.As(row.Why, &conflict) && !conflict.Unique && !errors.Is(row.Why, errWouldCascade)
}

// breakReferenceCycles writes the waiting rows that satisfy their foreign keys only if they are written together.
func breakReferenceCycles(ctx context.Context, parts []*part) error {
	if !slices.ContainsFunc(slices.Concat(waitingIn(parts)...), violatesForeignKey) {
		return nil
	}
	if err := retryDeferred(ctx, parts); err != nil {
		return err
	}
	if cyclic, err := haveReferenceCycle(ctx, parts); err != nil || !cyclic {
		return err
	}
	before := waitingIn(parts).count()
	if err := retryDetached(ctx, parts); err != nil || waitingIn(parts).count() == before {
		return err
	}
	return retryRounds(ctx, parts) // other rows can depend on those of the cycle
}

// retryDeferred retries the waiting rows with deferred constraints, and rolls back if they are violated in the end.
func retryDeferred(ctx context.Context, parts []*part) error {
	to, before := parts[0].to, waitingIn(parts)
	d, ok := to.Link.(Deferrer)
	if !ok {
		return nil
	}
	err := to.Run(ctx, beginCycle)
	if err == nil {
		err = d.DeferConstraints(ctx)
	}
	if err == nil {
		err = retryRounds(ctx, parts)
	}
	if err == nil {
		err = d.CheckConstraints(ctx)
	}
	if err == nil || to.Refusal(err) == nil {
		return err
	}
	before.assign(parts)
	return to.Run(ctx, undoCycle)
}

// haveReferenceCycle reports whether the foreign keys of the tables with waiting rows form a cycle.
func haveReferenceCycle(ctx context.Context, parts []*part) (bool, error) {
	var keys []ForeignKey
	for _, p := range parts {
		if link, ok := p.to.Link.(Joiner); ok && len(p.waiting) > 0 {
			own, err := link.ForeignKeys(ctx)
			if err != nil {
				return false, err
			}
			keys = append(keys, own...)
		}
	}
	for { // remove the references to tables that reference nothing
		left := slices.DeleteFunc(slices.Clone(keys), func(key ForeignKey) bool {
			return !slices.ContainsFunc(keys, func(next ForeignKey) bool { return next.Child == key.Parent })
		})
		if len(left) == len(keys) {
			return len(keys) > 0, nil
		}
		keys = left
	}
}

// retryDetached detaches the rows that violate a foreign key, and writes them again. If some still fail, it rolls back and
// continues without them, so that a rejected row keeps its stored values.
func retryDetached(ctx context.Context, parts []*part) error {
	to, candidates, rejected := parts[0].to, make(waitingRows, len(parts)), make(waitingRows, len(parts))
	for i, p := range parts {
		_, ok := p.statements.(Detacher)
		for _, row := range p.waiting {
			if ok && len(p.sink.cfg.Key) > 0 && violatesForeignKey(row) {
				candidates[i] = append(candidates[i], row)
			} else {
				rejected[i] = append(rejected[i], row)
			}
		}
	}
	for round := 0; round < maxConflictRounds && candidates.count() > 0; round++ {
		if err := to.Run(ctx, beginCycle); err != nil {
			return err
		}
		for _, detaching := range []bool{true, false} {
			candidates.assign(parts)
			for _, p := range parts {
				p.detaching = detaching
			}
			if err := retryRounds(ctx, parts); err != nil {
				return err
			}
		}
		failed := waitingIn(parts)
		if failed.count() == 0 {
			rejected.assign(parts)
			return nil
		}
		if err := to.Run(ctx, undoCycle); err != nil {
			return err
		}
		for i := range parts {
			rejected[i], candidates[i] = append(rejected[i], failed[i]...), without(candidates[i], failed[i])
		}
	}
	for i, p := range parts {
		p.waiting = append(rejected[i], candidates[i]...)
	}
	return nil
}
