package datagen

import (
	"encoding/hex"
	"math"
	"strconv"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// random returns a generator of random values of a type.
func (m *maker) random(path string, seed uint64, t *schema.Type) (value, int, error) {
	switch k := t.Kind; {
	case k == schema.Bool:
		return func(to *frame.ColumnBuilder, _, key uint64, _ int64) { to.AppendBool(mix(seed+key*step)>>63 != 0) }, 1, nil
	case k == schema.Date32 || k == schema.Timestamp || k == schema.DateTime || k == schema.Time:
		return m.times(path, seed, t)
	case k.Integer():
		return m.whole(path, seed, t)
	case k == schema.Float32 || k == schema.Float64:
		return m.floats(path, seed, t)
	case k == schema.Decimal:
		return m.decimals(path, seed, t)
	case k.VarLen():
		return m.bytes(path, seed, t)
	case k == schema.Struct:
		return m.members(path, seed, t)
	default:
		return m.elements(path, seed, t)
	}
}

// limits returns the minimum and maximum of an integer type.
func limits(t *schema.Type) (least, most int64) {
	n := t.Kind.Width() * 8
	return math.MinInt64 >> (64 - n), math.MaxInt64 >> (64 - n)
}

// number reads an integer option within a range.
func (m *maker) number(name string, otherwise, least, most int64) (int64, bool, error) {
	text, ok := m.option(name)
	if !ok {
		return otherwise, false, nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < least || n > most {
		return 0, false, spec.Fault(name, "invalid value %s: expected an integer from %d to %d", text, least, most)
	}
	return n, true, nil
}

func (m *maker) whole(path string, seed uint64, t *schema.Type) (value, int, error) {
	least, most := limits(t)
	from, _, err := m.number(path+".min", least, least, most)
	if err != nil {
		return nil, 0, err
	}
	to, _, err := m.number(path+".max", most, from, most)
	if err != nil {
		return nil, 0, err
	}
	span := uint64(to) - uint64(from) + 1
	return func(to *frame.ColumnBuilder, _, key uint64, _ int64) {
		to.AppendInt(int64(uint64(from) + within(mix(seed+key*step), span)))
	}, t.Kind.Width(), nil
}

// float reads an option that is a number.
func (m *maker) float(name string, otherwise float64) (float64, error) {
	text, ok := m.option(name)
	if !ok {
		return otherwise, nil
	}
	v, err := strconv.ParseFloat(text, 64)
	if err != nil || math.IsNaN(v) || math.IsInf(v, 0) {
		return 0, spec.Fault(name, "invalid number %s", text)
	}
	return v, nil
}

func (m *maker) floats(path string, seed uint64, t *schema.Type) (value, int, error) {
	from, err := m.float(path+".min", 0)
	if err != nil {
		return nil, 0, err
	}
	to, err := m.float(path+".max", max(from, 1))
	if err != nil {
		return nil, 0, err
	}
	if to < from {
		return nil, 0, spec.Fault(path+".max", "'max' (%v) must not be less than 'min' (%v)", to, from)
	}
	single := t.Kind == schema.Float32
	return func(c *frame.ColumnBuilder, _, key uint64, _ int64) {
		u := unit(mix(seed + key*step))
		v := from*(1-u) + to*u // a difference might be too large for the type
		if single {
			c.AppendFloat32(float32(v))
		} else {
			c.AppendFloat64(v)
		}
	}, t.Kind.Width(), nil
}

// maxDigits is the maximum number of digits in a random decimal.
const maxDigits = 18

func (m *maker) decimal(name string, otherwise int64, t *schema.Type) (int64, error) {
	text, ok := m.option(name)
	if !ok {
		return otherwise, nil
	}
	v, problem := sqlvalue.ParseDecimal([]byte(text), t.Precision, t.Scale)
	n, fits := v.Int64()
	if problem != "" || !fits {
		return 0, spec.Fault(name, "invalid value %s: expected a %s with at most %d digits", text, t, maxDigits)
	}
	return n, nil
}

func (m *maker) decimals(path string, seed uint64, t *schema.Type) (value, int, error) {
	most := int64(1)
	for range min(t.Precision, maxDigits) {
		most *= 10
	}
	from, err := m.decimal(path+".min", 0, t)
	if err != nil {
		return nil, 0, err
	}
	to, err := m.decimal(path+".max", most-1, t)
	if err != nil {
		return nil, 0, err
	}
	if to < from {
		return nil, 0, spec.Fault(path+".max", "the value must not be less than 'min'")
	}
	span := uint64(to) - uint64(from) + 1
	return func(c *frame.ColumnBuilder, _, key uint64, _ int64) {
		v := int64(uint64(from) + within(mix(seed+key*step), span))
		c.AppendDecimal(v>>63, uint64(v))
	}, t.Kind.Width(), nil
}

const day = 24 * 3600 * second

// times generates times at or somewhat before the row's time.
func (m *maker) times(path string, seed uint64, t *schema.Type) (value, int, error) {
	name := path + ".max_past"
	m.used[name] = true
	past := uint64(m.values.Duration(name).Microseconds()) + 1
	per, of := int64(1), int64(0)
	switch {
	case t.Kind == schema.Date32:
		per = day
	case t.Kind == schema.Time:
		of = day
	}
	return func(c *frame.ColumnBuilder, _, key uint64, at int64) {
		at -= int64(within(mix(seed+key*step), past))
		if of > 0 {
			at = sqlvalue.FloorMod(at, of)
		}
		c.AppendInt(sqlvalue.FloorDiv(at, per))
	}, t.Kind.Width(), nil
}

// length reads the length option of a value.
func (m *maker) length(path string, otherwise int64) (int, error) {
	name := path + ".length"
	m.used[name] = true
	if !m.values.Has(name) {
		return int(otherwise), nil
	}
	n := m.values.Number(name)
	if n > maxRowBytes {
		return 0, spec.Fault(name, "%d exceeds the limit of %d", n, maxRowBytes)
	}
	return int(n), nil
}

func (m *maker) bytes(path string, seed uint64, t *schema.Type) (value, int, error) {
	length, err := m.length(path, defaultLength)
	if err != nil {
		return nil, 0, err
	}
	m.used[path+".var_len"] = true
	varies := m.values.Flag(path+".var_len") && length > 0
	digits := t.Kind == schema.Utf8
	raw, text := make([]byte, length+8), make([]byte, 2*length+16)
	return func(c *frame.ColumnBuilder, _, key uint64, _ int64) {
		state := mix(seed + key*step)
		n := length
		if varies {
			n = 1 + int(within(state, uint64(length)))
		}
		bytes := n
		if digits {
			bytes = (n + 1) / 2
		}
		for i := 0; i < bytes; i += 8 {
			state += step
			z := mix(state)
			for j := range 8 {
				raw[i+j] = byte(z >> (8 * j))
			}
		}
		if digits {
			hex.Encode(text, raw[:bytes])
			c.AppendBytes(text[:n])
		} else {
			c.AppendBytes(raw[:n])
		}
	}, length + 4, nil
}

func (m *maker) members(path string, seed uint64, t *schema.Type) (value, int, error) {
	var members []column
	total := 0
	for i := range t.Fields {
		c, width, err := m.column(path+"."+t.Fields[i].Name, seed, &t.Fields[i].Type)
		if err != nil {
			return nil, 0, err
		}
		members, total = append(members, c), total+width
	}
	return func(to *frame.ColumnBuilder, row, key uint64, at int64) {
		to.AppendStruct()
		for i := range members {
			members[i].append(to.Child(i), row, key, at)
		}
	}, total, nil
}

// elements generates lists and maps of a fixed length. Duplicate map keys are rare, and are valid in a column.
func (m *maker) elements(path string, seed uint64, t *schema.Type) (value, int, error) {
	items, of := int64(defaultItems), path+".element"
	if m.custom != nil {
		items = 1
	}
	n, err := m.length(path, items)
	if err != nil {
		return nil, 0, err
	}
	var names column
	width := 0
	if t.Kind == schema.Map {
		if names, width, err = m.column(path+".key", seed, t.Key); err != nil {
			return nil, 0, err
		}
		of = path + ".value"
	}
	values, more, err := m.column(of, seed, t.Elem)
	if err != nil {
		return nil, 0, err
	}
	if width += more; n > 0 && width > maxRowBytes/n {
		return nil, 0, spec.Fault(path+".length", "%d elements of %d bytes each would exceed the limit of %d MiB per row", n, width, maxRowBytes>>20)
	}
	isMap := t.Kind == schema.Map
	return func(to *frame.ColumnBuilder, row, key uint64, at int64) {
		to.AppendList()
		for i := range uint64(n) {
			own := mix(key) + i
			if isMap {
				to.AppendEntry()
				names.append(to.MapKey(), row, own, at)
				values.append(to.MapValue(), row, own, at)
			} else {
				values.append(to.Child(0), row, own, at)
			}
		}
	}, n*width + 4, nil
}
