package database

import (
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// A collation can make different keys equal, so that an upsert would overwrite the row of another key. A sink rejects such an
// upsert, unless the same transaction deletes the stored spelling. With several writers, that delete can arrive later, which a
// writer cannot tell from a collision. Without ExactKeysField, their upserts therefore replace the spelling.

// ErrKeyCollision is the reason for such a rejection.
var ErrKeyCollision error = Conflict{Unique: true, Err: errors.New("the table has a row whose key is spelled differently, but is equal in the key column's collation; " +
	"give the column a binary collation, or normalize the key in the query")}

// Respeller is implemented by Statements that can return ErrKeyCollision.
type Respeller interface {
	// Respell is like Write, but replaces the rows whose keys are spelled differently.
	Respell(ctx context.Context, b *batch.Batch, rows []int32) error
}

// resolveCollisions decides the waiting rows with ErrKeyCollision, for which waiting would not help.
func (p *part) resolveCollisions(ctx context.Context) error {
	colliding := slices.DeleteFunc(slices.Clone(p.waiting), func(row connector.RefusedRow) bool { return !errors.Is(row.Why, ErrKeyCollision) })
	if len(colliding) == 0 {
		return nil
	}
	p.waiting = without(p.waiting, colliding)
	return p.respell(ctx, colliding)
}

// respell writes the rows that replace a key whose delete is blocked by a foreign key, and rejects the others. Each replacement
// makes one such delete succeed, because the delete then matches no row.
func (p *part) respell(ctx context.Context, rows []connector.RefusedRow) error {
	r, ok := p.statements.(Respeller)
	before := p.waiting
	if !ok || !slices.ContainsFunc(before, func(row connector.RefusedRow) bool { return kindOf(row.Of, row.Row) == deletes }) {
		p.invalid = append(p.invalid, rows...)
		return nil
	}
	if err := p.to.Run(ctx, beginCycle); err != nil {
		return err
	}
	err := eachBatch(rows, func(b *batch.Batch, numbers []int32, _ []connector.RefusedRow) error {
		return r.Respell(ctx, b, numbers)
	})
	if err == nil {
		p.guardsDeletes = true
		err = p.retryWaiting(ctx, true)
		p.guardsDeletes = false
	}
	if err == nil && len(before)-len(p.waiting) >= len(rows) || err != nil && p.to.rejection(err) == nil {
		return err
	}
	p.waiting = before
	if err := p.to.Run(ctx, undoCycle); err != nil || len(rows) == 1 {
		p.invalid = append(p.invalid, rows...)
		return err
	}
	if err := p.respell(ctx, rows[:len(rows)/2]); err != nil {
		return err
	}
	return p.respell(ctx, rows[len(rows)/2:])
}
