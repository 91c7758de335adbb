package parquet

import (
	"bytes"
	"errors"
	"io"
	"math"
	"testing"
	"time"

	pq "github.com/parquet-go/parquet-go"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/valuerange"
)

func TestRowGroupsOutsideARangeAreSkipped(t *testing.T) {
	type row struct {
		ID       int64     `parquet:"id"`
		Day      int32     `parquet:"day,date"`
		At       time.Time `parquet:"at,timestamp(millisecond)"`
		Unsigned uint32    `parquet:"unsigned"`
	}
	var file bytes.Buffer
	w := pq.NewGenericWriter[row](&file, pq.MaxRowsPerRowGroup(10))
	for i := int64(-20); i < 20; i++ {
		if _, err := w.Write([]row{{i, int32(i), time.Unix(60*i, 0), uint32(i)}}); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	table, err := ReadTable(bytes.NewReader(file.Bytes()))
	if err != nil {
		t.Fatal(err)
	}
	columns := schema.MustParse("id:int64,day:date32,at:timestamp,unsigned:int64")
	for _, c := range []struct {
		wanted      valuerange.Range
		first, rows int
	}{
		{valuerange.Range{Column: "id", Min: -1, Max: 0}, -10, 20},
		{valuerange.Range{Column: "id", Min: 20, Max: math.MaxInt64}, 0, 0},
		{valuerange.Range{Column: "day", Min: math.MinInt64, Max: -11}, -20, 10},
		{valuerange.Range{Column: "at", Min: 600e6, Max: 660e6}, 10, 10},
		{valuerange.Range{Column: "unsigned", Min: 1 << 31, Max: math.MaxInt64}, -20, 40},
		{valuerange.Range{Column: "missing", Min: 1, Max: 0}, -20, 40},
	} {
		r, err := table.Rows(columns, format.Options{}, format.Place{})
		if err != nil {
			t.Fatal(err)
		}
		r.(valuerange.Restricter).Restrict([]valuerange.Range{c.wanted})
		r.(*rows).filter = rowFilter{}
		b := batch.NewBuilder(columns)
		for err == nil {
			err = r.Read(b, 7, func(bad format.BadRow) { t.Error(bad.Why) })
		}
		if !errors.Is(err, io.EOF) || b.Len() != c.rows || c.rows > 0 && b.Rows.Columns()[0].IntAt(0) != int64(c.first) || r.Place().Rows != 40 {
			t.Errorf("%+v: %d rows up to position %+v, %v; want %d rows from %d", c.wanted, b.Len(), r.Place(), err, c.rows, c.first)
		}
	}
}
