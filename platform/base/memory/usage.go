package memory

import (
	"cmp"
	"slices"
)

// Usage is a snapshot of an account.
type Usage struct {
	Scope      Scope
	Name       string
	Used, Peak int64
	// Limit is the most that the account could hold now, given its own limit and its share; 0 means unlimited.
	Limit    int64
	Children []Usage // sorted by name, without operators
}

// Usage returns a snapshot of the account and its descendants.
func (a *Account) Usage() Usage {
	if a == nil {
		return Usage{}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.usage()
}

func (a *Account) usage() Usage {
	u := Usage{Scope: a.scope, Name: a.name, Used: a.used, Peak: a.peak}
	if available, binding := a.available(requiredShare); binding.ownLimit() > 0 {
		u.Limit = max(a.used+available, 1)
	}
	for c := range a.children {
		if c.scope != Operator {
			u.Children = append(u.Children, c.usage())
		}
	}
	slices.SortFunc(u.Children, func(x, y Usage) int { return cmp.Compare(x.Name, y.Name) })
	return u
}
