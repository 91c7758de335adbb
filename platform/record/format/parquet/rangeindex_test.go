package parquet

import (
	"slices"
	"testing"
)

func TestAPandasRangeIndexIsAColumn(t *testing.T) {
	for columns, want := range map[string][]string{
		"id:int32?,s:utf8": {`{"id":10,"s":"a"}`, `{"id":12,"s":"b"}`, `{"id":14,"s":"c"}`},
		"id:int64":         {`{"id":10}`, `{"id":12}`, `{"id":14}`},
	} {
		for _, once := range []bool{true, false} {
			if got := read(t, open(t, "range-index.parquet"), columns, once); !slices.Equal(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
		}
	}
}
