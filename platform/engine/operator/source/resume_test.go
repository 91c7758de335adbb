package source

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
)

// parallelPaths connects a source task to one operator by queues that are read at different speeds. A row takes one
// path. Watermarks and barriers take all paths, and barriers are aligned.
type parallelPaths struct {
	rng    *rand.Rand
	queues [3][]pathElement
	merger *element.Merger

	rows, late int
}

type pathElement struct {
	kind      element.Kind
	time      int64
	watermark element.Watermark
}

func (p *parallelPaths) Emit(_ int, b *batch.Batch) error {
	defer b.Release()
	for i := range b.Len() {
		q := &p.queues[p.rng.IntN(len(p.queues))]
		*q = append(*q, pathElement{kind: element.KindBatch, time: b.Times[b.Row(i)]})
	}
	return nil
}

func (p *parallelPaths) Watermark(w element.Watermark) error {
	p.broadcast(pathElement{kind: element.KindWatermark, watermark: w})
	return nil
}

func (p *parallelPaths) broadcast(e pathElement) {
	for i := range p.queues {
		p.queues[i] = append(p.queues[i], e)
	}
}

// deliver reads each path up to its next barrier, in random order. Without all, it omits one path.
func (p *parallelPaths) deliver(all bool) {
	for {
		aligned := 0
		for n, i := range p.rng.Perm(len(p.queues)) {
			q := &p.queues[i]
			for ; (all || n > 0) && len(*q) > 0 && (*q)[0].kind != element.KindBarrier; *q = (*q)[1:] {
				if e := (*q)[0]; e.kind == element.KindWatermark {
					p.merger.Update(i, e.watermark)
				} else if p.rows++; e.time <= p.merger.Current().Time {
					p.late++
				}
			}
			if len(*q) > 0 && (*q)[0].kind == element.KindBarrier {
				aligned++
			}
		}
		if aligned < len(p.queues) {
			return
		}
		for i := range p.queues {
			p.queues[i] = p.queues[i][1:]
		}
	}
}

// With checkpoints, the paths can lag for any time. Without them, they catch up within the hold.
func TestRowsAfterAnIdleTimeoutAreNotLateOnParallelPaths(t *testing.T) {
	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			check := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			p := &parallelPaths{rng: rand.New(rand.NewPCG(seed, 2)), merger: element.NewMerger(3)}
			now, checkpoints, requested := 1000*second, seed%2 == 0, false
			op := New(Deps{Open: func(context.Context, string, json.RawMessage, *schema.Schema) (connector.Source, error) {
				return watchedScript{script: newScript(1)}, nil
			}})
			check(op.Open(&operator.Context{
				Identity: operator.Identity{Operator: "s", Parallelism: 1}, Config: json.RawMessage(`{"event_time":"at","idle_ms":200}`),
				Outputs: []*schema.Schema{rowSchema}, Output: p, Log: slog.New(slog.DiscardHandler), Meter: &operator.Meter{},
				Clock: func() int64 { return now }, Wake: func() {},
				Checkpoints: &operator.CheckpointControl{Requested: func(operator.CheckpointRequest) { requested = true }},
				Watermarks: &operator.WatermarkTracker{
					Sources: map[string]*operator.SourceTracker{"s": operator.NewSourceTracker()}, ParallelPaths: true,
				},
			}))
			defer func() { check(op.Close()) }()
			published, barrier := 0, uint64(0)
			for step := range 400 {
				now += stepSize
				for n := p.rng.IntN(20) - 16; n > 0 && step < 350; n-- {
					published++
					f := drained(rows(int64(published)*second, 0))
					f.After = connector.Position("0")
					op.splits[0].queue <- fetched{Fetch: f}
					_, err := op.Poll()
					check(err)
				}
				if checkpoints && requested && step%3 == 0 {
					requested, barrier = false, barrier+1
					_, err := op.Barrier(element.Barrier{ID: barrier})
					check(err)
					p.broadcast(pathElement{kind: element.KindBarrier})
				}
				check(op.Timers(now))
				if op.CanSleep() && op.passed.Status != element.Idle {
					t.Fatalf("step %d: the job can sleep before the watermark has been emitted", step)
				}
				if !checkpoints || step%30 == 0 {
					p.deliver(!checkpoints && step%5 == 0)
				}
			}
			p.deliver(true)
			want := element.Watermark{Time: int64(published)*second - 1, Status: element.Idle}
			if got := p.merger.Current(); p.rows != published || p.late > 0 || got != want {
				t.Errorf("%d of %d rows arrived, %d of them late; the watermark is %+v, want %+v", p.rows, published, p.late, got, want)
			}
		})
	}
}
