package aggfunc

import (
	"fmt"

	"github.com/weirstream/weir/platform/record/sqltype"
)

// Function documents an aggregate function.
type Function struct {
	Name, Doc string
	// Result returns the result type. ok is false if the function does not accept the argument type.
	Result func(arg sqltype.Type) (result sqltype.Type, ok bool)
}

func same(t sqltype.Type) (sqltype.Type, bool) { return t, true }

func numeric(t sqltype.Type) (sqltype.Type, bool) { return t, t.Kind.Numeric() }

func sumOf(t sqltype.Type) (sqltype.Type, bool) {
	if t.Kind == sqltype.Decimal {
		t.Precision = sqltype.MaxPrecision
	}
	return numeric(t)
}

// leastScale is the minimum scale of the mean of decimals.
const leastScale = 6

func meanOf(t sqltype.Type) (sqltype.Type, bool) {
	if t.Kind == sqltype.Decimal {
		t.Precision, t.Scale = sqltype.MaxPrecision, max(t.Scale, leastScale)
	}
	return numeric(t)
}

func sampleOf(t sqltype.Type) (sqltype.Type, bool) {
	t, ok := meanOf(t)
	return t.Null(), ok
}

func ordered(t sqltype.Type) (sqltype.Type, bool) {
	return t, t.Kind != sqltype.Variant && !t.Kind.Nested() && !t.Kind.Interval()
}

func count(sqltype.Type) (sqltype.Type, bool) { return sqltype.Of(sqltype.BigInt), true }

func text(t sqltype.Type) (sqltype.Type, bool) {
	return sqltype.String().Or(t.Nullable), t.Kind.Text()
}

// Functions contains all aggregate functions by name. Do not modify it.
var Functions = map[string]Function{
	"COUNT":        {"COUNT", "The number of rows, or the number of non-NULL values of the argument.", count},
	"SUM":          {"SUM", "The sum. The sum of integers is a BIGINT.", sumOf},
	"AVG":          {"AVG", "The arithmetic mean, returned in the same type as the argument. The mean of integers is truncated.", meanOf},
	"MIN":          {"MIN", "The minimum value.", ordered},
	"MAX":          {"MAX", "The maximum value.", ordered},
	"VAR_POP":      {"VAR_POP", "The population variance. Variances and standard deviations of integers are DOUBLE values.", meanOf},
	"VAR_SAMP":     {"VAR_SAMP", "The sample variance.", sampleOf},
	"STDDEV_POP":   {"STDDEV_POP", "The population standard deviation.", meanOf},
	"STDDEV_SAMP":  {"STDDEV_SAMP", "The sample standard deviation.", sampleOf},
	"FIRST_VALUE":  {"FIRST_VALUE", "The first value, in arrival order.", same},
	"LAST_VALUE":   {"LAST_VALUE", "The last value, in arrival order.", same},
	"LISTAGG":      {"LISTAGG", "The concatenation of all strings, joined with a comma or the given separator.", text},
	"ARRAY_AGG":    {"ARRAY_AGG", "An array of all values, in arrival order.", arrayOf},
	"COLLECT":      {"COLLECT", "A multiset of all values with their counts.", multisetOf},
	"PERCENTILE":   {"PERCENTILE", "The value at the given percentile, specified as a fraction and computed with linear interpolation.", percentileOf},
	"SINGLE_VALUE": {"SINGLE_VALUE", "The only value. Raises an error if there is more than one row.", single},
}

func arrayOf(t sqltype.Type) (sqltype.Type, bool) {
	return sqltype.Type{Kind: sqltype.Array, Elem: &t, Nullable: t.Nullable}, true
}

func multisetOf(t sqltype.Type) (sqltype.Type, bool) {
	return sqltype.Type{Kind: sqltype.Multiset, Elem: &t}, !t.Kind.Nested()
}

func percentileOf(t sqltype.Type) (sqltype.Type, bool) {
	return sqltype.Of(sqltype.Double).Null(), t.Kind.Numeric()
}

func single(t sqltype.Type) (sqltype.Type, bool) { return t.Null(), true }

// Synonyms contains the aliases of the functions. Do not modify it.
var Synonyms = map[string]string{"VARIANCE": "VAR_SAMP", "STDDEV": "STDDEV_SAMP", Approximate: "COUNT"}

// Approximate is the approximate distinct count, which Weir computes exactly.
const Approximate = "APPROX_COUNT_DISTINCT"

// TypeOf returns the result type of an aggregate. Without a key, the group can be empty, so the
// result can be null.
func TypeOf(fn string, arg sqltype.Type, keyed bool) (sqltype.Type, error) {
	f, ok := Functions[fn]
	if !ok {
		return arg, fmt.Errorf("unknown aggregate function %s", fn)
	}
	t, ok := f.Result(arg)
	if !ok {
		return t, fmt.Errorf("%s does not support type %s", fn, arg.Plain())
	}
	if !keyed && fn != "COUNT" && fn != "COLLECT" {
		t = t.Null()
	}
	return t, nil
}
