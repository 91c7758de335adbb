package parquet

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/json"
)

// readAll returns the rows and rejections of a file, and whether the row reader had to take over.
func readAll(t *testing.T, r *rows, s *schema.Schema, step int) (lines []string, fellBack bool) {
	t.Helper()
	b, e := batch.NewBuilder(s), json.NewEncoder(s)
	var err error
	for err == nil {
		err = r.Read(b, step, func(bad format.BadRow) { lines = append(lines, fmt.Sprint(bad.Number, bad.Why)) })
	}
	if !errors.Is(err, io.EOF) {
		t.Fatal(err)
	}
	if b.Len() > 0 {
		all := b.Finish("", 0)
		defer all.Release()
		for i := range all.Len() {
			lines = append(lines, fmt.Sprint(all.Origin.Sequences[i], string(e.Append(nil, all.Columns, i))))
		}
	}
	return lines, r.columnarBlock > 0
}

// Every scalar column of every sample file is read as its own type, and as types that reject some of its values.
func TestColumnReaderAgreesWithRowReader(t *testing.T) {
	paths, err := filepath.Glob("testdata/*.parquet")
	if err != nil {
		t.Fatal(err)
	}
	var columnar, fallbacks int
	for _, path := range paths {
		f := table(t, must(os.ReadFile(path)))
		columns, err := f.Columns()
		if err != nil {
			continue // the file has a column without a type
		}
		for _, field := range columns.Fields {
			required := field.Type
			required.Nullable = false
			for i, as := range []schema.Type{field.Type, required, schema.Of(schema.Int8), schema.DecimalOf(max(field.Type.Scale, 1), field.Type.Scale), schema.Of(schema.Utf8)} {
				s := schema.Must(schema.New(schema.Field{Name: field.Name, Type: as}))
				first, err := f.Rows(s, format.Options{}, format.Place{})
				if err != nil || !first.(*rows).flat {
					continue
				}
				second := must(f.Rows(s, format.Options{}, format.Place{})).(*rows)
				second.flat = false
				got, fellBack := readAll(t, first.(*rows), s, 7+50*i)
				want, _ := readAll(t, second, s, 100)
				same(t, fmt.Sprint(path, " ", s), got, want)
				if fellBack {
					fallbacks++
				} else {
					columnar++
				}
			}
		}
	}
	if columnar < 100 || fallbacks < 10 {
		t.Errorf("%d columns were read as columns and %d row by row, want at least 100 and 10", columnar, fallbacks)
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
