package query

import (
	"slices"

	"github.com/weirstream/weir/platform/record/expr"
)

// Shared emits the rows of its input. It marks a subplan with a non-deterministic call that a script reads several times.
// No rule moves anything across it, and all its copies keep the same columns, so they are lowered to the same operators.
type Shared struct {
	In      *Relation
	ids     []string // of the columns before pruning
	sharing *Sharing
	place   sharingPlace
}

// Inputs implements Op.
func (o *Shared) Inputs() []*Relation { return []*Relation{o.In} }

func (o *Shared) withInputs(in []*Relation) Op {
	c := *o
	c.In = in[0]
	return &c
}

func (*Shared) String() string { return "Shared" }

func (o *Shared) derive(r *Relation) { r.inherit(o.In) }

// Use records the columns that one reader requires, and returns all columns that any reader has required so far.
func (o *Shared) Use(required map[string]bool) (ids []string) {
	for position, id := range o.ids {
		column := sharedColumn{o.place, position}
		if required[id] {
			o.sharing.used[column] = true
		}
		if o.sharing.used[column] {
			ids = append(ids, id)
		}
	}
	return ids
}

// sharingLevel selects where a call is shared. Each level includes those before it, and blocks more optimizations.
type sharingLevel int

const (
	atCopy       sharingLevel = iota + 1 // the input of a subquery or of grouping sets, which the binder copies
	atReference                          // the result of a view or a WITH query
	atEvaluation                         // the relation that makes the call
)

type sharingPlace struct {
	level  sharingLevel
	offset int // in the script
}

type sharedColumn struct {
	place    sharingPlace
	position int
}

// Sharing selects the calls of a script whose subplans are Shared. Calls are identified by expr.Node.Site.
type Sharing struct {
	marks  MarkPolicy
	levels map[int]sharingLevel
	used   map[sharedColumn]bool
}

// Raise shares a call at the next level, and returns false if there is none. The script must then be bound again.
func (s *Sharing) Raise(site int) bool {
	if s.levels == nil {
		s.levels = map[int]sharingLevel{}
	}
	if s.levels[site] == atEvaluation {
		return false
	}
	s.levels[site]++
	s.used = map[sharedColumn]bool{}
	return true
}

// MarkPolicy decides Options.MarksSubqueries for the readers of shared subplans. Their copies are equal only if they agree.
type MarkPolicy int

// The policies.
const (
	MarksIfRequired MarkPolicy = iota
	MarksAlways
	MarksNever
)

// SetMarks changes the policy. The script must then be bound again.
func (s *Sharing) SetMarks(p MarkPolicy) { s.marks, s.used = p, map[sharedColumn]bool{} }

// Marks returns the policy for a query. The receiver can be nil.
func (s *Sharing) Marks(r *Relation) MarkPolicy {
	isShared := func(r *Relation) bool {
		_, ok := r.Op.(*Shared)
		return ok
	}
	if !s.Active() || r == nil || !r.Contains(isShared) {
		return MarksIfRequired
	}
	return s.marks
}

// Active reports whether any call is shared. The receiver can be nil.
func (s *Sharing) Active() bool { return s != nil && len(s.levels) > 0 }

// UsedColumns returns the number of columns that readers have required. Pruning is complete when it stops growing.
func (s *Sharing) UsedColumns() int { return len(s.used) }

// shared wraps a relation in Shared if it contains a call that is shared at the given level.
func (b *Binder) shared(r *Relation, level sharingLevel, offset int) *Relation {
	s := b.Options.Sharing
	if _, session := r.Op.(*Sessions); !s.Active() || session || r.grouped != nil { // GROUP BY must find its sessions
		return r
	}
	seen := map[*Relation]bool{}
	var contains func(r *Relation) bool
	contains = func(r *Relation) bool {
		if seen[r] {
			return false
		}
		seen[r] = true
		return slices.ContainsFunc(r.sites(), func(site int) bool { return s.levels[site] >= level }) ||
			level != atEvaluation && slices.ContainsFunc(r.Op.Inputs(), contains)
	}
	if !contains(r) {
		return r
	}
	return r.With(&Shared{In: r, ids: IDs(r.Columns), sharing: s, place: sharingPlace{level, offset}})
}

// sharedCall is like shared for a relation that can make a call itself.
func (b *Binder) sharedCall(r *Relation) *Relation {
	if !b.Options.Sharing.Active() || len(r.sites()) == 0 {
		return r
	}
	return b.shared(r, atEvaluation, r.sites()[0])
}

// sites returns the non-deterministic calls of a relation's own operation.
func (r *Relation) sites() (sites []int) {
	switch op := r.Op.(type) {
	case *Predict:
		return []int{op.Site}
	case *Apply:
		return []int{op.Site}
	}
	for _, e := range r.Expressions() {
		e.Walk(func(n *expr.Node) {
			if n.Site != 0 {
				sites = append(sites, n.Site)
			}
		})
	}
	return sites
}
