package expr

import (
	"fmt"
	"unicode/utf8"

	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

func bindMap(b *binding) (sqltype.Type, error) {
	t := sqltype.Type{Kind: sqltype.Map}
	if len(b.args) == 0 || len(b.args)%2 != 0 {
		return t, fmt.Errorf("MAP requires an even number of arguments (key, value, ...)")
	}
	for i := range 2 {
		elem, err := b.common(i, 2)
		if err != nil {
			return t, err
		}
		if elem.Kind == sqltype.Null {
			return t, fmt.Errorf("cannot infer the type of a MAP from untyped NULLs; CAST one of them")
		}
		elem.Nullable = false
		for at := i; at < len(b.args); at += 2 {
			elem.Nullable = elem.Nullable || b.args[at].Type.Nullable
		}
		if i == 0 {
			t.Key = &elem
		} else {
			t.Elem = &elem
		}
	}
	return t, nil
}

// setEntry adds an entry to the parts of the unit's map, or replaces its value.
func (u *unit) setEntry(entries []Constant, key, value Constant) []Constant {
	for i := 0; i < len(entries); i += 2 {
		if sqlvalue.Equal(u.node.Type.Key, &entries[i], &key) {
			entries[i+1] = value
			return entries
		}
	}
	return append(entries, key, value)
}

func (b *binding) aMap() error {
	if b.args[0].Type.Kind != sqltype.Map {
		return fmt.Errorf("%s requires a map, got %s", b.name, b.args[0].Type.Plain())
	}
	return nil
}

func bindHalf(at int) func(*binding) (sqltype.Type, error) {
	return func(b *binding) (sqltype.Type, error) {
		t := b.args[0].Type
		if err := b.aMap(); err != nil {
			return t, err
		}
		elem := part(t, at)
		return sqltype.Type{Kind: sqltype.Array, Elem: &elem, Nullable: t.Nullable}, nil
	}
}

func half(at int) rowKernel {
	return func(e *Eval, u *unit, i int32, a []*Vector) {
		parts := a[0].Items[i].Parts
		out := e.parts(len(parts) / 2)
		for n := range out {
			out[n] = parts[2*n+at]
		}
		u.out.Items[i] = Constant{Parts: out}
	}
}

func bindEntries(b *binding) (sqltype.Type, error) {
	t := b.args[0].Type
	if err := b.aMap(); err != nil {
		return t, err
	}
	entry := sqltype.Type{Kind: sqltype.Row, Fields: []sqltype.Field{{Name: "key", Type: *t.Key}, {Name: "value", Type: *t.Elem}}, Nullable: true}
	return sqltype.Type{Kind: sqltype.Array, Elem: &entry, Nullable: t.Nullable}, nil
}

func bindPaired(b *binding) (sqltype.Type, error) {
	if err := b.arrays(2); err != nil {
		return integer, err
	}
	return sqltype.Type{Kind: sqltype.Map, Key: b.args[0].Type.Elem, Elem: b.args[1].Type.Elem, Nullable: b.nullable()}, nil
}

// mapOfText splits a string into a map by regular expressions.
func mapOfText(e *Eval, u *unit, i int32, a []*Vector) {
	patterns := [2]string{",", "="}
	for n := 1; n < len(a); n++ {
		patterns[n-1] = a[n].Texts[i]
	}
	known, _ := u.memory.(*[2]compiled)
	if known == nil {
		known = new([2]compiled)
		u.memory = known
	}
	between, equals := known[0].of(patterns[0], nil), known[1].of(patterns[1], nil)
	if between == nil || equals == nil {
		e.fail(i, "STR_TO_MAP: %q or %q is not a valid regular expression", clipped(patterns[0]), clipped(patterns[1]))
		u.null(e, i)
		return
	}
	var out []Constant
	for _, entry := range splitBy(between, a[0].Texts[i]) {
		key, value := entry, Constant{Null: true}
		if at := equals.find(entry); at != nil {
			key, value = entry[:at[0]], Constant{Text: entry[at[1]:]}
		}
		out = u.setEntry(out, Constant{Text: key}, value)
	}
	for _, re := range []*compiled{between, equals} {
		if re.late != nil {
			e.fail(i, "%v", re.late)
			re.late = nil
		}
	}
	u.out.Items[i] = Constant{Parts: out}
}

// splitBy returns the substrings between the matches of an expression.
func splitBy(re *compiled, s string) []string {
	var out []string
	for s != "" {
		at := re.find(s)
		if at == nil {
			return append(out, s)
		}
		if at[1] == 0 { // an empty match: after each character
			_, at[0] = utf8.DecodeRuneInString(s)
			at[1] = at[0]
		}
		out = append(out, s[:at[0]])
		if s = s[at[1]:]; s == "" && at[1] > at[0] {
			out = append(out, "")
		}
	}
	return out
}
