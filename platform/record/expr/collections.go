package expr

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// collections returns the array, map and row functions.
func collections() []Function {
	array := func(name, args, doc, example, answer string, least, most int, run kernel) Function {
		return Function{Name: name, Args: args, Doc: doc, Example: example, Answer: answer, least: least, most: most, bind: bindSameArray, run: run}
	}
	sets := func(name, doc, example, answer string, keep func(element *sqltype.Type, second []Constant, v *Constant) bool, both bool) Function {
		return Function{Name: name, Args: "array, array", Doc: doc, Example: example, Answer: answer, least: 2, most: 2, bind: bindArrays,
			run: byRow(func(e *Eval, u *unit, i int32, a []*Vector) {
				x, y := a[0].Items[i].Parts, a[1].Items[i].Parts
				from := x
				if both {
					from = slices.Concat(x, y)
				}
				u.filter(e, i, from, func(v *Constant) bool { return keep(u.node.Type.Elem, y, v) }, true)
			})}
	}
	return []Function{
		{Name: "ARRAY", least: 0, most: -1, bind: bindArray, run: everyRow(together)},
		{Name: "MAP", least: 0, most: -1, bind: bindMap, run: everyRow(together)},
		{Name: "ROW", least: 1, most: -1, bind: bindRow, run: everyRow(together)},
		{Name: "FIELD", least: 2, most: 2, bind: bindField, run: byRow(field), prepare: prepareField},
		{Name: "ITEM", least: 2, most: 2, bind: bindItem, run: byRow(itemAt)},

		{Name: "CARDINALITY", Args: "array|map", Doc: "Returns the number of elements in an array or entries in a map.", Example: "CARDINALITY(ARRAY[1, 2])", Answer: "2", least: 1, most: 1, bind: bindSize,
			run: byRow(func(_ *Eval, u *unit, i int32, a []*Vector) {
				n := len(a[0].Items[i].Parts)
				if u.args[0].node.Type.Kind != sqltype.Array {
					n /= 2
				}
				u.out.Ints[i] = int64(n)
			})},
		{Name: "ELEMENT", Args: "array", Doc: "Returns the only element of an array, or NULL if the array is empty.", Example: "ELEMENT(ARRAY[5])", Answer: "5", least: 1, most: 1, bind: bindElement,
			run: byRow(func(e *Eval, u *unit, i int32, a []*Vector) {
				parts := a[0].Items[i].Parts
				if len(parts) > 1 {
					e.fail(i, "ELEMENT requires an array with at most one element, got %d", len(parts))
				}
				if len(parts) != 1 {
					u.null(e, i)
					return
				}
				u.give(e, i, &parts[0])
			})},
		{Name: "ARRAY_CONTAINS", Args: "array, value", Doc: "Returns whether the array contains the value.", Example: "ARRAY_CONTAINS(ARRAY[1, 2], 2)", Answer: "TRUE", least: 2, most: 2,
			bind: func(b *binding) (sqltype.Type, error) {
				t, err := bindWithElement(b)
				return boolean.Or(t.Nullable), err
			},
			run: everyRow(func(e *Eval, u *unit, i int32, a []*Vector) {
				if a[0].Null(i) {
					u.null(e, i)
					return
				}
				v := a[1].item(u.args[1].storage, i)
				u.out.Bools[i] = holds(&u.args[1].node.Type, a[0].Items[i].Parts, &v)
			})},
		{Name: "ARRAY_POSITION", Args: "array, value", Doc: "Returns the 1-based position of the first occurrence of the value, or 0 if it is not found.", Example: "ARRAY_POSITION(ARRAY['a', 'b'], 'b')", Answer: "2", least: 2, most: 2,
			bind: func(b *binding) (sqltype.Type, error) {
				_, err := bindWithElement(b)
				return integer.Or(b.nullable()), err
			},
			run: byRow(func(_ *Eval, u *unit, i int32, a []*Vector) {
				v := a[1].item(u.args[1].storage, i)
				u.out.Ints[i] = 1 + int64(slices.IndexFunc(a[0].Items[i].Parts, func(c Constant) bool { return sqlvalue.Equal(&u.args[1].node.Type, &c, &v) }))
			})},
		{Name: "ARRAY_APPEND", Args: "array, value", Doc: "Appends a value to the array.", Example: "ARRAY_APPEND(ARRAY[1], 2)", Answer: "[1, 2]", least: 2, most: 2, bind: bindGrown,
			run: everyRow(func(e *Eval, u *unit, i int32, a []*Vector) { u.grown(e, i, a, 0) })},
		{Name: "ARRAY_PREPEND", Args: "array, value", Doc: "Prepends a value to the array.", Example: "ARRAY_PREPEND(ARRAY[1], 2)", Answer: "[2, 1]", least: 2, most: 2, bind: bindGrown,
			run: everyRow(func(e *Eval, u *unit, i int32, a []*Vector) { u.grown(e, i, a, 1) })},
		{Name: "ARRAY_REMOVE", Args: "array, value", Doc: "Removes all occurrences of the value from the array.", Example: "ARRAY_REMOVE(ARRAY[1, 2, 1], 1)", Answer: "[2]", least: 2, most: 2, bind: bindWithElement,
			run: everyRow(func(e *Eval, u *unit, i int32, a []*Vector) {
				if a[0].Null(i) {
					u.null(e, i)
					return
				}
				v := a[1].item(u.args[1].storage, i)
				u.filter(e, i, a[0].Items[i].Parts, func(c *Constant) bool { return !sqlvalue.Equal(u.node.Type.Elem, c, &v) }, false)
			})},
		{Name: "ARRAY_CONCAT", Args: "array, …", Doc: "Concatenates the arrays.", Example: "ARRAY_CONCAT(ARRAY[1], ARRAY[2])", Answer: "[1, 2]", least: 1, most: -1, bind: bindArrays,
			run: byRow(func(_ *Eval, u *unit, i int32, a []*Vector) {
				var all []Constant
				for _, v := range a {
					all = append(all, v.Items[i].Parts...)
				}
				u.out.Items[i] = Constant{Parts: all}
			})},
		array("ARRAY_REVERSE", "array", "Returns the array in reverse order.", "ARRAY_REVERSE(ARRAY[1, 2])", "[2, 1]", 1, 1,
			byRow(func(_ *Eval, u *unit, i int32, a []*Vector) {
				out := slices.Clone(a[0].Items[i].Parts)
				slices.Reverse(out)
				u.out.Items[i] = Constant{Parts: out}
			})),
		array("ARRAY_DISTINCT", "array", "Removes duplicate elements from the array.", "ARRAY_DISTINCT(ARRAY[1, 2, 1])", "[1, 2]", 1, 1,
			byRow(func(e *Eval, u *unit, i int32, a []*Vector) {
				u.filter(e, i, a[0].Items[i].Parts, func(*Constant) bool { return true }, true)
			})),
		array("ARRAY_SLICE", "array, from[, to]", "Returns the elements between two 1-based positions. Negative positions count from the end.", "ARRAY_SLICE(ARRAY[1, 2, 3], 2, 3)", "[2, 3]", 2, 3, byRow(slice)),
		{Name: "ARRAY_SORT", Args: "array[, ascending[, nulls first]]", Doc: "Returns the array in sorted order.", Example: "ARRAY_SORT(ARRAY[3, 1, 2])", Answer: "[1, 2, 3]", least: 1, most: 3,
			bind: func(b *binding) (sqltype.Type, error) {
				t := b.args[0].Type
				err := b.arrays(1)
				for i := 1; i < len(b.args) && err == nil; i++ {
					err = b.want(i, boolean)
				}
				if err == nil && t.Elem.Kind.Nested() {
					err = fmt.Errorf("values of type %s cannot be ordered", t.Elem.Plain())
				}
				return t.Or(b.nullable()), err
			}, run: byRow(sorted)},
		{Name: "ARRAY_MAX", Args: "array", Doc: "Returns the largest element of the array.", Example: "ARRAY_MAX(ARRAY[3, 1])", Answer: "3", least: 1, most: 1, bind: bindExtremeElement, run: byRow(extremeOf(1))},
		{Name: "ARRAY_MIN", Args: "array", Doc: "Returns the smallest element of the array.", Example: "ARRAY_MIN(ARRAY[3, 1])", Answer: "1", least: 1, most: 1, bind: bindExtremeElement, run: byRow(extremeOf(-1))},
		sets("ARRAY_UNION", "Returns the distinct elements that are in either array.", "ARRAY_UNION(ARRAY[1, 2], ARRAY[2, 3])", "[1, 2, 3]", func(*sqltype.Type, []Constant, *Constant) bool { return true }, true),
		sets("ARRAY_EXCEPT", "Returns the distinct elements of the first array that are not in the second.", "ARRAY_EXCEPT(ARRAY[1, 2], ARRAY[2])", "[1]", func(t *sqltype.Type, y []Constant, v *Constant) bool { return !holds(t, y, v) }, false),
		sets("ARRAY_INTERSECT", "Returns the distinct elements that are in both arrays.", "ARRAY_INTERSECT(ARRAY[1, 2], ARRAY[2])", "[2]", holds, false),
		{Name: "ARRAY_JOIN", Args: "array, separator[, null_replacement]", Doc: "Joins the elements into a string. NULL elements are skipped unless a replacement is given.", Example: "ARRAY_JOIN(ARRAY['a', 'b'], '+')", Answer: "a+b", least: 2, most: 3,
			bind: func(b *binding) (sqltype.Type, error) {
				err := b.arrays(1)
				if err == nil && !b.args[0].Type.Elem.Kind.Text() {
					err = fmt.Errorf("%s requires an array of strings, got %s", b.name, b.args[0].Type.Elem.Plain())
				}
				for i := 1; i < len(b.args) && err == nil; i++ {
					err = b.want(i, text)
				}
				return text.Or(b.nullable()), err
			}, run: byRow(joinItems)},
		{Name: "MAP_KEYS", Args: "map", Doc: "Returns the keys of the map as an array.", Example: "MAP_KEYS(MAP['a', 1])", Answer: "[a]", least: 1, most: 1, bind: bindHalf(0), run: byRow(half(0))},
		{Name: "MAP_VALUES", Args: "map", Doc: "Returns the values of the map as an array.", Example: "MAP_VALUES(MAP['a', 1])", Answer: "[1]", least: 1, most: 1, bind: bindHalf(1), run: byRow(half(1))},
		{Name: "MAP_ENTRIES", Args: "map", Doc: "Returns the entries of the map as an array of (key, value) rows.", Example: "MAP_ENTRIES(MAP['a', 1])", Answer: "[(a, 1)]", least: 1, most: 1, bind: bindEntries,
			run: byRow(func(e *Eval, u *unit, i int32, a []*Vector) {
				parts := a[0].Items[i].Parts
				out := e.parts(len(parts) / 2)
				for n := range out {
					out[n] = Constant{Parts: parts[2*n : 2*n+2]}
				}
				u.out.Items[i] = Constant{Parts: out}
			})},
		{Name: "MAP_FROM_ARRAYS", Args: "keys, values", Doc: "Creates a map from an array of keys and an array of values.", Example: "MAP_FROM_ARRAYS(ARRAY['a'], ARRAY[1])", Answer: "{a=1}", least: 2, most: 2, bind: bindPaired,
			run: byRow(func(e *Eval, u *unit, i int32, a []*Vector) {
				keys, values := a[0].Items[i].Parts, a[1].Items[i].Parts
				if len(keys) != len(values) {
					e.fail(i, "MAP_FROM_ARRAYS requires arrays of equal length, got %d keys and %d values", len(keys), len(values))
					u.null(e, i)
					return
				}
				out := e.parts(2 * len(keys))
				for n := range keys {
					out[2*n], out[2*n+1] = keys[n], values[n]
				}
				u.out.Items[i] = Constant{Parts: out}
			})},
		{Name: "MAP_UNION", Args: "map, …", Doc: "Merges the maps. For duplicate keys, the last value wins.", Example: "MAP_UNION(MAP['a', 1], MAP['a', 2])", Answer: "{a=2}", least: 1, most: -1,
			bind: func(b *binding) (sqltype.Type, error) {
				t, err := b.common(0, 1)
				if err == nil && t.Kind != sqltype.Map {
					err = fmt.Errorf("%s requires maps, got %s", b.name, t.Plain())
				}
				return t.Or(b.nullable()), err
			},
			run: byRow(func(_ *Eval, u *unit, i int32, a []*Vector) {
				var out []Constant
				for _, v := range a {
					for parts := v.Items[i].Parts; len(parts) > 0; parts = parts[2:] {
						out = u.setEntry(out, parts[0], parts[1])
					}
				}
				u.out.Items[i] = Constant{Parts: out}
			})},
		{Name: "STR_TO_MAP", Args: "text[, entry_delimiter[, key_value_delimiter]]", Doc: "Parses a string such as a=1,b=2 into a map.", Example: "STR_TO_MAP('a=1,b=2')", Answer: "{a=1, b=2}", least: 1, most: 3,
			bind: gives(sqltype.Type{Kind: sqltype.Map, Key: nullText(), Elem: nullText(), Nullable: true}, text), run: byRow(mapOfText)},
		{Name: "SPLIT", Args: "text, separator", Doc: "Splits the string at the separator. If the separator is empty, the string is split into individual characters.", Example: "SPLIT('a,b', ',')", Answer: "[a, b]", least: 2, most: 2,
			bind: gives(sqltype.Type{Kind: sqltype.Array, Elem: nullText()}, text),
			run: byRow(func(e *Eval, u *unit, i int32, a []*Vector) {
				if a[0].Texts[i] == "" {
					u.out.Items[i] = Constant{}
					return
				}
				u.out.Items[i] = e.texts(strings.Split(a[0].Texts[i], a[1].Texts[i]))
			})},
	}
}

func nullText() *sqltype.Type {
	t := text.Null()
	return &t
}

func (e *Eval) texts(list []string) Constant {
	out := e.parts(len(list))
	for i, s := range list {
		out[i].Text = s
	}
	return Constant{Parts: out}
}

func bindRow(b *binding) (sqltype.Type, error) {
	t := sqltype.Type{Kind: sqltype.Row}
	for i, a := range b.args {
		if a.Type.Kind == sqltype.Null {
			return t, fmt.Errorf("field %d of ROW is an untyped NULL; CAST it to a type", i+1)
		}
		t.Fields = append(t.Fields, sqltype.Field{Name: "EXPR$" + strconv.Itoa(i), Type: a.Type})
	}
	return t, nil
}

// together combines the arguments into one nested value.
func together(e *Eval, u *unit, i int32, a []*Vector) {
	out := e.parts(len(a))
	for n, v := range a {
		out[n] = v.item(u.args[n].storage, i)
	}
	if u.node.Type.Kind == sqltype.Map {
		var distinct []Constant
		for ; len(out) > 0; out = out[2:] {
			distinct = u.setEntry(distinct, out[0], out[1])
		}
		out = distinct
	}
	u.out.Items[i] = Constant{Parts: out}
}

func bindField(b *binding) (sqltype.Type, error) {
	t := b.args[0].Type
	if t.Kind != sqltype.Row {
		return t, fmt.Errorf("%s has no fields", t.Plain())
	}
	name := b.args[1].Value.Text
	for _, f := range t.Fields {
		if f.Name == name {
			return f.Type.Or(f.Type.Nullable || t.Nullable), nil
		}
	}
	var names []string
	for _, f := range t.Fields {
		names = append(names, f.Name)
	}
	return t, fmt.Errorf("field %s not found; available fields: %s", name, strings.Join(names, ", "))
}

func prepareField(u *unit) error {
	name := u.args[1].node.Value.Text
	u.memory = slices.IndexFunc(u.args[0].node.Type.Fields, func(f sqltype.Field) bool { return f.Name == name })
	return nil
}

func field(e *Eval, u *unit, i int32, a []*Vector) {
	u.give(e, i, &a[0].Items[i].Parts[u.memory.(int)])
}

func bindItem(b *binding) (sqltype.Type, error) {
	t := b.args[0].Type
	switch t.Kind {
	case sqltype.Array:
		if !b.args[1].Type.Kind.Integer() {
			return t, fmt.Errorf("an array index must be an integer, got %s", b.args[1].Type.Plain())
		}
		if n := b.args[1]; n.Op == OpConstant && !n.Value.Null && n.Value.Int < 1 {
			return t, fmt.Errorf("array indexes start at 1, got %d", n.Value.Int)
		}
		return t.Elem.Null(), nil
	case sqltype.Map:
		if _, ok := sqltype.Common(*t.Key, b.args[1].Type); !ok {
			return t, fmt.Errorf("the keys of %s cannot be compared with %s", t.Plain(), b.args[1].Type.Plain())
		}
		t.Key = new(b.coercion.Widened(*t.Key, b.args[1]))
		return t.Elem.Null(), b.castCollection(t, *t.Key)
	case sqltype.Variant:
		if index := b.args[1].Type; !index.Kind.Integer() && !index.Kind.Text() {
			return t, fmt.Errorf("the index of a VARIANT must be an integer or a string, got %s", index.Plain())
		}
		b.name = variantItemName
		return t.Null(), nil
	}
	return t, fmt.Errorf("cannot subscript type %s: expected an array, a map or a VARIANT", t.Plain())
}

func itemAt(e *Eval, u *unit, i int32, a []*Vector) {
	parts := a[0].Items[i].Parts
	if u.args[0].node.Type.Kind == sqltype.Array {
		n := a[1].Ints[i]
		if n < 1 || n > int64(len(parts)) {
			u.null(e, i)
			return
		}
		u.give(e, i, &parts[n-1])
		return
	}
	key := a[1].item(u.args[1].storage, i)
	for n := 0; n < len(parts); n += 2 {
		if sqlvalue.Equal(&u.args[1].node.Type, &parts[n], &key) {
			u.give(e, i, &parts[n+1])
			return
		}
	}
	u.null(e, i)
}

func bindSize(b *binding) (sqltype.Type, error) {
	if t := b.args[0].Type; t.Kind != sqltype.Array && t.Kind != sqltype.Map && t.Kind != sqltype.Multiset {
		return t, fmt.Errorf("CARDINALITY does not accept %s; use CHAR_LENGTH for the length of a string", t.Plain())
	}
	return integer.Or(b.nullable()), nil
}
