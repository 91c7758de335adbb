package runtime_test

import (
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/runtime/runtimetest"
	"github.com/weirstream/weir/platform/engine/worker/workertest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/blob/memblob"
)

// deferring stores rows, and takes time for each row that a watermark releases. The time of a row is its number.
type deferring struct {
	gated
	perRow         time.Duration
	stored         map[int64]int64
	next           int64
	rows, released atomic.Int64
}

func (*deferring) DefersRows() bool { return true }

func (d *deferring) Process(_ int, b *batch.Batch) error {
	defer b.Release()
	d.stored[b.Columns[1].IntAt(0)]++
	d.rows.Add(1)
	return nil
}

func (d *deferring) Watermark(_ int, w element.Watermark) error {
	for ; d.next <= w.Time && d.stored[d.next] > 0; d.next++ {
		<-time.After(time.Duration(d.stored[d.next]) * d.perRow)
		d.released.Add(d.stored[d.next])
	}
	return nil
}

func TestAChannelThatIsAheadDefersLimitedWork(t *testing.T) {
	for seed := range uint64(12) {
		synctest.Test(t, func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			w, head := runtimetest.NewWorld(1, 1<<40), &deferring{perRow: time.Duration(2+r.IntN(8)) * time.Millisecond, stored: map[int64]int64{}}
			stallsAt, stalled, resume := 100+r.Int64N(100), make(chan struct{}), make(chan struct{})
			w.BatchRows = 1
			w.Before = func(id operator.Identity, _ int) error {
				if <-time.After(time.Millisecond); id.Operator != "slow" {
					return nil
				}
				if stallsAt--; stallsAt == 0 {
					close(stalled)
					<-resume
				}
				return nil
			}
			g := twoInputs()
			o := &g.Stages[2].Operators[0]
			o.Inputs, o.Upstream, g.Edges[1].Input = o.Inputs[:1], o.Upstream[:1], 0
			run := workertest.New(t, g, memblob.New(memblob.Options{}), func(kind string) (operator.Operator, error) {
				switch kind {
				case "aligned":
					return head, nil
				case "stretching":
					return &stretching{factor: 1}, nil
				}
				return w.NewOperator(kind)
			})
			run.Start()
			defer run.Worker.Close()
			defer run.Kill()
			defer close(resume)
			w.Allow(1 << 20)
			<-stalled
			<-time.After(4 * time.Second)
			rows := head.rows.Load()
			if work := time.Duration(rows-head.released.Load()) * head.perRow; work > 1300*time.Millisecond {
				t.Errorf("seed %d: %s of work is deferred", seed, work)
			}
			if <-time.After(3 * time.Second); head.rows.Load() < rows+1000 || len(run.Heard().Failures) > 0 {
				t.Errorf("seed %d: the channel still waits for a stopped channel; failures: %v", seed, run.Heard().Failures)
			}
		})
	}
}
