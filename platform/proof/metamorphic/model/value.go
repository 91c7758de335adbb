package model

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
)

// Value is a SQL value:
//
//	nil       NULL
//	bool      BOOLEAN
//	int64     integers, days of a DATE, and microseconds of a time or a timestamp
//	float64   FLOAT and DOUBLE
//	*big.Rat  DECIMAL
//	string    strings, and the JSON text of a VARIANT
//	Binary    BYTES
//	Row       ARRAY and ROW
//	Entries   MAP and MULTISET
type Value = any

// Binary is a value of type BYTES.
type Binary string

// Row is a list of values.
type Row []Value

// Entries is a map, as pairs of a key and a value in any order.
type Entries []Row

// Key returns a text that is equal for values that are not distinct.
func Key(v Value) string { return text(v, false) }

// Text is like Key, but distinguishes -0.0 from 0.0.
func Text(v Value) string { return text(v, true) }

func text(v Value, signedZero bool) string {
	switch v := v.(type) {
	case nil:
		return "NULL"
	case float64:
		if v == 0 && !signedZero {
			v = 0
		}
		return strconv.FormatFloat(v, 'g', -1, 64)
	case *big.Rat:
		return v.RatString()
	case string:
		return strconv.Quote(v)
	case Binary:
		return fmt.Sprintf("x'%x'", string(v))
	case Row:
		return "(" + list(v, func(_ int, item Value) string { return text(item, signedZero) }) + ")"
	case Entries:
		parts := make([]string, len(v))
		for i, entry := range v {
			parts[i] = text(entry, signedZero)
		}
		slices.Sort(parts)
		return "{" + strings.Join(parts, ", ") + "}"
	}
	return fmt.Sprint(v)
}

// Pick returns the values of some columns.
func (r Row) Pick(columns []int) Row {
	out := make(Row, len(columns))
	for i, c := range columns {
		out[i] = r[c]
	}
	return out
}

// compare orders two values that are not NULL. NaN is greater than all other numbers.
func compare(a, b Value) int {
	switch a := a.(type) {
	case bool:
		return strings.Compare(Key(a), Key(b))
	case float64:
		return -cmp.Compare(-a, -b.(float64))
	case string:
		return strings.Compare(a, b.(string))
	case Binary:
		return cmp.Compare(a, b.(Binary))
	case int64:
		if b, ok := b.(int64); ok {
			return cmp.Compare(a, b)
		}
	}
	return rational(a).Cmp(rational(b))
}

func isNaN(v Value) bool {
	f, ok := v.(float64)
	return ok && math.IsNaN(f)
}

func rational(v Value) *big.Rat {
	if n, ok := v.(int64); ok {
		return big.NewRat(n, 1)
	}
	return v.(*big.Rat)
}

// wrap reduces an integer to the width of a type.
func wrap(n int64, t Type) int64 { return n << (64 - t.Bits()) >> (64 - t.Bits()) }

// round rounds halves away from zero.
func round(r *big.Rat, scale int) *big.Rat {
	out, _ := new(big.Rat).SetString(r.FloatString(scale))
	return out
}

// MarshalJSON writes the values that JSON lacks as objects with one member, which names their type.
func (r Row) MarshalJSON() ([]byte, error) {
	items := make([]any, len(r))
	for i, item := range r {
		switch v := item.(type) {
		case float64:
			items[i] = map[string]string{"float": Text(v)}
		case *big.Rat:
			items[i] = map[string]string{"decimal": v.RatString()}
		case Binary:
			items[i] = map[string]string{"bytes": hex.EncodeToString([]byte(v))}
		case Entries:
			items[i] = map[string][]Row{"map": append([]Row{}, v...)}
		default:
			items[i] = v
		}
	}
	return json.Marshal(items)
}

// UnmarshalJSON reverses MarshalJSON.
func (r *Row) UnmarshalJSON(data []byte) error {
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	var items []any
	if err := d.Decode(&items); err != nil {
		return err
	}
	*r = untag(items).(Row)
	return nil
}

func untag(v any) Value {
	switch v := v.(type) {
	case json.Number:
		n, _ := v.Int64()
		return n
	case []any:
		row := make(Row, len(v))
		for i := range v {
			row[i] = untag(v[i])
		}
		return row
	case map[string]any:
		if s, ok := v["float"].(string); ok {
			f, _ := strconv.ParseFloat(s, 64)
			return f
		}
		if s, ok := v["decimal"].(string); ok {
			r, _ := new(big.Rat).SetString(s)
			return r
		}
		if s, ok := v["bytes"].(string); ok {
			b, _ := hex.DecodeString(s)
			return Binary(b)
		}
		entries := Entries{}
		for _, entry := range untag(v["map"]).(Row) {
			entries = append(entries, entry.(Row))
		}
		return entries
	}
	return v
}
