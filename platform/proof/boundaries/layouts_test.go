package boundaries

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/htmlindex"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// csvFile writes fields in the conventions that its options declare.
type csvFile struct {
	sample.Generator
	options
	delimiter string
}

var inches = regexp.MustCompile(`^\d+"[ a-z]*[a-z]$`)

func (f csvFile) quoted(text string) string {
	if inches.MatchString(text) {
		return text
	}
	if text == f.options["null"] || strings.ContainsAny(text, ",;|\t\"\r\n\x1a\ufeff") || strings.TrimSpace(text) != text || f.OneIn(5) {
		return `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
	}
	return text
}

var lastThousands = regexp.MustCompile(`^(-?\d+)(\d{3})\b`)

func (f csvFile) field(t model.Type, v model.Value) string {
	if v == nil {
		return f.options["null"]
	}
	text := sample.Text(t, v)
	switch point, order := f.options["decimal_separator"], f.options["date_order"]; {
	case point != "" && (t.Exact() || t.Is(model.Float, model.Double)):
		text = strings.Replace(text, ".", point, 1)
		thousands := sample.Pick(f.Generator, "", "'", "\u00a0", map[string]string{".": ",", ",": "."}[point])
		for thousands != "" && lastThousands.MatchString(text) {
			text = lastThousands.ReplaceAllString(text, "${1}"+thousands+"$2")
		}
	case order != "" && t.Is(model.Date, model.Timestamp):
		layout := strings.ReplaceAll(map[string]string{"dmy": "2/1/2006", "mdy": "01/02/2006"}[order], "/", sample.Pick(f.Generator, "/", ".", "-"))
		micros := v.(int64)
		if t.Is(model.Date) {
			micros *= sample.MicrosPerDay
		} else {
			layout += sample.Pick(f.Generator, " 15:04:05.999999", " 3:04:05.999999 PM", " 03:04:05.999999pm")
		}
		text = time.UnixMicro(micros).UTC().Format(layout)
	}
	return f.quoted(text)
}

// header returns the names of the fields as people write them. An index beyond the columns is a field without one.
func (f csvFile) header(names []string, fields []int) string {
	return strings.Join(mapSlice(fields, func(_, i int) string {
		if i == len(names) {
			unnamed := map[bool]string{true: "?"}[f.delimiter == "\t"] // tabs around a single name could be white space
			return f.quoted(sample.Pick(f.Generator, unnamed, "other", "a\nb", "x 1"))
		}
		return f.quoted(sample.Pick(f.Generator, names[i], strings.ToUpper(names[i]), strings.ReplaceAll(names[i], "_", sample.Pick(f.Generator, " ", "-"))))
	}), f.delimiter)
}

// csvLayouts reads CSV files with and without a header, as databases and spreadsheets write them. Each invalid row is one dead letter.
func csvLayouts(read reader) func(*testing.T, sample.Generator) {
	return func(t *testing.T, g sample.Generator) {
		tb := denseTable(g, "read csv", 2+g.IntN(3), 1+g.IntN(5), []model.Type{text, text}[:g.IntN(3)]...)
		tb.names = shuffled(g, "id", "first_name", "unit_price", "été", "order", "n")[:len(tb.weir)]
		f := csvFile{g, options{"format": "csv", "null": sample.Pick(g, "", `\N`, "NA"), "date_order": sample.Pick(g, "", "dmy", "mdy")}, sample.Pick(g, ",", ";", "\t", "|")}
		if f.delimiter == ";" || g.OneIn(3) {
			f.options["decimal_separator"] = sample.Pick(g, ".", ",")
		}
		fields, hasHeader, invalid := mapSlice(tb.weir, func(i int, _ model.Type) int { return i }), !g.OneIn(3), sample.Pick(g, 0, 0, 1, 2)
		if hasHeader {
			for range g.IntN(4) { // a column is missing, and the file has another field
				fields[1+g.IntN(len(fields)-1)] = len(fields)
			}
			fields = shuffled(g, append(fields, len(fields))[:len(fields)+sample.Pick(g, 0, 0, 1, -1)]...)
		}
		lines := f.rows(tb, fields, invalid > 0)
		for range invalid {
			row := slices.Repeat([]string{"x"}, len(fields))
			lines = insertRandomly(g, lines, 1, strings.Join(sample.Pick(g, row, row[1:], append(row, "1"), append(row[1:], `"x`), append(row[1:], `x"y`)), f.delimiter))
		}
		if g.OneIn(3) {
			lines = insertRandomly(g, lines, 0, "")
		}
		if hasHeader {
			lines = f.withHeader(lines, f.header(tb.names, fields), len(fields))
		}
		if f.options["header"] = sample.Pick(g, "", map[bool]string{true: "yes", false: "no"}[hasHeader]); !hasHeader || g.OneIn(2) {
			f.options["delimiter"] = f.delimiter
		}
		newline := sample.Pick(g, "\n", "\r\n", "\r")
		content := strings.Join(lines, newline) + sample.Pick(g, "", newline, newline+"\x1a")
		e, columns := directory(t, f.options, map[string][]byte{"rows": encoded(g, f.options, content)}), someColumns(g, tb, invalid > 0)
		e.restarts = g.OneIn(2)
		read(t, e, tb, columns).expect(t, fmt.Sprintf("%v of %v %v %v: %q", columns, tb.names, tb.weir, e.options, content), pick(tb.rows, columns...), invalid)
	}
}

// rows returns the lines of a table, after it has adjusted the values that the file cannot contain.
func (f csvFile) rows(tb *table, fields []int, hasStrayQuotes bool) []string {
	return mapSlice(tb.rows, func(_ int, row model.Row) string {
		for i, v := range row {
			s, _ := v.(string)
			switch {
			case !slices.Contains(fields, i):
				row[i] = nil
			case sample.IsText(tb.weir[i]) && v == nil && f.options["null"] == "", // SQL reads an empty string
				hasStrayQuotes && strings.ContainsAny(s, ",;|\t\"\r\n"): // the value could close the quote
				row[i] = map[bool]string{true: "abc", false: `5"a`}[hasStrayQuotes]
			}
		}
		return strings.Join(mapSlice(fields, func(_, i int) string {
			if i == len(row) {
				return "other"
			}
			return f.field(tb.weir[i], row[i])
		}), f.delimiter)
	})
}

func (f csvFile) withHeader(lines []string, header string, fields int) []string {
	emptyRow := strings.Repeat(f.delimiter, fields-1)
	if f.options["null"] == "" && f.OneIn(3) {
		lines = append(lines, emptyRow)
	}
	above := sample.Pick(f.Generator, nil, nil, []string{""}, []string{emptyRow, emptyRow}, []string{"sep=" + f.delimiter})
	return slices.Concat(above, []string{header}, lines)
}

// encoded returns a text as a file, and sets the option encoding if the file requires it.
func encoded(g sample.Generator, o options, content string) []byte {
	name := sample.Pick(g, "windows-1252", "iso-8859-15", "utf-16le", "", "", "")
	if e, err := htmlindex.Get(name); err == nil {
		if data, err := e.NewEncoder().Bytes([]byte(content)); err == nil {
			o["encoding"] = name
			return data
		}
	}
	return saved(g, []byte(content))
}

// invalidMembers make an object invalid, without changing where it ends.
var invalidMembers = []string{`"x": NaN`, `"x": 1 "y": 2`, `"x": [1,]`, `"x": 'a'`, `x: 1`, `"x": "\q"`, `"x": 01`, `"x": tru`, `"x"`, `"c0": "x"`, `"c0": {"c0": 1}`, `"c0": 1e99`}

// jsonRecords returns the rows of a table as JSON, with some invalid records.
func jsonRecords(g sample.Generator, tb *table, indent string) (records []string, invalid int) {
	write := func(row model.Row, more string) string {
		const marker = `"marker"`
		record := jsonWriter{Generator: g}.object("c", tb.outside, row)
		if more != "" {
			record = record[:len(record)-1] + `,"nested":{"c0":-1},` + marker + `:0,"list":[{"c0":-2},{"c0":-3}]}`
		}
		var indented bytes.Buffer
		if indent != "" && json.Indent(&indented, []byte(record), "", indent) == nil {
			record = indented.String()
		}
		return strings.NewReplacer(marker+": 0", more, marker+":0", more).Replace(record)
	}
	records, invalid = mapSlice(tb.rows, func(_ int, row model.Row) string { return write(row, "") }), g.IntN(3)
	for range invalid {
		records = insertRandomly(g, records, 0, write(tb.rows[0], sample.Pick(g, invalidMembers...)))
	}
	return records, invalid
}

// jsonLayouts reads sequences and arrays of objects. Each invalid object is one dead letter, and so is a missing end.
func jsonLayouts(read reader) func(*testing.T, sample.Generator) {
	return func(t *testing.T, g sample.Generator) {
		tb, indent := denseTable(g, "read json", 1+g.IntN(3), 1+g.IntN(4)), sample.Pick(g, "", "", "  ", "\t")
		first, separator, last := "", sample.Pick(g, "\n", "\n", "\n\n", "", " "), ""
		if g.OneIn(2) {
			space := sample.Pick(g, "", "\n", "\n  ")
			first, separator, last = "["+space, ","+space, space+"]"
		}
		records, invalid := jsonRecords(g, tb, indent)
		switch g.IntN(6) {
		case 0:
			records, last, invalid = append(records, `{"c0": 7, "x": [`[:1+g.IntN(16)]), "", invalid+1
		case 1:
			if last != "" {
				last, invalid = "", invalid+1
			}
		case 2:
			if first == "" && separator == "\n" && indent == "" { // a writer has crashed and restarted
				records, invalid = insertRandomly(g, records, 0, sample.Pick(g, `{"c0": 7, "x": "a`, `{"c0": 7`, "null", "5", "garbage")), invalid+1
			}
		}
		content := sample.Pick(g, "", "\n") + first + strings.Join(records, separator) + last + sample.Pick(g, "", "\n")
		content = strings.ReplaceAll(content, "\n", sample.Pick(g, "\n", "\r\n"))
		o := options{"format": "json"}
		e, columns := directory(t, o, map[string][]byte{"rows": encoded(g, o, content)}), someColumns(g, tb, true)
		e.restarts = g.OneIn(2)
		read(t, e, tb, columns).expect(t, fmt.Sprintf("%v of %v %v: %q", columns, tb.weir, o, content), pick(tb.rows, columns...), invalid)
	}
}

// csvWithoutDelimiter reads a file that has no header to show its delimiter. Its rows can be rejected, but not split wrongly.
func csvWithoutDelimiter(t *testing.T, g sample.Generator) {
	point, cents := sample.Pick(g, ".", ","), g.IntN(10_000)
	content := fmt.Sprintf("a%s%d%s%02d\n", map[string]string{".": sample.Pick(g, ",", ";", "\t"), ",": ";"}[point], cents/100, point, cents%100)
	e := directory(t, options{"format": "csv", "decimal_separator": point}, map[string][]byte{"rows": []byte(content)})
	if out := e.read(t, schema.MustParse("name:utf8,price:decimal(9,2)"), untilEnd); out.err == nil && len(out.rejected) == 0 {
		out.expect(t, content, []model.Row{{"a", big.NewRat(int64(cents), 100)}}, 0)
	}
}
