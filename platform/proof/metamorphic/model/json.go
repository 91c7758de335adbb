package model

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"
)

const microsPerDay = 86_400_000_000

// scalarText returns the conventional text of a value that is neither NULL nor nested.
func scalarText(t Type, v Value) string {
	switch t.Kind {
	case Float:
		return strings.NewReplacer("+Inf", "Infinity", "Inf", "Infinity").Replace(strconv.FormatFloat(v.(float64), 'g', -1, 32))
	case Double:
		return strings.NewReplacer("+Inf", "Infinity", "Inf", "Infinity").Replace(Text(v))
	case Decimal:
		return v.(*big.Rat).FloatString(t.Scale)
	case Bytes:
		return base64.StdEncoding.EncodeToString([]byte(v.(Binary)))
	case Date:
		return time.UnixMicro(v.(int64) * microsPerDay).UTC().Format(time.DateOnly)
	case Time:
		return time.UnixMicro(v.(int64)).UTC().Format("15:04:05.999999")
	case Timestamp, TimestampLTZ:
		return time.UnixMicro(v.(int64)).UTC().Format("2006-01-02 15:04:05.999999")
	}
	return fmt.Sprint(v)
}

// JSON returns a value as a producer would write it.
func JSON(t Type, v Value) string {
	quote := func(s string) string {
		b, _ := json.Marshal(s) // strings never fail
		return string(b)
	}
	switch {
	case v == nil:
		return "null"
	case t.Is(Array):
		return "[" + list(v.(Row), func(_ int, item Value) string { return JSON(t.Fields[0], item) }) + "]"
	case t.Is(Struct):
		return "{" + list(v.(Row), func(i int, item Value) string { return fmt.Sprintf(`"f%d":%s`, i, JSON(t.Fields[i], item)) }) + "}"
	case t.Is(Map, Multiset):
		return "{" + list(v.(Entries), func(_ int, entry Row) string {
			return quote(scalarText(t.Fields[0], entry[0])) + ":" + JSON(t.MapValue(), entry[1])
		}) + "}"
	case t.Is(Boolean, Variant), t.Exact(), t.Is(Float, Double) && !isNaN(v) && !math.IsInf(v.(float64), 0):
		return scalarText(t, v)
	case t.Is(TimestampLTZ):
		return quote(scalarText(t, v) + "Z")
	}
	return quote(scalarText(t, v))
}

// MapValue returns the value type of a map or a multiset.
func (t Type) MapValue() Type {
	if t.Kind == Multiset {
		return Of(Int)
	}
	return t.Fields[1]
}

// ParseJSON reads a row from an array, or from an object with the members c0, c1 and so on.
func ParseJSON(types []Type, data []byte) (row Row, err error) {
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	var document any
	if err := d.Decode(&document); err != nil {
		return nil, fmt.Errorf("parse row %q: %w", data, err)
	}
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("row %s does not have the types %v: %v", data, types, cause)
		}
	}()
	return fieldsFromJSON(types, document, "c"), nil
}

func fieldsFromJSON(types []Type, v any, prefix string) Row {
	row := make(Row, len(types))
	for i, t := range types {
		if members, ok := v.(map[string]any); ok {
			row[i] = fromJSON(t, members[prefix+strconv.Itoa(i)])
		} else {
			row[i] = fromJSON(t, v.([]any)[i])
		}
	}
	return row
}

// fromJSON panics if v does not have the type.
func fromJSON(t Type, v any) Value {
	if v == nil {
		return nil
	}
	switch t.Kind {
	case Struct:
		return fieldsFromJSON(t.Fields, v, "f")
	case Array:
		row := Row{}
		for _, item := range v.([]any) {
			row = append(row, fromJSON(t.Fields[0], item))
		}
		return row
	case Map, Multiset:
		entries := Entries{}
		for key, item := range v.(map[string]any) {
			entries = append(entries, Row{fromJSON(t.Fields[0], key), fromJSON(t.MapValue(), item)})
		}
		return entries
	case Boolean:
		return v.(bool)
	case Variant:
		if _, isText := v.(string); !isText {
			return string(must(json.Marshal(v)))
		}
	}
	return fromText(t, fmt.Sprint(v))
}

func fromText(t Type, s string) Value {
	switch t.Kind {
	case TinyInt, SmallInt, Int, BigInt:
		return must(strconv.ParseInt(s, 10, 64))
	case Float:
		return must(strconv.ParseFloat(s, 32))
	case Double:
		return must(strconv.ParseFloat(s, 64))
	case Decimal:
		r, ok := new(big.Rat).SetString(s)
		if !ok {
			panic("invalid decimal " + s)
		}
		return r
	case Bytes:
		return Binary(must(base64.StdEncoding.DecodeString(s)))
	case Date:
		return must(time.Parse(time.DateOnly, s)).UnixMicro() / microsPerDay
	case Time:
		return must(time.Parse(time.DateTime, "1970-01-01 "+s)).UnixMicro()
	case Timestamp, TimestampLTZ:
		return must(time.Parse(time.DateTime, strings.NewReplacer("T", " ", "Z", "").Replace(s))).UnixMicro()
	}
	return s
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
