package source

import (
	"context"
	"encoding/json"
	"io"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// growing is a source whose splits the test adds.
type growing struct {
	*script
	lists chan int // the current number of splits; closed when no more will appear
	told  chan string
}

func (g *growing) Discover(ctx context.Context) ([]connector.Split, error) {
	select {
	case n, ok := <-g.lists:
		if !ok {
			return nil, io.EOF
		}
		g.mu.Lock()
		g.script.splits = append(g.script.splits, make([][]connector.Fetch, n-len(g.script.splits))...)
		g.mu.Unlock()
		return g.Splits(ctx)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (g *growing) Inform(_ context.Context, at map[string]connector.Position) error {
	text, err := json.Marshal(map[string]string{"0": string(at["0"]), "1": string(at["1"])})
	g.told <- string(text)
	return err
}

func TestANewSplitStartsAtTheCurrentWatermark(t *testing.T) {
	g := &growing{script: newScript(1), lists: make(chan int), told: make(chan string, 4)}
	r := &rig{t: t, source: g.script}
	r.open(g, `{"event_time":"at"}`, nil)
	g.put(0, rows(100, 1))
	r.until("the first row", func() bool { return slices.Equal(r.rows, []int64{1}) && r.last().Time == 99 })
	g.lists <- 2
	r.until("the second split", func() bool { return len(r.op.splits) == 2 })
	g.put(0, rows(200, 2))
	r.until("the second row", func() bool { return len(r.rows) == 2 })
	if r.last().Time != 99 {
		t.Errorf("the watermark is %d although the new split has given nothing", r.last().Time)
	}
	g.put(1, rows(300, 3))
	r.until("both", func() bool { return len(r.rows) == 3 && r.last().Time == 199 })

	items := r.barrier(0)
	if len(items) != 2 {
		t.Errorf("the checkpoint has %d splits", len(items))
	}
	select {
	case text := <-g.told:
		t.Errorf("%s is told before the commit", text)
	default:
	}
	r.op.Committed(operator.Commit{Checkpoint: 1, Durable: true})
	if got, want := <-g.told, `{"0":"2","1":"1"}`; got != want {
		t.Errorf("told %s, want %s", got, want)
	}
	if r.op.Done() {
		t.Error("it is done while splits may come")
	}
	g.mu.Lock()
	g.ends = true
	g.mu.Unlock()
	close(g.lists)
	g.put(0, rows(400, 4))
	g.put(1, rows(400, 5))
	r.until("the end", r.op.Done)
}

func TestTheEarlierRowsOfANewSplitAreOverdue(t *testing.T) {
	g := &growing{script: newScript(1), lists: make(chan int)}
	r := &rig{t: t, source: g.script}
	r.open(g, `{"event_time":"at"}`, nil)
	r.ctx.Watermarks = &operator.WatermarkTracker{}
	g.put(0, rows(100, 1))
	r.until("the first row", func() bool { return len(r.rows) == 1 && r.last().Time == 99 })
	g.lists <- 2
	r.until("the second split", func() bool { return len(r.op.splits) == 2 })
	g.put(1, rows(50, 2))
	r.until("the second row", func() bool { return len(r.rows) == 2 })
	if latest, ok := r.ctx.Watermarks.Overdue(); !ok || latest != 50 || r.last().Time != 99 {
		t.Errorf("rows are overdue up to %d at the watermark %d, want 50 and 99", latest, r.last().Time)
	}
}

func TestATaskWithoutSplitsIsIdleUntilItGetsOne(t *testing.T) {
	g := &growing{script: newScript(0), lists: make(chan int), told: make(chan string, 4)}
	r := &rig{t: t, source: g.script}
	r.open(g, `{"event_time":"at"}`, nil)
	r.until("idleness", func() bool { return r.last().Status == element.Idle && !r.op.Done() })
	g.lists <- 1
	r.until("the split", func() bool { return len(r.op.splits) == 1 })
	g.put(0, rows(100, 1))
	r.until("its row", func() bool {
		return slices.Equal(r.rows, []int64{1}) && r.last() == element.Watermark{Time: 99, Status: element.Active}
	})
}

// assigning is a source that assigns its odd splits to this task.
type assigning struct {
	*growing
	restored []string
	excluded string
}

func (a *assigning) Hooks() connector.SourceHooks {
	hooks := a.growing.Hooks()
	hooks.Assigner = a
	return hooks
}

func (a *assigning) Excludes(split string) bool { return split == a.excluded }

func (a *assigning) Restore(splits []string) { a.restored = splits }

func (a *assigning) Assign(split connector.Split, _ int) int { return 1 - int(split.ID[0]-'0')%2 }

func TestASourceCanAssignItsSplits(t *testing.T) {
	a := &assigning{growing: &growing{script: newScript(2), lists: make(chan int), told: make(chan string, 4)}}
	r := &rig{t: t, source: a.script}
	r.open(a, `{}`, nil)
	a.lists <- 4
	r.until("a new split", func() bool { return len(r.op.splits) == 2 })
	again := &assigning{growing: &growing{script: newScript(4)}}
	(&rig{t: t, source: again.script}).open(again, `{}`, r.barrier(0))
	if !slices.Equal(again.restored, []string{"1", "3"}) {
		t.Errorf("restored the splits %v", again.restored)
	}
}

func TestAnExcludedSplitKeepsItsPosition(t *testing.T) {
	open := func(splits int, excluded string, restored []snapshot.Item) (*assigning, *rig) {
		a := &assigning{growing: &growing{script: newScript(splits)}, excluded: excluded}
		r := &rig{t: t, source: a.script}
		r.open(a, `{}`, restored)
		return a, r
	}
	a, r := open(4, "", nil)
	a.put(3, rows(100, 1))
	r.until("the row", func() bool { return len(r.rows) == 1 })
	items := r.barrier(0)
	before, err := ProgressOf(items)
	if err != nil {
		t.Fatal(err)
	}
	for range 2 { // the position survives restarts
		a, r = open(3, "3", items)
		items = r.barrier(0)
	}
	if p, err := ProgressOf(items); err != nil || len(p.Splits) != 1 {
		t.Errorf("a backfill would read the splits %v: %v", p.Splits, err)
	}
	if err := CheckHistory(t.Context(), a, before.Splits); err != nil {
		t.Errorf("the history of the remaining splits: %v", err)
	}
	_, r = open(4, "", items)
	if at, err := SplitPositions(r.barrier(0)); err != nil || string(at["3"]) != "1" {
		t.Errorf("the split resumes at %s: %v", at["3"], err)
	}
}
