package aggfunc

import (
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// gather writes results that are computed from all values of a group.
func (l *list) gather(s GroupMaps, g uint32, out *frame.ColumnBuilder) error {
	var all []string
	var err error
	size := 0
	s.Each(g, []byte{l.id}, func(_, v []byte) bool {
		all, size = append(all, string(v)), size+len(v)+valueOverhead
		err = l.results.reserve(size)
		return err == nil
	})
	switch {
	case err != nil:
		return err
	case l.fn == "COLLECT":
		return l.collect(all, out)
	case len(all) == 0:
		out.AppendNull()
		return nil
	case l.fn == "PERCENTILE":
		return l.percentiles(all, out)
	}
	out.AppendList()
	for _, v := range all {
		if err := l.value.write([]byte(v), out.Child(0)); err != nil {
			return err
		}
	}
	return nil
}

// collect writes each distinct value with its count, in order of first occurrence.
func (l *list) collect(all []string, out *frame.ColumnBuilder) error {
	counts := map[string]int32{}
	for _, v := range all {
		counts[v]++
	}
	out.AppendMap()
	for _, v := range all {
		if counts[v] == 0 {
			continue
		}
		out.AppendEntry()
		if err := l.value.write([]byte(v), out.MapKey()); err != nil {
			return err
		}
		out.MapValue().AppendInt32(counts[v])
		counts[v] = 0
	}
	return nil
}

// percentiles interpolates between the two nearest rows. A row can represent several, in which case it contains the
// value and its frequency.
func (l *list) percentiles(all []string, out *frame.ColumnBuilder) error {
	var values []weighed
	total := int64(0)
	for _, v := range all {
		c, err := l.unpack([]byte(v))
		if err != nil {
			return err
		}
		w := weighed{times: 1}
		if c.Type.Kind == schema.Struct {
			if c.Children[0].Null(0) || c.Children[1].Null(0) || c.Children[1].IntAt(0) < 1 {
				continue
			}
			w.times, c = c.Children[1].IntAt(0), &c.Children[0]
		}
		w.value = sqlvalue.DoubleAt(c, 0)
		values, total = append(values, w), total+w.times
	}
	if total == 0 {
		out.AppendNull()
		return nil
	}
	slices.SortFunc(values, func(a, b weighed) int { return sqlvalue.CompareFloats(a.value, b.value) })
	if out.Type().Kind != schema.List {
		out.AppendFloat64(l.percentile(values, total, l.fractions[0]))
		return nil
	}
	out.AppendList()
	for _, f := range l.fractions {
		out.Child(0).AppendFloat64(l.percentile(values, total, f))
	}
	return nil
}

// weighed is a value with its frequency.
type weighed struct {
	value float64
	times int64
}

func (l *list) percentile(values []weighed, total int64, fraction float64) float64 {
	place := fraction * float64(total-1)
	at := func(n int64) float64 {
		for _, v := range values {
			if n -= v.times; n < 0 {
				return v.value
			}
		}
		return values[len(values)-1].value
	}
	low := int64(place)
	if float64(low) == place { // the next value can be NaN or infinite
		return at(low)
	}
	return at(low) + (at(min(low+1, total-1))-at(low))*(place-float64(low))
}
