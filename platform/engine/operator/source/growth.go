package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
)

// growth finds splits that appear while the task runs, and begins to read those that fall to it.
type growth struct {
	wait sync.WaitGroup

	mu    sync.Mutex
	may   bool     // more may come
	found []*split // that the task has not taken in yet
}

// start looks for more splits than those that were listed, if the source may get any.
func (g *growth) start(ctx context.Context, o *Operator, listed int) {
	source, ok := o.source.(connector.Discoverer)
	if !ok {
		return
	}
	if g.may = true; o.held() {
		return
	}
	g.wait.Go(func() {
		if err := g.look(ctx, o, source, listed); err != nil && ctx.Err() == nil {
			o.ctx.Fail(err)
		}
	})
}

func (g *growth) look(ctx context.Context, o *Operator, source connector.Discoverer, listed int) error {
	for {
		all, err := source.Discover(ctx)
		if connector.AtEnd(err) {
			g.mu.Lock()
			g.may = false
			g.mu.Unlock()
			o.ctx.Wake()
			return nil
		}
		if err != nil {
			return fmt.Errorf("cannot discover new splits: %w", err)
		}
		for i := listed; i < len(all); i++ {
			if !o.owns(i, all[i]) {
				continue
			}
			r, err := o.source.Open(ctx, all[i], nil)
			if err != nil {
				return err
			}
			s := &split{id: all[i].ID, meter: o.ctx.Meter, lagEvery: cmp.Or(o.deps.LagEvery, DefaultLagEvery), progress: progress{Position: r.Position()}}
			s.start(ctx, r, &o.fetchRows, o.ctx.Wake)
			g.mu.Lock()
			g.found = append(g.found, s)
			g.mu.Unlock()
			o.ctx.Log.Info("started reading a new split", "split", s.id)
			o.ctx.Wake()
		}
		listed = max(listed, len(all))
	}
}

// open tells whether more splits may come.
func (g *growth) open() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.may || len(g.found) > 0
}

func (g *growth) take() []*split {
	g.mu.Lock()
	defer g.mu.Unlock()
	found := g.found
	g.found = nil
	return found
}

// close ends the reading of splits that the task has not taken in. The context that
// start had has ended.
func (g *growth) close() error {
	g.wait.Wait()
	var errs []error
	for _, s := range g.take() {
		errs = append(errs, s.close())
	}
	return errors.Join(errs...)
}

// grow takes new splits in, at the watermark that stands: what is older in them is late.
func (o *Operator) grow() {
	for _, s := range o.growth.take() {
		i := o.merger.Add()
		s.Watermark, s.lastRecord = max(o.merger.Current().Time, o.passed.Time), o.ctx.Clock()
		s.updates = newUpdatePairs(o.versionKey, o.upserts)
		o.splits = append(o.splits, s)
		o.merger.Update(i, element.Watermark{Time: s.Watermark, Status: s.status()})
	}
}
