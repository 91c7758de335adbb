package usage

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
)

// shelf stores pages like Log: the last version for each process, hour and number.
type shelf struct {
	pages map[string][]byte
	r     *rand.Rand
}

func (s *shelf) rows(t *testing.T, name string) []Row {
	t.Helper()
	var p stored
	if err := json.Unmarshal(s.pages[name], &p); err != nil {
		t.Fatal(err)
	}
	return p.Rows
}

// desk is one process's part of the shelf.
type desk struct {
	*shelf
	name string
}

func (d desk) Put(_ context.Context, hour int64, page int, text []byte) error {
	refused := d.r.IntN(10) == 0
	if !refused || d.r.IntN(2) == 0 { // a failed write may still have been stored
		d.pages[fmt.Sprint(d.name, hour, page)] = text
	}
	if refused {
		return errors.New("the log does not answer")
	}
	return nil
}

// model is a task with known usage.
type model struct {
	name  string
	began time.Time
	rate  time.Duration // function time per second
	bytes int64
}

func (m *model) reading(now time.Time) Reading {
	lived := now.Sub(m.began)
	return Reading{Namespace: "team", Pipeline: m.name, Task: m, Began: m.began, MemoryBytes: m.bytes, StateBytes: 2 * m.bytes,
		Totals: Totals{Functions: time.Duration(lived.Seconds() * float64(m.rate)), Tasks: lived / 2, Calls: uint64(lived / time.Millisecond), RecordsIn: uint64(lived / time.Microsecond)}}
}

// A worker runs many pipelines for four hours. Its tasks start and stop, it is killed every 20 minutes, and the store rejects
// 10% of the pages. The stored totals must equal the actual usage.
func TestTotalsMatchUsageDespiteKillsAndRejectedWrites(t *testing.T) {
	seed := testseed.Next(t)
	synctest.Test(t, func(t *testing.T) {
		r := rand.New(rand.NewPCG(seed, 0))
		all := &shelf{pages: map[string][]byte{}, r: r}
		used := map[string]*Totals{}
		begin := time.Now()
		for process := range 12 {
			var tasks []*model
			meter := NewMeter(MeterOptions{Worker: "w", Store: desk{all, fmt.Sprint(process, "/")}, Log: slog.New(slog.DiscardHandler), Read: func() (out []Reading) {
				for _, m := range tasks {
					out = append(out, m.reading(time.Now()))
				}
				return out
			}})
			ctx, kill := context.WithCancel(t.Context())
			go meter.Run(ctx)
			end := func(i int) {
				m := tasks[i]
				tasks = append(tasks[:i:i], tasks[i+1:]...)
				last := m.reading(time.Now())
				if used[m.name] == nil {
					used[m.name] = &Totals{}
				}
				last.Memory, last.State = float64(m.bytes)*time.Since(m.began).Seconds(), 2*float64(m.bytes)*time.Since(m.began).Seconds()
				used[m.name].Add(&last.Totals)
				meter.Ended([]Reading{last})
			}
			time.Sleep(time.Millisecond) // so that nothing here coincides with a reading
			for range 120 {
				for len(tasks) < 40 {
					tasks = append(tasks, &model{name: fmt.Sprint("p", r.IntN(80)), began: time.Now(), rate: time.Duration(r.IntN(1e9)), bytes: int64(r.IntN(1 << 30))})
				}
				time.Sleep(10 * time.Second)
				if r.IntN(3) == 0 {
					end(r.IntN(len(tasks)))
				}
			}
			if process%2 == 0 {
				kill() // SIGKILL: nothing more is written, and the unstored usage is lost
				synctest.Wait()
				for len(tasks) > 0 {
					end(0)
				}
				continue
			}
			for len(tasks) > 0 {
				end(0)
			}
			kill()
			synctest.Wait()
			for meter.Close() != nil {
			}
		}
		if lived := time.Since(begin); lived < 4*time.Hour {
			t.Fatalf("the test took %s", lived)
		}
		sums := map[string]*Totals{}
		for name := range all.pages {
			for _, row := range all.rows(t, name) {
				if sums[row.Pipeline] == nil {
					sums[row.Pipeline] = &Totals{}
				}
				sums[row.Pipeline].Add(&row.Totals)
			}
		}
		var got, want Totals
		for name, u := range used {
			want.Add(u)
			if s := sums[name]; s != nil {
				got.Add(s)
			}
		}
		for what, pair := range map[string][2]float64{
			"functions": {got.Functions.Seconds(), want.Functions.Seconds()}, "tasks": {got.Tasks.Seconds(), want.Tasks.Seconds()},
			"calls": {float64(got.Calls), float64(want.Calls)}, "records": {float64(got.RecordsIn), float64(want.RecordsIn)},
			"memory": {got.Memory, want.Memory}, "state": {got.State, want.State},
		} {
			if off := pair[0]/pair[1] - 1; math.Abs(off) > 0.01 || off > 1e-6 {
				t.Errorf("%s: %v are stored, %v were used: %.3f %%", what, pair[0], pair[1], 100*off)
			}
		}
	})
}

func TestTotalsAreStoredAtTheEndOfAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := &shelf{pages: map[string][]byte{}, r: rand.New(&never{})}
		m := &model{name: "p", began: time.Now(), rate: time.Second / 2, bytes: 1 << 20}
		meter := NewMeter(MeterOptions{Store: desk{all, ""}, Read: func() []Reading { return []Reading{m.reading(time.Now())} }})
		ctx, stop := context.WithCancel(t.Context())
		go meter.Run(ctx)
		time.Sleep(3*time.Hour + 10*time.Minute)
		stop()
		synctest.Wait()
		first := Hour(m.began)
		for hour := first; hour < first+3; hour++ {
			got := all.rows(t, fmt.Sprint("", hour, 0))[0]
			if off := got.Functions - 30*time.Minute; off.Abs() > storeEvery {
				t.Errorf("hour %d: %s of functions, want half an hour", hour-first, got.Functions)
			}
		}
		if len(meter.hours) > 2 {
			t.Errorf("%d hours are in memory, though they are stored", len(meter.hours))
		}
	})
}

// never is a random source for which the store rejects nothing.
type never struct{}

func (never) Uint64() uint64 { return math.MaxUint64 / 2 }
