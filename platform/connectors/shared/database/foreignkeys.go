package database

import (
	"context"
	"errors"

	"github.com/weirstream/weir/platform/record/batch"
)

// Relation describes a table's foreign keys.
type Relation struct {
	Name        string // qualified and quoted
	ForeignKeys []ForeignKey
}

// ForeignKey is a reference from one table to another. All names are quoted, and lists are separated by commas.
type ForeignKey struct {
	Child, Columns        string
	Parent, ParentColumns string
	// Cascades is set if deleting a parent row deletes or modifies its children.
	Cascades bool
	Nullable bool // at least one of Columns can be NULL
}

// ReferenceChecker is implemented by the Statements of a Joiner.
type ReferenceChecker interface {
	// Referenced reports whether a foreign key references any of the stored rows with these keys.
	Referenced(ctx context.Context, b *batch.Batch, rows []int32, by ForeignKey) (bool, error)
}

var errWouldCascade = Conflict{Err: errors.New("cannot delete the row while other changes are rejected, because the delete would cascade to child rows")}

// checkCascades fails with errWouldCascade if deleting rows would affect a table of the group. While an upsert is waiting, it
// may be about to give the children a new parent, and a cascade would remove them and their own children permanently.
func (p *part) checkCascades(ctx context.Context, b *batch.Batch, rows []int32) error {
	checker, ok := p.statements.(ReferenceChecker)
	if !ok || !p.guardsDeletes && !(p.gaveUp && kindOf(b, int(rows[0])) == deletes) {
		return nil
	}
	for _, key := range p.cascades {
		if referenced, err := checker.Referenced(ctx, b, rows, key); err != nil {
			return err
		} else if referenced {
			return errWouldCascade
		}
	}
	return nil
}

// ParentsFirst returns the items so that each follows the items whose tables it references, and otherwise in their order.
// A cycle is broken at a nullable reference if it has one, and otherwise at its first item.
func ParentsFirst[T any](items []T, relation func(T) Relation) []T {
	return sortByReferences(sortByReferences(items, relation, true), relation, false)
}

func sortByReferences[T any](items []T, relation func(T) Relation, withNullable bool) []T {
	byName := map[string][]int{}
	for i, item := range items {
		name := relation(item).Name
		byName[name] = append(byName[name], i)
	}
	out, visited := make([]T, 0, len(items)), make([]bool, len(items))
	var visit func(i int)
	visit = func(i int) {
		if visited[i] {
			return
		}
		visited[i] = true
		for _, key := range relation(items[i]).ForeignKeys {
			for _, parent := range byName[key.Parent] {
				if withNullable || !key.Nullable {
					visit(parent)
				}
			}
		}
		out = append(out, items[i])
	}
	for i := range items {
		visit(i)
	}
	return out
}
