package boundaries

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"
	"strconv"
	"strings"
	"time"
	"unicode/utf16"

	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/format"
)

// jsonWriter writes values in a random one of their spellings.
type jsonWriter struct {
	sample.Generator
	plain bool // only the conventional spelling is used
}

func quote(s string) string { return string(must(json.Marshal(s))) }

func (w jsonWriter) varies() bool { return !w.plain && w.OneIn(3) }

func (w jsonWriter) object(prefix string, types []model.Type, row model.Row) string {
	var members []string
	for i, v := range row {
		if v != nil || !w.varies() {
			members = append(members, w.string(prefix+strconv.Itoa(i))+":"+w.value(types[i], v))
		}
	}
	if w.varies() {
		members = append(members, ` "unused" : [{"c1":"\"}]"}, -1.5e+3, null] `)
		w.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	}
	return "{" + strings.Join(members, ",") + "}"
}

func (w jsonWriter) string(s string) string {
	if !w.varies() {
		return quote(s)
	}
	var escaped strings.Builder
	for _, unit := range utf16.Encode([]rune(s)) {
		fmt.Fprintf(&escaped, `\u%04X`, unit)
	}
	return `"` + escaped.String() + `"`
}

func (w jsonWriter) value(t model.Type, v model.Value) string {
	switch v := v.(type) {
	case nil, bool:
		return model.JSON(t, v)
	case string:
		return w.string(v)
	case model.Row:
		if t.Is(model.Struct) {
			return w.object("f", t.Fields, v)
		}
		return "[" + strings.Join(mapSlice(v, func(_ int, item model.Value) string { return w.value(t.Fields[0], item) }), ", ") + "]"
	case model.Entries:
		if !w.plain {
			v = withRepeatedKey(w.Generator, v)
		}
		return "{" + strings.Join(mapSlice(v, func(_ int, entry model.Row) string {
			return w.string(sample.Text(t.Fields[0], entry[0])) + ":" + w.value(t.MapValue(), entry[1])
		}), ",") + "}"
	}
	conventional := model.JSON(t, v)
	switch {
	case !w.varies():
		return conventional
	case conventional[0] == '"':
		return w.string(otherText(w.Generator, t, v))
	case w.varies():
		return quote(conventional)
	}
	return otherText(w.Generator, t, v)
}

// otherText returns a less common text of a scalar.
func otherText(g sample.Generator, t model.Type, v model.Value) string {
	switch {
	case t.Is(model.Decimal):
		return fmt.Sprintf("%vE-%d", sample.Unscaled(t, v.(*big.Rat)), t.Scale)
	case t.Is(model.Float, model.Double) && !isNotFinite(t, v):
		return strconv.FormatFloat(v.(float64), sample.Pick[byte](g, 'E', 'f'), -1, 64)
	case t.Is(model.Timestamp): // nanoseconds are truncated
		return time.UnixMicro(v.(int64)).Add(sample.Pick[time.Duration](g, 0, 999)).UTC().Format("2006-01-02T15:04:05.000000000")
	case t.Is(model.TimestampLTZ):
		if local := time.UnixMicro(v.(int64)).In(time.FixedZone("", 900*(g.IntN(96)-48))); local.Year() >= 1 && local.Year() <= 9999 {
			return local.Add(sample.Pick[time.Duration](g, 0, 999)).Format(time.RFC3339Nano)
		}
	}
	return sample.Text(t, v)
}

func jsonCodec(g sample.Generator, tb *table, _ bool) codec {
	return codec{
		format: "json",
		encode: func(row model.Row) []byte { return []byte(jsonWriter{Generator: g}.object("c", tb.outside, row)) },
		decode: func(data []byte) (rows []model.Row, _ error) {
			for line := range bytes.Lines(data) {
				row, err := model.ParseJSON(tb.outside, line)
				if err != nil || !json.Valid(line) {
					return nil, errors.Join(errors.New("invalid JSON"), err)
				}
				rows = append(rows, row)
			}
			return rows, nil
		},
	}
}

// envelopeCodec returns the codec of a changelog format that puts a JSON row into one of some templates.
func envelopeCodec(name string, templates ...string) newCodec {
	return func(g sample.Generator, tb *table, weirWrites bool) codec {
		rows := jsonCodec(g, tb, weirWrites)
		return codec{
			format: name,
			encode: func(row model.Row) []byte { return fmt.Appendf(nil, sample.Pick(g, templates...), rows.encode(row)) },
			decode: func(data []byte) ([]model.Row, error) {
				var envelope struct{ Data, After json.RawMessage }
				if err := json.Unmarshal(data, &envelope); err != nil {
					return nil, err
				}
				return rows.decode(append(envelope.Data, envelope.After...))
			},
		}
	}
}

func csvCodec(g sample.Generator, tb *table, weirWrites bool) codec {
	o := format.Options{Delimiter: sample.Pick(g, ",", "|", "\t"), Null: sample.Pick(g, "", `\N`, "NULL")}
	if o.NullGiven = o.Null != ""; !weirWrites {
		o.Dates = sample.Pick(g, "", "mdy")
	}
	field := func(i int, v model.Value) string {
		if v == nil {
			return o.Null
		}
		text := sample.Pick(g, sample.Text(tb.outside[i], v), otherText(g, tb.outside[i], v))
		if b, ok := v.(bool); ok {
			text = sample.Pick(g, text, text[:1], strings.ToUpper(text), map[bool]string{false: "0", true: "1"}[b])
		} else if micros, ok := v.(int64); ok && o.Dates != "" && tb.outside[i].Is(model.Timestamp) {
			text = time.UnixMicro(micros).UTC().Format(sample.Pick(g, "01/02/2006 15:04:05.999999", "1/2/2006 3:04:05.999999 PM"))
		}
		if text == o.Null || g.OneIn(4) {
			return `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
		}
		var line strings.Builder
		w := csv.NewWriter(&line)
		w.Comma = rune(o.Delimiter[0])
		w.WriteAll([][]string{{text}})
		return strings.TrimSuffix(line.String(), "\n")
	}
	return codec{
		format: "csv", options: o,
		encode: func(row model.Row) []byte { return []byte(strings.Join(mapSlice(row, field), o.Delimiter)) },
		decode: func(data []byte) ([]model.Row, error) { return parseCSV(tb.outside, o, string(data)) },
	}
}

func parseCSV(types []model.Type, o format.Options, data string) (rows []model.Row, _ error) {
	const carriageReturn = "\ue000" // encoding/csv drops the real one before a line feed, even in quotes
	data = strings.ReplaceAll(data, "\r", carriageReturn)
	r, lines := csv.NewReader(strings.NewReader(data)), strings.Split(data, "\n")
	r.Comma, r.FieldsPerRecord = rune(o.Delimiter[0]), len(types)
	for {
		fields, err := r.Read()
		if errors.Is(err, io.EOF) {
			return rows, nil
		} else if err != nil {
			return nil, err
		}
		rows = append(rows, mapSlice(fields, func(i int, field string) model.Value {
			line, column := r.FieldPos(i)
			if quoted := strings.HasPrefix(lines[line-1][column-1:], `"`); quoted {
				return sample.Parse(types[i], strings.ReplaceAll(field, carriageReturn, "\r"))
			} else if field == o.Null {
				return nil
			}
			return sample.Parse(types[i], field)
		}))
	}
}
