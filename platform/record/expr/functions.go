package expr

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/weirstream/weir/platform/record/sqltype"
)

// Function defines a SQL operation for binding, documentation, completion and execution. Stored
// plans contain its name, so the name must never change.
type Function struct {
	Name    string
	Args    string // for documentation, as in "text, start[, length]"; empty for operators
	Doc     string
	Example string // an expression without columns
	Answer  string // the example's value as a string, or NULL
	Impure  bool   // the function is non-deterministic

	least, most int // the number of arguments; most is -1 for no limit
	bind        func(b *binding) (sqltype.Type, error)
	run         kernel
	prepare     func(u *unit) error
	lazy        bool // arguments after the first are evaluated only if required
	// expand replaces bind for a function that is defined in terms of other expressions.
	expand func(zone string, args []*Node) (*Node, error)
}

// binding is a call whose arguments have types and whose result has none yet.
type binding struct {
	name string
	args []*Node
	zone string // of the session
	used bool   // the result depends on the zone

	coercion Coercion
}

// Call binds a function to its arguments. It inserts implicit casts and infers the result type.
func Call(name string, zone string, args ...*Node) (*Node, error) {
	return Coercion{Zone: zone}.Call(name, args...)
}

// Call binds a function to its arguments.
func (c Coercion) Call(name string, args ...*Node) (*Node, error) {
	f := lookup(strings.ToUpper(name))
	if f == nil {
		return nil, &UnknownError{name}
	}
	if len(args) < f.least || f.most >= 0 && len(args) > f.most {
		return nil, fmt.Errorf("%s requires %s, got %d", f.Name, f.arity(), len(args))
	}
	if f.expand != nil {
		n, err := f.expand(c.Zone, slices.Clone(args))
		if err == nil && c.Collate != nil {
			n = c.collateExpansion(n, args)
		}
		return n, err
	}
	b := binding{name: f.Name, args: slices.Clone(args), zone: c.Zone, coercion: c}
	t, err := f.bind(&b)
	if err != nil {
		return nil, err
	}
	n := &Node{Op: OpCall, Name: b.name, Type: t, Args: b.args}
	if b.used {
		n.Zone = c.Zone
	}
	if strings.HasPrefix(n.Name, "REGEXP") {
		if err := c.checkPattern(n.Name, n.Args[1]); err != nil {
			return nil, err
		}
	}
	if !t.Nullable {
		n.Type.Nullable = returnsUndeclaredNull(n)
	}
	for i, a := range n.Args { // binding adds casts
		n.Args[i] = c.Correct(a)
	}
	if c.Collate != nil {
		n = c.Collate(n)
	}
	return c.Correct(n), nil
}

// UnknownError reports an unknown function.
type UnknownError struct{ Name string }

func (e *UnknownError) Error() string { return "unknown function " + e.Name }

// Functions returns the functions that have call syntax, by name.
func Functions() []*Function {
	lookup("")
	var out []*Function
	for _, name := range slices.Sorted(maps.Keys(table.byName)) {
		if f := table.byName[name]; f.Doc != "" {
			out = append(out, f)
		}
	}
	return out
}

func (f *Function) arity() string {
	switch {
	case f.least == f.most && f.most == 1:
		return "1 argument"
	case f.least == f.most:
		return fmt.Sprintf("%d arguments", f.most)
	case f.most < 0:
		return fmt.Sprintf("at least %d arguments", f.least)
	}
	return fmt.Sprintf("%d to %d arguments", f.least, f.most)
}

// want casts an argument to a type. An argument of the same kind keeps its length and precision.
func (b *binding) want(i int, t sqltype.Type) error {
	if i >= len(b.args) {
		return nil
	}
	a := b.args[i]
	if a.Type.Kind == t.Kind && t.Kind != sqltype.Decimal || t.Kind == sqltype.Varchar && a.Type.Kind == sqltype.Char || t.Kind == sqltype.Varbinary && a.Type.Kind == sqltype.Binary {
		return nil
	}
	fits := a.Type.Kind == sqltype.Null || t.Kind.Numeric() && a.Type.Kind.Numeric() ||
		t.Kind.Instant() && (a.Type.Kind.Instant() || a.Type.Kind == sqltype.Date) || a.Op == OpConstant && a.Type.Kind.Text() && t.Kind.Temporal()
	if !fits {
		return fmt.Errorf("argument %d of %s has type %s, expected %s; add a CAST", i+1, b.name, a.Type.Plain(), t.Plain())
	}
	if t.Kind == sqltype.Int && !strings.HasPrefix(b.name, "RAND") { // a seed can wrap around
		a = clamped(a)
	}
	n, err := Cast(a, t.Or(a.Type.Nullable), b.zone)
	if err == nil {
		b.args[i] = n
	}
	return err
}

// common casts the arguments from first on, every step-th of them, to the type that holds them all.
func (b *binding) common(first, step int) (sqltype.Type, error) {
	t := b.args[first].Type
	for i := first + step; i < len(b.args); i += step {
		next, ok := b.coercion.Common(t, b.args[i].Type)
		if !ok {
			if next, ok = b.literal(t, i); !ok {
				return t, fmt.Errorf("%s: types %s and %s have no common type", b.name, t.Plain(), b.args[i].Type.Plain())
			}
		}
		t = next
	}
	for i := first; i < len(b.args); i += step {
		n, err := b.coercion.Convert(b.name, b.args[i], t)
		if err != nil {
			return t, err
		}
		b.args[i] = n
	}
	return t, nil
}

// literal treats a string literal as a date or time if the other operand is one.
func (b *binding) literal(t sqltype.Type, i int) (sqltype.Type, bool) {
	other := b.args[i].Type
	switch {
	case t.Kind.Temporal() && b.args[i].Op == OpConstant && other.Kind.Text():
		if t.Kind.Instant() {
			t.Precision = 6
		}
		return t.Or(t.Nullable || other.Nullable), true
	case other.Kind.Temporal() && t.Kind.Text() && i == 1 && b.args[0].Op == OpConstant:
		return other.Or(t.Nullable || other.Nullable), true
	}
	return t, false
}

// nullable reports whether any argument is nullable.
func (b *binding) nullable() bool {
	return slices.ContainsFunc(b.args, func(a *Node) bool { return a.Type.Nullable })
}

// gives binds a function with fixed argument types, of which the last repeats.
func gives(result sqltype.Type, args ...sqltype.Type) func(*binding) (sqltype.Type, error) {
	return func(b *binding) (sqltype.Type, error) {
		for i := range b.args {
			if err := b.want(i, args[min(i, len(args)-1)]); err != nil {
				return result, err
			}
		}
		return result.Or(result.Nullable || b.nullable()), nil
	}
}

// table contains every operation by name. It is built on first use.
var table struct {
	once   sync.Once
	byName map[string]*Function
}

func lookup(name string) *Function {
	table.once.Do(func() {
		table.byName = map[string]*Function{}
		for _, list := range [][]Function{operators(), conditionals(), mathematics(), texts(), patterns(), encodings(), times(), timeTexts(), collections(), documents(), variants(), structuredObjects(), postgresFunctions(), templates(), inLists(), collations(), sortRecords(), sharedWithPostgres()} {
			for i := range list {
				table.byName[list[i].Name] = &list[i]
			}
		}
	})
	return table.byName[name]
}
