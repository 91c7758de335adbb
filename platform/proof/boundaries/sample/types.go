// Package sample generates types and edge values in the model of package metamorphic, and converts them to and from
// batches and text.
package sample

import (
	"math/rand/v2"
	"slices"

	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// Generator makes random choices.
type Generator struct{ *rand.Rand }

// New returns a generator whose choices depend only on the seed.
func New(seed uint64) Generator { return Generator{rand.New(rand.NewPCG(seed, 0))} }

// Pick returns one of the items.
func Pick[T any](g Generator, items ...T) T { return items[g.IntN(len(items))] }

// OneIn returns true with a probability of 1/n.
func (g Generator) OneIn(n int) bool { return g.IntN(n) == 0 }

// IsNested reports whether values of a type contain other values.
func IsNested(t model.Type) bool { return len(t.Fields) > 0 }

// IsText reports whether values of a type are strings.
func IsText(t model.Type) bool { return t.Is(model.Char, model.Varchar, model.String, model.Variant) }

// Type returns a type of a kind, with random parameters and scalar parts.
func (g Generator) Type(kind model.Kind) model.Type {
	t := model.Of(kind)
	switch kind {
	case model.Decimal: // formats change their encoding after 9 and 18 digits
		t.Precision = Pick(g, 1, 9, 10, 18, 19, 38, 38, 1+g.IntN(38))
		t.Scale = Pick(g, 0, t.Precision, g.IntN(t.Precision), g.IntN(t.Precision))
	case model.Char, model.Varchar:
		t.Precision = 3
	case model.Time, model.Timestamp, model.TimestampLTZ:
		t.Precision = Pick(g, 0, 3, 6, 6)
	case model.Array:
		t.Fields = []model.Type{g.scalarType()}
	case model.Multiset:
		t.Fields = []model.Type{g.keyType()}
	case model.Map:
		t.Fields = []model.Type{g.keyType(), g.scalarType()}
	case model.Struct:
		t.Fields = []model.Type{g.scalarType(), g.scalarType()}
	}
	return t
}

func (g Generator) scalarType() model.Type {
	for {
		if t := g.Type(Pick(g, model.Kinds...)); !IsNested(t) {
			return t
		}
	}
}

func (g Generator) keyType() model.Type {
	return g.Type(Pick(g, model.String, model.String, model.String, model.Int, model.BigInt, model.Bytes, model.Date, model.Decimal))
}

// Nest returns an array, map or row type that contains t.
func (g Generator) Nest(t model.Type) model.Type {
	outer := g.Type(Pick(g, model.Array, model.Map, model.Struct))
	outer.Fields[len(outer.Fields)-1] = t
	return outer
}

// AnyType reports whether t or one of its parts satisfies a condition.
func AnyType(t model.Type, condition func(model.Type) bool) bool {
	return condition(t) || slices.ContainsFunc(t.Fields, func(part model.Type) bool { return AnyType(part, condition) })
}

// AnyValue reports whether v or one of its parts satisfies a condition.
func AnyValue(t model.Type, v model.Value, condition func(model.Type, model.Value) bool) bool {
	found := condition(t, v)
	switch v := v.(type) {
	case model.Row:
		for i, item := range v {
			found = found || AnyValue(PartType(t, i), item, condition)
		}
	case model.Entries:
		for _, entry := range v {
			found = found || AnyValue(t.Fields[0], entry[0], condition) || AnyValue(t.MapValue(), entry[1], condition)
		}
	}
	return found
}

// PartType returns the type of an element of an array, or of a field of a row.
func PartType(t model.Type, i int) model.Type { return t.Fields[min(i, len(t.Fields)-1)] }
