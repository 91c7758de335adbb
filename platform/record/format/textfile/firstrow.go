package textfile

import (
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/csv"
)

// rowRole is the role of the first row of a CSV file.
type rowRole int

const (
	headerRow rowRole = iota
	dataRow
	completeRow // data that is unlike a title: no field is empty, and not all are strings
	ambiguousRow
)

func (r rowRole) isData() bool { return r == dataRow || r == completeRow }

var ambiguityHints = map[Header]string{
	HeaderUnlessData: "set header to yes or no",
	HeaderIfNamed:    "add a header that names all columns",
}

// roleOf classifies the first line. It is a header unless it decodes as a row with one field per column and names at most
// half of the columns. If it names any, only a value in a column that is not a string shows that it is data.
func (r *Reader) roleOf(line []byte) rowRole {
	s, o := r.o.Schema, r.o.Said
	if all, err := schema.Parse(o.FieldTypes); o.FieldTypes != "" && err == nil {
		s = all // the role must not depend on the columns that a query reads
	}
	delimiter, err := csv.CheckDelimiter(o.Delimiter)
	if s == nil || err != nil {
		return headerRow
	}
	o.Delimiter, o.Lenient = string([]byte{delimiter}), false
	names := s.Names()
	if o.Header != "" { // the options name all fields, of which the columns may be a subset
		declared, err := csv.ReadHead([]byte(o.Header), s, o)
		if err != nil {
			return headerRow
		}
		names = declared.Names
	}
	h, err := csv.ReadHead(line, s, o)
	if err != nil || len(h.Names) != len(names) {
		return headerRow
	}
	named, headings, typed := 0, 0, false
	for i, field := range h.Names {
		if csv.IsPeriod(field) || csv.Fold(field) == csv.Fold(names[i]) {
			headings++
		}
		if csv.NamesPeriodOf(field, names[i]) || slices.ContainsFunc(names, func(name string) bool { return csv.Fold(name) == csv.Fold(field) }) {
			named++
		}
		at := s.Index(names[i])
		typed = typed || field != "" && at >= 0 && !s.Fields[at].Type.Kind.VarLen()
	}
	d, err := csv.NewDecoder(s, o)
	switch {
	case 2*named > len(names) || err != nil || d.Decode(batch.NewBuilder(s), &format.Record{Value: line}) != nil:
		return headerRow
	case named > 0 && (!typed || headings == len(names)): // as in region,2023,2024
		return ambiguousRow
	case typed && !slices.Contains(h.Names, ""):
		return completeRow
	}
	return dataRow
}
