package scheduler

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"
)

// plant is a simple model of a job. Each task processes a fixed number of records per second, up to a limit for all tasks
// together. A rescale takes two seconds.
type plant struct {
	t         *testing.T
	follower  Autoscaler
	span      Span
	each      float64 // records per second per task
	all       float64 // records per second at any parallelism; 0 means no limit
	one       bool    // a single task has all the work
	noise     *rand.Rand
	now       int64
	read, lag float64
	busy      int64
	stands    int64 // the end of the downtime of a rescale
	changes   []int
	why       []string
}

func newPlant(t *testing.T, most int, each float64) *plant {
	return &plant{t: t, follower: Autoscaler{ScaleDelays: DefaultScaleDelays}, span: Span{Width: 1, Least: 1, Most: most}, each: each, now: second}
}

// run supplies records at a rate for some seconds, and returns for how many seconds the lag exceeded one second of input.
func (p *plant) run(seconds int, rate float64) (behind int) {
	const steps = 10
	for i := range seconds * steps {
		arrives := rate / steps
		if p.noise != nil {
			arrives *= 0.5 + p.noise.Float64()
		}
		p.lag += arrives
		p.now += second / steps
		if p.now >= p.stands {
			can := p.each * float64(p.span.Width)
			if p.one {
				can = p.each
			}
			if p.all > 0 {
				can = min(can, p.all)
			}
			done := min(p.lag, can/steps)
			p.lag -= done
			p.read += done
			tasks := float64(p.span.Width)
			if p.one {
				tasks = 1
			}
			p.busy += int64(done / (can / steps) * tasks * float64(second/steps))
		}
		if (i+1)%steps != 0 {
			continue
		}
		if p.lag > max(rate, p.each) {
			behind = i/steps + 1
		}
		if p.now < p.stands {
			continue
		}
		wish := p.follower.Next(Load{At: p.now, Read: uint64(p.read), Lag: uint64(p.lag), Behind: "orders", Stages: []StageLoad{
			{Name: "orders", Tasks: p.span.Width, Busy: p.busy / 10}, {Name: "map", Tasks: p.span.Width, Busy: p.busy},
		}}, p.span)
		if wish.Width == 0 {
			continue
		}
		if wish.Width == p.span.Width || wish.Width < p.span.Least || wish.Width > p.span.Most || wish.Why == "" {
			p.t.Fatalf("at %d s, %+v: wish %+v", p.now/second, p.span, wish)
		}
		p.span.Width, p.stands = wish.Width, p.now+2*second
		p.changes, p.why = append(p.changes, wish.Width), append(p.why, wish.Why)
		p.read, p.busy = 0, 0 // a new attempt resets the counters
	}
	return behind
}

func TestALoadThatRisesThreeHundredfoldIsCaughtUpWithinAMinuteAndFourChanges(t *testing.T) {
	for _, each := range []float64{15_000, 40_000, 120_000, 290_000} {
		p := newPlant(t, 32, each)
		p.run(120, 1_000)
		if len(p.changes) != 0 {
			t.Errorf("%v records/s a task: changes %v at 1,000 records/s", each, p.changes)
		}
		if took := p.run(300, 300_000); took > 60 {
			t.Errorf("%v records/s a task: behind for %d s, by %v", each, took, p.changes)
		}
		if !strings.HasPrefix(p.why[0], "orders has a lag of ") || !strings.HasSuffix(p.why[0], " records and map is 100% busy") {
			t.Errorf("the cause is %q", p.why[0])
		}
		p.run(300, 0)
		if p.span.Width != 1 || len(p.changes) > 4 {
			t.Errorf("%v records/s a task: %v, %q", each, p.changes, p.why)
		}
	}
}

func TestNoiseAndShortPeaksDoNotChangeTheParallelism(t *testing.T) {
	for seed := range uint64(20) {
		p := newPlant(t, 32, 10_000)
		p.span.Width = 4
		p.noise = rand.New(rand.NewPCG(seed, 1))
		for range 20 {
			p.run(50, 25_000)
			p.run(4, 100_000)
		}
		if len(p.changes) != 0 {
			t.Errorf("seed %d: %v, %q", seed, p.changes, p.why)
		}
	}
}

// One key has all rows, or the sink is saturated. More tasks are tried for five minutes, and again after 10, 20 and more minutes.
func TestAJobThatCannotGoFasterIsNotScaledUpPermanently(t *testing.T) {
	key := newPlant(t, 32, 10_000)
	key.one = true
	sink := newPlant(t, 32, 10_000)
	sink.all = 10_000
	half := newPlant(t, 32, 10_000)
	half.all = 30_000
	for name, p := range map[string]*plant{"one key": key, "a slow sink": sink, "three tasks' worth": half} {
		p.run(2400, 100_000)
		want := 1
		if p == half {
			want = 3
		}
		if len(p.changes) != 4 || p.span.Width != want {
			t.Errorf("%s: %v, %q", name, p.changes, p.why)
		}
	}
}

func TestUsefulTasksAreKeptWhenRecordsBecomeMoreExpensive(t *testing.T) {
	p := newPlant(t, 32, 10_000)
	p.run(3600, 25_000)
	p.each /= 4 // each of them
	if took := p.run(600, 25_000); took > 60 || p.span.Width < 10 {
		t.Errorf("behind for %d s, %v, %q", took, p.changes, p.why)
	}
}

func TestASinkThatIsSlowForMinutesCostsNoTasks(t *testing.T) {
	p := newPlant(t, 8, 10_000)
	p.run(600, 50_000)
	before := p.span.Width
	p.all = 10_000
	p.run(240, 50_000)
	if p.span.Width < before {
		t.Errorf("%v, %q", p.changes, p.why)
	}
	p.all = 0
	if took := p.run(600, 50_000); took > 500 {
		t.Errorf("behind for %d s, %v, %q", took, p.changes, p.why)
	}
}

func TestAnIntermittentLoadDoesNotCauseEndlessRescaling(t *testing.T) {
	for _, quiet := range []int{30, 100, 200, 500} {
		p := newPlant(t, 32, 10_000)
		for p.now < 6*3600*second {
			p.run(20, 50_000)
			p.run(quiet, 2_000)
		}
		if len(p.changes) > 9 {
			t.Errorf("every %d s: %d changes, %v", quiet, len(p.changes), p.changes)
		}
		p.run(1200, 2_000)
		if p.span.Width != 1 {
			t.Errorf("every %d s: %d tasks 20 minutes after the last time", quiet, p.span.Width)
		}
	}
}

func TestADailyLoadCycleRequiresFewRescales(t *testing.T) {
	p := newPlant(t, 32, 10_000)
	p.noise = rand.New(rand.NewPCG(1, 1))
	tasks, needed, behind := 0.0, 0.0, 0 // minutes
	for minute := range 2 * 24 * 60 {
		rate := 51_000 - 49_000*math.Cos(2*math.Pi*float64(minute)/(24*60))
		if p.run(60, rate) > 0 {
			behind++
		}
		tasks, needed = tasks+float64(p.span.Width), needed+math.Ceil(rate/p.each)
	}
	if len(p.changes) > 2*8 || behind > 2*15 || tasks > 1.5*needed {
		t.Errorf("behind in %d minutes, %.2f times the tasks that it takes, %v", behind, tasks/needed, p.changes)
	}
}

// The scale-down delay also determines how long a sleeping job keeps its parallelism.
func TestAJobThatSleepsOccasionallyKeepsItsParallelism(t *testing.T) {
	f := Autoscaler{ScaleDelays: DefaultScaleDelays}
	at := Span{Width: 8, Least: 1, Most: 8}
	if w := f.Asleep(100*second, 59*second, at); w != (Resize{}) {
		t.Errorf("after a minute: %+v", w)
	}
	if w := f.Asleep(101*second, 60*second, at); w != (Resize{1, "no input"}) {
		t.Errorf("after a minute: %+v", w)
	}
	at.Width = 1
	for i := range int64(30) { // it wakes, and cannot keep up
		l := Load{At: (110 + i) * second, Read: uint64(i) * 1000, Lag: 1e6, Behind: "in", Stages: []StageLoad{{Name: "in", Tasks: 1, Busy: i * second}}}
		if w := f.Next(l, at); w.Width != 0 {
			at.Width = w.Width
			break
		}
	}
	if at.Width == 1 {
		t.Fatal("it got no more tasks")
	}
	if w := f.Asleep(300*second, 60*second, at); w != (Resize{}) {
		t.Errorf("after a mistake it has as little patience as before: %+v", w)
	}
	if w := f.Asleep(360*second, 120*second, at); w.Width != 1 {
		t.Errorf("it keeps its tasks for ever: %+v", w)
	}
}

func TestStagesThatDoNotBenefitFromMoreTasksAreNotScaledUp(t *testing.T) {
	for name, c := range map[string]struct {
		stage StageLoad
		read  uint64
		want  int
	}{
		"two partitions":             {StageLoad{Name: "in", Useful: 2}, 1000, 2},
		"no more partitions":         {StageLoad{Name: "in", Useful: 1}, 1000, 0},
		"a parallelism of its own":   {StageLoad{Name: "in", Fixed: true}, 1000, 0},
		"a server that is not there": {StageLoad{Name: "in"}, 0, 0},
		"nothing of all that":        {StageLoad{Name: "in"}, 1000, 8},
	} {
		f := Autoscaler{ScaleDelays: DefaultScaleDelays}
		got := 0
		for i := range int64(30) {
			c.stage.Tasks, c.stage.Busy = 1, i*second
			l := Load{At: (i + 1) * second, Read: uint64(i) * c.read, Lag: 1e6 + uint64(i)*5000, Behind: "in", Stages: []StageLoad{c.stage, {Name: "out", Tasks: 1}}}
			if w := f.Next(l, Span{1, 1, 8}); w.Width != 0 && got == 0 {
				got = w.Width
			}
		}
		if got != c.want {
			t.Errorf("%s: %d tasks, want %d", name, got, c.want)
		}
	}
}

// Files and external systems do not report their backlog.
func TestABackpressuredSourceCountsAsLoad(t *testing.T) {
	f := Autoscaler{ScaleDelays: DefaultScaleDelays}
	for i := range int64(30) {
		l := Load{At: (i + 1) * second, Read: uint64(i) * 1000, Stages: []StageLoad{{Name: "in", Tasks: 1, Busy: i * second / 4, Waited: i * second * 3 / 4}, {Name: "map", Tasks: 1, Busy: i * second}}}
		if w := f.Next(l, Span{1, 1, 8}); w.Width != 0 {
			if w.Width < 4 || w.Why != "map is 100% busy" {
				t.Errorf("%+v", w)
			}
			return
		}
	}
	t.Error("it got no more tasks")
}
