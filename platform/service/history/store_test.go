package history

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
)

const begin = 1_800_000_000 // the start of a coarse step

func second(n int64) time.Time { return time.Unix(begin+n, 0) }

// A pipeline reads at a varying rate, idles, and reads again. Each step of the history is compared with the sums of a
// model.
func TestEachStepCountsTheRecordsReadInIt(t *testing.T) {
	seed := testseed.Next(t)
	r := rand.New(rand.NewPCG(seed, 0))
	b, read := New(), map[int64]float64{}
	const last = 30 * 3600 // longer than the retention
	for at, rate := int64(0), 0; at < last; at++ {
		if at%600 == 0 {
			rate = r.IntN(3) * r.IntN(1000)
		}
		read[at] = float64(rate)
		b.Add("p", Point{At: begin + at, Read: float32(rate), Lag: float32(rate), Tasks: 2})
	}
	for _, past := range []time.Duration{time.Hour, 6 * time.Hour, 24 * time.Hour} {
		points, step := b.Over("p", past, second(last))
		if want := int(past / step); len(points) != want {
			t.Fatalf("%d points of the last %s, want %d", len(points), past, want)
		}
		for _, p := range points {
			want := 0.0
			for at := p.At; at < p.At+int64(step/time.Second); at++ {
				want += read[at-begin]
			}
			if float64(p.Read) != want || p.Tasks != 2 {
				t.Fatalf("%s, step %d: %g were read by %g tasks, want %g by 2", past, p.At-begin, p.Read, p.Tasks, want)
			}
		}
	}
	if l := b.pipelines["p"]; len(l.fine.points) > fineKept+1 || len(l.coarse.points) > coarseKept+1 {
		t.Errorf("%d and %d points are kept", len(l.fine.points), len(l.coarse.points))
	}
}

func TestAnIdlePipelineUsesNoStorage(t *testing.T) {
	b := New()
	b.Add("p", Point{At: begin, Read: 5, Lag: 3, Tasks: 1})
	for at := int64(1); at < 7200; at++ {
		b.Add("p", Point{At: begin + at, Lag: 3, Tasks: 1, Busy: 0.001, Delay: float32(at)})
	}
	if l := b.pipelines["p"]; len(l.fine.points) != 1 || len(l.coarse.points) != 1 {
		t.Errorf("two hours of rest are %d and %d points", len(l.fine.points), len(l.coarse.points))
	}
	points, _ := b.Over("p", time.Hour, second(7200))
	for _, p := range points {
		if p.Read != 0 || p.Lag != 3 {
			t.Fatalf("while it rests: %+v", p)
		}
	}
	if g := b.Glance("p", second(7200)); g.Recent != nil || g.DayRead != 5 || g.Read != 0 {
		t.Errorf("%+v", g)
	}
}

func TestIdlePipelineReportsWatermarkLagAndStateSize(t *testing.T) {
	for name, sample := range map[string]func(at int64) Point{
		"stalled watermark":           func(at int64) Point { return Point{Delay: float32(100 + at)} },
		"watermark follows the clock": func(int64) Point { return Point{Delay: 5} },
		"watermark advances once":     func(at int64) Point { return Point{Delay: float32(100 + at - at/300*200)} },
		"state expires":               func(at int64) Point { return Point{State: float32(1000 - at/300*900)} },
	} {
		b := New()
		for at := range int64(600) {
			p := sample(at)
			p.At = begin + at
			b.Add("p", p)
		}
		points, _ := b.Over("p", 10*time.Minute, second(600))
		for _, p := range points {
			if want := sample(p.At - begin + fineStep - 1); p.Delay != want.Delay || p.State != want.State {
				t.Fatalf("%s, second %d: lag %g and size %g, want %g and %g", name, p.At-begin, p.Delay, p.State, want.Delay, want.State)
			}
		}
	}
}

func TestARateCoversTheLastSeconds(t *testing.T) {
	b := New()
	for at := int64(0); at < 95; at++ {
		b.Add("p", Point{At: begin + at, Read: 100, Written: 10, Dead: 1})
	}
	g := b.Glance("p", second(95))
	if g.Read != 100 || g.Written != 10 || g.DayDead != 95 {
		t.Errorf("%+v, want 100 and 10 a second, and 95 dead letters", g)
	}
}

// shelf is an in-memory Log.
type shelf struct {
	pages     [][]byte // if nil, pages are dropped
	dropped   int
	unplugged bool // all writes are lost
}

func (s *shelf) Append(_ context.Context, page []byte) (uint64, error) {
	if s.unplugged {
		return 0, errors.New("it is away")
	}
	s.pages = append(s.pages, page)
	return uint64(len(s.pages)), nil
}

func (s *shelf) Drop(_ context.Context, page uint64) error {
	if s.unplugged || s.pages[page-1] == nil {
		return errors.New("it is away")
	}
	s.pages[page-1] = nil
	s.dropped++
	return nil
}

func (s *shelf) Read(_ context.Context, take func([]byte) error) error {
	for _, p := range s.pages {
		if p == nil {
			continue
		}
		if err := take(p); err != nil {
			return err
		}
	}
	return nil
}

// Servers are killed one after the other, at any moment of a step. Each counts from its first second, before it has
// loaded the stored history. At most ten seconds are lost per server.
func TestAKillLosesOnlyAFewSecondsOfHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, sum := &shelf{}, 0.0
		always, known := func() bool { return true }, func(string) bool { return true }
		const servers = 12
		for server := range servers {
			b := New()
			b.Add("p", Point{At: time.Now().Unix(), Read: 10})
			b.Note("p", Event{Kind: Restarted, At: int64(server)})
			sum += 10
			ctx, kill := context.WithCancel(t.Context())
			go b.Keep(ctx, log, always, known, time.Now, slog.New(slog.DiscardHandler))
			for range 13 + 31*server {
				time.Sleep(time.Second)
				b.Add("p", Point{At: time.Now().Unix(), Read: 10})
				sum += 10
			}
			synctest.Wait()
			if g := b.Glance("p", time.Now()); g.DayRead > sum || g.DayRead < sum-100*float64(server) {
				t.Errorf("server %d knows of %g records, of %g", server, g.DayRead, sum)
			}
			if n := len(b.Events("p")); n != server+1 {
				t.Errorf("server %d knows of %d events", server, n)
			}
			log.unplugged = true
			kill()
			synctest.Wait()
			log.unplugged = false
		}
		if kept, most := len(log.pages)-log.dropped, int(sum/10/coarseStep)+2*servers; kept > most {
			t.Errorf("%d pages stay, want %d at most", kept, most)
		}

		b := New()
		ctx, stop := context.WithCancel(t.Context())
		go b.Keep(ctx, log, always, known, time.Now, slog.New(slog.DiscardHandler))
		synctest.Wait()
		before := len(log.pages)
		for range 3600 {
			b.Add("p", Point{At: time.Now().Unix(), Busy: 0.001})
			time.Sleep(time.Second)
		}
		if more := len(log.pages) - before; more > 1 { // one is for the step in which the last server was killed
			t.Errorf("an hour in which nothing happens writes %d pages", more)
		}
		stop()
		synctest.Wait()
	})
}

// Another server leads and counts for a while. The earlier counts of this server are not counted twice.
func TestAReelectedLeaderLoadsTheOtherLeadersCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, sum := &shelf{}, 0.0
		known := func(string) bool { return true }
		var leader atomic.Int32
		books := []*Store{New(), New()}
		ctx, stop := context.WithCancel(t.Context())
		for i, b := range books {
			go b.Keep(ctx, log, func() bool { return int(leader.Load()) == i }, known, time.Now, slog.New(slog.DiscardHandler))
		}
		for turn := range 7 {
			leader.Store(int32(turn % 2))
			for range 50 {
				books[turn%2].Add("p", Point{At: time.Now().Unix(), Read: 10})
				sum += 10
				time.Sleep(time.Second)
			}
			synctest.Wait()
			if g := books[turn%2].Glance("p", time.Now()); g.DayRead > sum || g.DayRead < sum-100*float64(turn) {
				t.Errorf("in turn %d the leader knows of %g records, of %g", turn, g.DayRead, sum)
			}
		}
		stop()
		synctest.Wait()
	})
}

// Three servers run in turn. Each reads ten records per second for a while and shuts down gracefully. The last one
// reports the records of all three, and why the job failed.
func TestAHistoryOutlivesItsServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, sum, first := &shelf{}, 0.0, time.Now().Unix()
		always, known := func() bool { return true }, func(uid string) bool { return uid == "p" }
		for server := range 3 {
			b := New()
			ctx, stop := context.WithCancel(t.Context())
			go b.Keep(ctx, log, always, known, time.Now, slog.New(slog.DiscardHandler))
			synctest.Wait()
			if g := b.Glance("p", time.Now()); g.DayRead != sum {
				t.Errorf("server %d knows of %g records, want %g", server, g.DayRead, sum)
			}
			if n := len(b.Events("p")); n != server {
				t.Errorf("server %d knows of %d events", server, n)
			}
			for range 1000 + 77*server {
				b.Add("p", Point{At: time.Now().Unix(), Read: 10})
				b.Add("gone", Point{At: time.Now().Unix(), Read: 10})
				sum += 10
				time.Sleep(time.Second)
			}
			points, _ := b.Over("p", time.Hour, time.Now())
			gaps := 0
			for _, p := range points {
				if p.At >= first && (p.Read < 60 || p.Read > 140) {
					gaps++
				}
			}
			if gaps > 3*server+1 { // steps are split where one server follows another
				t.Errorf("server %d shows %d steps in which not about 100 records were read", server, gaps)
			}
			b.Note("p", Event{Kind: Restarted, At: time.Now().UnixMicro(), Text: "it broke"})
			stop()
			synctest.Wait()
		}
		b := New()
		if err := (&keeper{book: b, log: log}).load(t.Context(), known, time.Now()); err != nil {
			t.Fatal(err)
		}
		points, step := b.Over("p", time.Hour, time.Now())
		got := 0.0
		for _, p := range points {
			got += float64(p.Read)
		}
		if off := got/sum - 1; step != 10*time.Second || off < -0.05 || off > 0.0001 { // the open step is left out
			t.Errorf("the last hour has %g records in steps of %s, want %g", got, step, sum)
		}
		if len(b.pipelines) != 1 {
			t.Errorf("%d pipelines are known, and one is there", len(b.pipelines))
		}
	})
}
