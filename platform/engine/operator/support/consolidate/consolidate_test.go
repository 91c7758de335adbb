package consolidate

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

type summary struct {
	id, before, row string
	count, time     int64
	retracted       bool
}

func TestTableEqualsModelWithAndWithoutSpilling(t *testing.T) {
	defer func(limit int) { maxRunBytes = limit }(maxRunBytes)
	r, account := rand.New(rand.NewPCG(testseed.Next(t), 0)), memory.NewRoot(1<<30)
	table := NewTable(&operator.Context{SpillDir: t.TempDir(), Memory: account})
	for epoch := range 60 {
		maxRunBytes = []int{1, 2000, 1 << 30}[epoch%3]
		var model, got, want []summary
		for i, ids := int64(0), 1+r.IntN(100); i < int64(epoch)*8; i++ {
			s := summary{id: fmt.Sprint(r.IntN(ids)), row: fmt.Sprint(i, strings.Repeat("x", r.IntN(1<<r.IntN(16)))), time: i, count: 1}
			if r.IntN(2) == 0 {
				s.retracted, s.count, s.before = true, -1, s.row
			}
			if err := table.Add([]byte(s.id), []byte(s.row), i, s.retracted); err != nil {
				t.Fatal(err)
			}
			if at := slices.IndexFunc(model, func(old summary) bool { return old.id == s.id }); at >= 0 {
				s.before, s.count = model[at].before, s.count+model[at].count
				model = slices.Delete(model, at, at+1)
			}
			model = append(model, s)
		}
		for _, sign := range []int64{-1, 1} {
			want = append(want, slices.DeleteFunc(slices.Clone(model), func(s summary) bool { return s.count*sign <= 0 })...)
		}
		err := table.Drain(BySign, func(e *Entry) error {
			got = append(got, summary{string(e.ID), string(e.Before), string(e.Row), e.Count, e.Time, e.Retracted})
			return nil
		})
		if err != nil || !reflect.DeepEqual(got, want) || account.Used() != 0 {
			t.Fatalf("epoch %d: error %v, %d bytes held\ngot  %.20v\nwant %.20v", epoch, err, account.Used(), got, want)
		}
	}
}

func TestNetChanges(t *testing.T) {
	// Key a is updated twice, b comes and goes, c returns to its value, d is updated and deleted, and e is new.
	const input = "-Ua1 +Ua2 +Ib1 -Uc1 +Uc2 -Ud1 +Ud2 +Ie1 -Db1 -Uc2 +Uc1 -Dd2 -Ua2 +Ua3"
	kinds, rows, key := []string{"+I", "-U", "+U", "-D"}, schema.MustParse("k:utf8,v:utf8"), []string{"k"}
	for want, config := range map[string]jobgraph.NetChanges{
		"-Da1 -Dd1 +Ie1 +Ia3":      {},
		"+Ie1 -Dd1 -Ua1 +Ua3":      {Keyed: true, Key: key},
		"+Ie1 +Uc1 -Dd1 +Ua3":      {Keyed: true, Key: key, Upsert: true},
		"+Ie1 -Db1 +Uc1 -Dd1 +Ua3": {Keyed: true, Key: key, Upsert: true, Inexact: true},
	} {
		var got []string
		c, err := NewChanges(&operator.Context{Inputs: []*schema.Schema{rows}}, config, func(b *batch.Batch) error {
			defer b.Release()
			for row := range b.Len() {
				got = append(got, kinds[b.Kind(row)]+b.Columns[0].StringAt(row)+b.Columns[1].StringAt(row))
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		b := batch.NewBuilder(rows)
		for change := range strings.FieldsSeq(input) {
			b.Column(0).AppendString(change[2:3])
			b.Column(1).AppendString(change[3:])
			b.EndChange(batch.NoTime, batch.Kind(slices.Index(kinds, change[:2])))
			if err := c.Append(b.Finish("", 0)); err != nil {
				t.Fatal(err)
			}
		}
		if err := c.Flush(); err != nil || strings.Join(got, " ") != want {
			t.Errorf("%+v: got %v (%v), want %s", config, got, err, want)
		}
	}
}
