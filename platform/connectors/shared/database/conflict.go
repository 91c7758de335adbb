package database

import (
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// A sink writes only the newest row of each key. That can violate a constraint even though every step of the
// original sequence was valid: a unique value moves from one row to another, or two rows swap theirs.
// Such rows are retried after the others, within the same transaction.

// maxConflictRounds bounds each way of retrying conflicting rows.
const maxConflictRounds = 8

// manyConflicts is the number of waiting rows from which cycles are broken after a single round. A long chain of conflicts
// loses only one row per round, while each round costs several statements per row.
const manyConflicts = 100

// The statements that enclose an attempt to break a cycle.
const (
	beginCycle = "SAVEPOINT weir_cycle"
	undoCycle  = "ROLLBACK TO SAVEPOINT weir_cycle"
)

// Conflict is a reason returned by Link.Refusal that depends on other rows, such as a unique violation.
type Conflict struct {
	Err    error
	Unique bool // another row holds the value, as opposed to a foreign key violation
}

func (c Conflict) Error() string { return c.Err.Error() }

// Unwrap returns the database's reason.
func (c Conflict) Unwrap() error { return c.Err }

// Vacater is implemented by Statements that can break a cycle of unique values.
type Vacater interface {
	// Vacate frees the unique values of the stored rows with these keys, if that is possible without side
	// effects. It derives distinct placeholder values from the numbers offset+1 to offset+len(rows). The caller then writes
	// all of the rows or rolls back.
	Vacate(ctx context.Context, b *batch.Batch, rows []int32, offset int) error
}

// resolveConflicts writes as many of the waiting rows as it can. Referenced tables must come first.
func resolveConflicts(ctx context.Context, parts []*part) error {
	many := waitingIn(parts).count() >= manyConflicts
	retry := retryRounds
	if many {
		retry = retryOnce
	}
	if err := retry(ctx, parts); err != nil {
		return err
	}
	if err := breakUniqueCycles(ctx, parts); err != nil {
		return err
	}
	if err := breakReferenceCycles(ctx, parts); err != nil || !many {
		return err
	}
	return retryRounds(ctx, parts)
}

// retryRounds retries the waiting rows for as long as that writes any.
func retryRounds(ctx context.Context, parts []*part) error {
	for range maxConflictRounds {
		before := waitingIn(parts).count()
		if err := retryOnce(ctx, parts); err != nil || waitingIn(parts).count() == before {
			return err
		}
	}
	return nil
}

// upsertsWait reports whether an upsert that may move a row to another parent has not been written.
func upsertsWait(parts []*part) bool {
	return slices.ContainsFunc(parts, func(p *part) bool {
		return p.gaveUp || p.childrenPending || slices.ContainsFunc(p.waiting, func(row connector.RefusedRow) bool { return kindOf(row.Of, row.Row) == upserts })
	})
}

// retryOnce retries the deletes from children to parents, then the other rows from parents to children.
func retryOnce(ctx context.Context, parts []*part) error {
	guard := upsertsWait(parts)
	for _, p := range slices.Backward(parts) {
		p.guardsDeletes = guard
		err := p.retryWaiting(ctx, true)
		if p.guardsDeletes = false; err != nil {
			return err
		}
	}
	for _, p := range parts {
		if err := p.retryWaiting(ctx, false); err != nil {
			return err
		}
	}
	return nil
}

// retryWaiting retries either the waiting deletes or the other waiting rows.
func (p *part) retryWaiting(ctx context.Context, deletes bool) error {
	var now, others []connector.RefusedRow
	for _, row := range p.waiting {
		if batch.TakesBack(row.Of.Kind(row.Row)) == deletes {
			now = append(now, row)
		} else {
			others = append(others, row)
		}
	}
	left, err := p.retry(ctx, now)
	p.waiting = slices.Concat(others, left)
	return err
}

// eachBatch calls do for each run of rows that belong to the same batch.
func eachBatch(rows []connector.RefusedRow, do func(b *batch.Batch, numbers []int32, group []connector.RefusedRow) error) error {
	for len(rows) > 0 {
		var numbers []int32
		for len(numbers) < len(rows) && rows[len(numbers)].Of == rows[0].Of {
			numbers = append(numbers, int32(rows[len(numbers)].Row))
		}
		if err := do(rows[0].Of, numbers, rows[:len(numbers)]); err != nil {
			return err
		}
		rows = rows[len(numbers):]
	}
	return nil
}

// retry writes rows again and returns those that are still rejected.
func (p *part) retry(ctx context.Context, rows []connector.RefusedRow) (left []connector.RefusedRow, err error) {
	err = eachBatch(rows, func(b *batch.Batch, numbers []int32, _ []connector.RefusedRow) error {
		attempt := func(some []int32) error { return p.attempt(ctx, b, some, &left) }
		if p.to.size.slow {
			return p.inSteps(numbers, attempt)
		}
		return attempt(numbers) // rows that depend on each other can be valid in one statement
	})
	return left, err
}

func violatesUniqueness(row connector.RefusedRow) bool {
	var conflict Conflict
	return errors.As(row.Why, &conflict) && conflict.Unique
}

// breakUniqueCycles frees unique values one table at a time, and then in all tables together, because the rows of one cycle
// can depend on those of another through a foreign key.
func breakUniqueCycles(ctx context.Context, parts []*part) error {
	for _, p := range parts {
		if err := retryVacated(ctx, parts, []*part{p}); err != nil {
			return err
		}
	}
	// A foreign key violation can hide a unique violation, so the reasons do not select the tables.
	blocked := slices.DeleteFunc(slices.Clone(parts), func(p *part) bool { return len(p.waiting) < 2 || len(p.sink.cfg.Key) == 0 })
	if len(blocked) < 2 {
		return nil
	}
	return retryVacated(ctx, parts, blocked)
}

// retryVacated vacates the waiting rows of some parts, and retries those of all parts. If a vacated row still fails, it rolls
// back and continues without vacating that row, so that a rejected row keeps its stored values.
func retryVacated(ctx context.Context, parts, some []*part) error {
	to, before, candidates := some[0].to, waitingIn(parts), waitingIn(some)
	if _, ok := some[0].statements.(Vacater); !ok {
		return nil
	}
	for range maxConflictRounds {
		vacated := candidates.count()
		if vacated < 2 || !slices.ContainsFunc(slices.Concat(candidates...), violatesUniqueness) {
			break
		}
		if err := to.Run(ctx, beginCycle); err != nil {
			return err
		}
		var err error
		for i := 0; i < len(some) && err == nil; i++ {
			err = some[i].vacate(ctx, candidates[i])
		}
		if err == nil {
			err = retryRounds(ctx, parts)
		}
		// A user who may not vacate rows still gets them as dead letters.
		if err != nil && to.Refusal(err) == nil && connector.ClassOf(err) == connector.Transient {
			return err
		}
		for i, p := range some {
			candidates[i] = without(candidates[i], p.waiting)
		}
		if err == nil && candidates.count() == vacated {
			return nil
		}
		before.assign(parts)
		if undo := to.Run(ctx, undoCycle); undo != nil || err != nil {
			return undo
		}
	}
	return nil
}

// vacate frees the unique values of some waiting rows, and moves these rows to the front.
func (p *part) vacate(ctx context.Context, rows []connector.RefusedRow) error {
	v, ok := p.statements.(Vacater)
	if !ok {
		return nil
	}
	p.waiting = slices.Concat(rows, without(p.waiting, rows))
	vacated := 0
	return eachBatch(rows, func(b *batch.Batch, numbers []int32, _ []connector.RefusedRow) error {
		vacated += len(numbers)
		return v.Vacate(ctx, b, numbers, vacated-len(numbers))
	})
}

// without returns rows except for some of them.
func without(rows, some []connector.RefusedRow) []connector.RefusedRow {
	type identity struct {
		of  *batch.Batch
		row int
	}
	excluded := make(map[identity]bool, len(some))
	for _, row := range some {
		excluded[identity{row.Of, row.Row}] = true
	}
	return slices.DeleteFunc(slices.Clone(rows), func(row connector.RefusedRow) bool { return excluded[identity{row.Of, row.Row}] })
}
