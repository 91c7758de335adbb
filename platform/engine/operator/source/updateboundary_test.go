package source

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

// storedChanges is a source with one record per change. Column n is the number of the change's update.
type storedChanges struct {
	*script
	kinds   []batch.Kind
	updates []int64
	next    int
}

func (s storedChanges) Open(context.Context, connector.Split, connector.Position) (connector.Reader, error) {
	return &s, nil
}

func (s *storedChanges) Position() connector.Position { return fmt.Append(nil, s.next) }

func (s *storedChanges) Next(ctx context.Context) (connector.Fetch, error) {
	if s.next == len(s.kinds) {
		return connector.Fetch{}, io.EOF
	}
	b := batch.NewBuilder(rowSchema)
	for range fetchsize.From(ctx).Take(min(len(s.kinds)-s.next, 6)) {
		b.Column(0).AppendNull()
		b.Column(1).AppendInt(s.updates[s.next])
		b.EndChange(0, s.kinds[s.next])
		s.next++
	}
	return connector.Fetch{Batch: b.Finish("", 0), After: s.Position(), More: s.next < len(s.kinds)}, nil
}

// barrierPoints reads two splits with the given updates, and returns the numbers of rows after which a barrier is possible.
func barrierPoints(t *testing.T, updates [][]batch.Kind) (r *rig, points []int) {
	t.Helper()
	s := storedChanges{script: newScript(2)}
	for n, kinds := range updates {
		s.kinds, s.updates = append(s.kinds, kinds...), append(s.updates, slices.Repeat([]int64{int64(n)}, len(kinds))...)
	}
	r = &rig{t: t, source: s.script}
	r.open(s, `{}`, nil)
	for !r.op.Done() {
		switch more, err := r.op.Poll(); {
		case err != nil:
			t.Fatal(err)
		case !more:
			<-r.woken
		case !r.op.InTransaction():
			points = append(points, len(r.rows))
		}
	}
	if len(r.rows) != 2*len(s.kinds) {
		t.Fatalf("got %d rows, want %d", len(r.rows), 2*len(s.kinds))
	}
	return r, points
}

func TestNoBarrierSeparatesTheRecordsOfAnUpdate(t *testing.T) {
	forms := [][]batch.Kind{
		{batch.Insert}, {batch.UpdateBefore, batch.UpdateAfter}, {batch.Delete, batch.Insert},
		{batch.UpdateBefore, batch.UpdateBefore, batch.UpdateAfter, batch.UpdateAfter},
	}
	random, updates := rand.New(rand.NewPCG(1, 2)), make([][]batch.Kind, 300)
	for i := range updates {
		updates[i] = forms[random.IntN(len(forms))]
	}
	r, points := barrierPoints(t, updates)
	if len(points) < len(r.rows)/9 {
		t.Errorf("only %d barriers are possible in %d rows", len(points), len(r.rows))
	}
	for _, end := range points {
		emitted := map[int64]int{}
		for _, n := range r.rows[:end] {
			emitted[n]++
		}
		for n, rows := range emitted {
			if rows%len(updates[n]) != 0 {
				t.Fatalf("a barrier after %d rows divides update %d, which is %v", end, n, updates[n])
			}
		}
	}
}

func TestRetractionsWithoutReplacementsDoNotBlockBarriers(t *testing.T) {
	if _, points := barrierPoints(t, slices.Repeat([][]batch.Kind{{batch.UpdateBefore}}, 300)); points[0] > 6*maxUpdateFetches {
		t.Errorf("the first barrier is possible after %d rows", points[0])
	}
}
