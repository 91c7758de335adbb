package jobgraph

import (
	"bytes"
	"fmt"
	"slices"
)

// Leeway specifies, per operator kind, what may differ between two graphs if tasks are to be hot swapped with their
// state.
type Leeway map[string]Free

// Free is the set of operator properties that may differ.
type Free uint8

// The properties that may differ.
const (
	Config Free = 1 << iota // the configuration may change
	Name                    // no state is stored under the operator's name
)

// Alike reports whether two graphs differ only as the leeway allows.
func Alike(a, b *Graph, free Leeway) bool { return Unlike(a, b, free) == "" }

// Unlike returns the first difference that prevents a hot swap from one graph to another, or an empty string if there is
// none.
func Unlike(a, b *Graph, free Leeway) string {
	x, y := a.common(free), b.common(free)
	one, errA := Encode(x)
	other, errB := Encode(y)
	if errA == nil && errB == nil && bytes.Equal(one, other) {
		return ""
	}
	if why := x.missing(y); why != "" {
		return why + " is new"
	}
	if why := y.missing(x); why != "" {
		return why + " was removed"
	}
	for i := range y.Stages {
		for j := range y.Stages[i].Operators {
			o := &y.Stages[i].Operators[j]
			at, old, ok := x.Operator(o.ID)
			if !ok {
				continue
			}
			if why := unlike(old, o, x.Stages[at].Parallelism, y.Stages[i].Parallelism); why != "" {
				return why
			}
		}
	}
	return "the connections between operators changed"
}

// missing names the first operator of another graph that this one does not have.
func (g *Graph) missing(in *Graph) string {
	for i := range in.Stages {
		for j := range in.Stages[i].Operators {
			o := &in.Stages[i].Operators[j]
			if _, _, ok := g.Operator(o.ID); !ok {
				return "operator " + o.ID
			}
		}
	}
	return ""
}

func unlike(old, now *Operator, was, is int) string {
	switch {
	case was != is:
		return fmt.Sprintf("parallelism changed from %d to %d", was, is)
	case old.Kind != now.Kind:
		return fmt.Sprintf("operator %s changed from kind %s to %s", now.ID, old.Public().Kind, now.Public().Kind)
	case !bytes.Equal(old.Config, now.Config):
		return "operator " + now.ID + " has a different configuration"
	case !slices.Equal(old.Inputs, now.Inputs) || !slices.Equal(old.Outputs, now.Outputs):
		return "operator " + now.ID + " has different columns"
	case !slices.Equal(old.State, now.State) || Rekeyed(old.Key, now.Key):
		return "operator " + now.ID + " has a different state layout"
	}
	return ""
}

// common returns the graph without the properties that may differ. An operator whose name is ignored is identified by its kind.
func (g *Graph) common(free Leeway) *Graph {
	out := *g
	out.Version = FormatVersion
	out.Stages = slices.Clone(g.Stages)
	seen := map[string]int{}
	for i := range out.Stages {
		s := &out.Stages[i]
		s.Operators = slices.Clone(s.Operators)
		for j := range s.Operators {
			o := &s.Operators[j]
			o.Label, o.Line, o.Incomplete, o.Declared = "", 0, false, nil
			may := free[o.Kind]
			if may&Config != 0 {
				o.Config = []byte("null")
			} else if c, err := canonical(o.Config); err == nil {
				o.Config = c
			}
			if may&Name != 0 && len(o.State) == 0 && len(o.Key) == 0 {
				seen[o.Kind]++
				name := fmt.Sprintf("%s %d", o.Kind, seen[o.Kind])
				if s.Name == o.ID {
					s.Name = name
				}
				o.ID = name
			}
		}
	}
	return &out
}
