package maxprocs

import (
	"math/rand/v2"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// process has a simulated CPU load, and adapts the real setting.
type process struct {
	mu      sync.Mutex
	percent int
	since   time.Time
	used    time.Duration
}

func (p *process) cpuTime() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.used, p.since = p.used+time.Since(p.since)*time.Duration(p.percent)/100, time.Now()
	return p.used
}

func (p *process) run(percent int, d time.Duration) {
	p.cpuTime()
	p.mu.Lock()
	p.percent = percent
	p.mu.Unlock()
	time.Sleep(d)
	synctest.Wait()
}

func adapt(t *testing.T, variable string, test func(t *testing.T, p *process, all int)) {
	t.Setenv("GOMAXPROCS", variable)
	runtime.SetDefaultGOMAXPROCS()
	all := runtime.GOMAXPROCS(0)
	if all == 1 {
		t.Skip("requires two CPUs")
	}
	synctest.Test(t, func(t *testing.T) {
		Restore() // replaces a time from another clock
		p, stop := &process{since: time.Now()}, make(chan struct{})
		defer close(stop)
		go Adapt(stop, p.cpuTime)
		test(t, p, all)
	})
	if got := runtime.GOMAXPROCS(0); got != all {
		t.Errorf("GOMAXPROCS is %d after Adapt has returned, want %d", got, all)
	}
}

func TestTheSettingFollowsRandomLoads(t *testing.T) {
	adapt(t, "", func(t *testing.T, p *process, all int) {
		rng := rand.New(rand.NewPCG(1, 2))
		for step := range 1000 {
			want, available, kind := all, all, rng.IntN(5)
			remove := func() {}
			switch kind {
			case 0:
				p.run(rng.IntN(10), 5*time.Second+time.Duration(rng.IntN(5000))*time.Millisecond)
				want = 1
			case 1:
				p.run(21+rng.IntN(80), 4100*time.Millisecond)
			case 2: // a burst in an idle process
				p.run(1, 5*time.Second)
				p.run(51+rng.IntN(50), 200*time.Millisecond)
			case 3:
				Restore()
				p.run(0, time.Duration(rng.IntN(2000))*time.Millisecond)
			case 4:
				remove, want, available = AddSpare(), all+1, all+1
				p.run(0, 10*time.Second)
			}
			if got := runtime.GOMAXPROCS(0); got != want || Available() != available {
				t.Fatalf("step %d of kind %d: GOMAXPROCS is %d of %d CPUs, want %d of %d", step, kind, got, Available(), want, available)
			}
			remove()
		}
	})
}

func TestTheEnvironmentVariableDisablesAdapting(t *testing.T) {
	adapt(t, "2", func(t *testing.T, p *process, all int) {
		if p.run(0, time.Minute); runtime.GOMAXPROCS(0) != all {
			t.Errorf("GOMAXPROCS is %d, want %d", runtime.GOMAXPROCS(0), all)
		}
	})
}

func TestTheProgramsOwnSettingDisablesAdapting(t *testing.T) {
	t.Setenv("GOMAXPROCS", "")
	own := runtime.NumCPU() + 3
	runtime.GOMAXPROCS(own)
	defer runtime.SetDefaultGOMAXPROCS()
	synctest.Test(t, func(t *testing.T) {
		Restore()
		p, stop := &process{since: time.Now()}, make(chan struct{})
		defer close(stop)
		go Adapt(stop, p.cpuTime)
		p.run(0, time.Minute)
		p.run(100, time.Second)
	})
	if got := runtime.GOMAXPROCS(0); got != own {
		t.Errorf("GOMAXPROCS is %d, want %d", got, own)
	}
}

func TestAStalledProcessIsNotIdle(t *testing.T) {
	if new(policy).idle(true, time.Second, 0) {
		t.Error("the process is idle after a sample that was 900 ms late")
	}
}
