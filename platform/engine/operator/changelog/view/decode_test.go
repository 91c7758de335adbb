package view

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
)

func TestDiffOfCountedRowsIgnoresNegativeCounts(t *testing.T) {
	bag := func(counts ...int64) (out []byte) {
		for i, count := range counts {
			if count != 0 {
				out = appendCount(out, []byte{'a' + byte(i)}, count)
			}
		}
		return out
	}
	got := ""
	err := (&Config{Counted: true}).Diff(bag(3, -1, 2, 0, 1), bag(1, 1, -2, 4, 1), func(kind batch.Kind, rest []byte, count int64) error {
		got += fmt.Sprintf("%c%d%s ", "+  -"[kind], count, rest)
		return nil
	})
	if want := "-2a -2c +1b +4d "; err != nil || got != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func FuzzDecode(f *testing.F) {
	d, err := NewDecoder(&Config{}, schema.MustParse("name:utf8?,id:int64"), []string{"id"})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(key.AppendInt(nil, 7), []byte{1, 1, 'a'})
	f.Fuzz(func(t *testing.T, by, rest []byte) {
		columns, err := d.Decode(by, rest)
		if err == nil && string(key.AppendRow(nil, columns[1:], 0)) != string(by) {
			t.Errorf("key %x is decoded as %d", by, columns[1].IntAt(0))
		}
	})
}
