package cdc

import (
	"context"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

type modelScan struct {
	*model
	next int64
}

func (s *modelScan) Begin(context.Context) error {
	if s.IntN(4) == 0 {
		return ErrScanAgain
	}
	s.contains = max(s.at, s.contains) + s.IntN(8)
	return nil
}

func (s *modelScan) PlanChunk(c *Chunk) (func(context.Context) error, error) {
	rows := s.version(s.contains)
	c.Rows = s.newRows()
	return func(context.Context) error {
		for room := true; room && s.next < modelKeys; s.next++ {
			value, ok := rows[s.next]
			room = !ok || c.Add(texts(s.next, value), nil)
		}
		return nil
	}, nil
}

func (s *modelScan) Reached() bool             { return s.at >= s.contains }
func (*modelScan) Yield(context.Context) error { return nil }
func (*modelScan) Close()                      {}

func TestATableWithoutAKeyIsCopiedNextToItsChanges(t *testing.T) {
	r, deferrals := rand.New(rand.NewPCG(testseed.Next(t), 0)), 0
	for range 200 {
		m, limit := &model{Rand: r, versions: []map[int64]int64{{}}, changed: []int64{0}}, &fetchsize.Limit{}
		copies, want := map[[2]int64]int{{-1, -1}: 1}, map[[2]int64]int{}
		m.restart(t, connector.Position(`{"At":300}`))
		for m.Progress().Snapshot != "" {
			limit.Begin(1 + r.IntN(2))
			f, err := m.Next(fetchsize.With(t.Context(), limit))
			if err != nil {
				t.Fatal(err)
			}
			if len(f.Tables) > 0 && f.Tables[0].Batch != nil {
				applyToMultiset(copies, f.Tables[0].Batch)
			}
			if deferrals += len(m.resync.deferred); len(m.resync.deferred) > 0 && r.IntN(100) == 0 {
				m.resync.deferredBytes += maxDeferredBytes
			}
			if f.Release(); r.IntN(300) == 0 {
				m.restart(t, f.Positions()[0])
			}
		}
		for key, value := range m.version(m.at) {
			want[[2]int64{key, value}] = 1
		}
		if !maps.Equal(copies, want) {
			t.Fatalf("got %v, want %v", copies, want)
		}
	}
	if deferrals == 0 {
		t.Error("the log was never read during a snapshot")
	}
}

func applyToMultiset(copies map[[2]int64]int, b *batch.Batch) {
	for i := range b.Len() {
		switch row := [2]int64{b.Columns[0].IntAt(i), b.Columns[1].IntAt(i)}; b.Kind(i) {
		case batch.Truncate:
			clear(copies)
		case batch.Insert:
			copies[row]++
		case batch.Delete:
			if copies[row]--; copies[row] <= 0 {
				delete(copies, row)
			}
		}
	}
}
