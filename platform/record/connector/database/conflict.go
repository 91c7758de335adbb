package database

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// A sink writes only the newest row of each key. That can violate a constraint even though every step of the
// original sequence was valid: a unique value moves from one row to another, or two rows swap theirs.
// Such rows are retried after the others, within the same transaction.

// maxConflictRounds bounds each of the two ways of retrying conflicting rows.
const maxConflictRounds = 8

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
	// effects. The caller then writes all of the rows or rolls back.
	Vacate(ctx context.Context, b *batch.Batch, rows []int32) error
}

// isolate writes batches in the open transaction and returns the rows that the database rejects.
func (t *target) isolate(ctx context.Context, s Statements, key []string, all []*batch.Batch) ([]connector.RefusedRow, error) {
	var invalid, conflicts []connector.RefusedRow
	for _, b := range all {
		var refused []connector.RefusedRow
		err := t.sift(ctx, s, b, Every(b), &refused)
		if err == nil && len(conflicts) > 0 {
			conflicts, err = withoutSuperseded(conflicts, b, key)
		}
		if err != nil {
			return nil, err
		}
		for _, row := range refused {
			if len(key) > 0 && errors.As(row.Why, new(Conflict)) {
				conflicts = append(conflicts, row)
			} else {
				invalid = append(invalid, row)
			}
		}
	}
	for range maxConflictRounds {
		left, err := t.retry(ctx, s, conflicts)
		if err != nil {
			return nil, err
		}
		stuck := len(left) == len(conflicts)
		if conflicts = left; stuck {
			break
		}
	}
	conflicts, err := t.breakCycles(ctx, s, conflicts)
	rejected := slices.Concat(invalid, conflicts)
	slices.SortFunc(rejected, func(a, b connector.RefusedRow) int {
		return cmp.Or(slices.Index(all, a.Of)-slices.Index(all, b.Of), a.Row-b.Row)
	})
	return rejected, err
}

// withoutSuperseded drops the rows whose key occurs in a later batch.
func withoutSuperseded(rows []connector.RefusedRow, later *batch.Batch, key []string) ([]connector.RefusedRow, error) {
	keyer, err := batch.NewKeyer(later.Schema, key)
	if err == nil {
		err = keyer.Encode(later)
	}
	if err != nil {
		return nil, err
	}
	newer := make(map[string]bool, later.Len())
	for i := range later.Len() {
		newer[string(keyer.Keys.Key(i))] = true
	}
	var left []connector.RefusedRow
	err = eachBatch(rows, func(b *batch.Batch, _ []int32, group []connector.RefusedRow) error {
		if err := keyer.Encode(b); err != nil {
			return err
		}
		physical := Every(b)
		for _, row := range group {
			if at, _ := slices.BinarySearch(physical, int32(row.Row)); !newer[string(keyer.Keys.Key(at))] {
				left = append(left, row)
			}
		}
		return nil
	})
	return left, err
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
func (t *target) retry(ctx context.Context, s Statements, rows []connector.RefusedRow) (left []connector.RefusedRow, err error) {
	err = eachBatch(rows, func(b *batch.Batch, numbers []int32, _ []connector.RefusedRow) error {
		return t.sift(ctx, s, b, numbers, &left)
	})
	return left, err
}

// breakCycles vacates the rows and writes them again. If some still fail, it rolls back and continues
// without them, so that a rejected row keeps its stored values. It returns the rejected rows.
func (t *target) breakCycles(ctx context.Context, s Statements, rows []connector.RefusedRow) ([]connector.RefusedRow, error) {
	v, ok := s.(Vacater)
	if !ok {
		return rows, nil
	}
	var rejected, candidates []connector.RefusedRow
	for _, row := range rows {
		if conflict := (Conflict{}); !errors.As(row.Why, &conflict) || !conflict.Unique || batch.TakesBack(row.Of.Kind(row.Row)) {
			rejected = append(rejected, row)
		} else {
			candidates = append(candidates, row)
		}
	}
	for round := 0; round < maxConflictRounds && len(candidates) > 1; round++ {
		if err := t.Run(ctx, "SAVEPOINT weir_cycle"); err != nil {
			return nil, err
		}
		failed := candidates
		err := eachBatch(candidates, func(b *batch.Batch, numbers []int32, _ []connector.RefusedRow) error {
			return v.Vacate(ctx, b, numbers)
		})
		if err == nil {
			failed, err = t.retry(ctx, s, candidates)
		}
		// A user who may not vacate rows still gets them as dead letters.
		if err != nil && t.Refusal(err) == nil && connector.ClassOf(err) == connector.Transient {
			return nil, err
		}
		if err == nil && len(failed) == 0 {
			return rejected, nil
		}
		if err := t.Run(ctx, "ROLLBACK TO SAVEPOINT weir_cycle"); err != nil {
			return nil, err
		}
		if err != nil {
			break
		}
		rejected, candidates = append(rejected, failed...), without(candidates, failed)
	}
	return append(rejected, candidates...), nil
}

// without returns rows except for a subsequence of them.
func without(rows, some []connector.RefusedRow) (left []connector.RefusedRow) {
	for _, row := range rows {
		if len(some) > 0 && some[0].Of == row.Of && some[0].Row == row.Row {
			some = some[1:]
		} else {
			left = append(left, row)
		}
	}
	return left
}
