package wakeup

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
)

// far is a fake external system whose responses the test controls.
type far struct {
	mu     sync.Mutex // guards what follows
	news   bool
	away   error
	most   int // the most sources in one poll
	opened int
	closed int
}

func (f *far) News(_ context.Context, of []*connector.IdleSource) ([]bool, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.most = max(f.most, len(of))
	out := make([]bool, len(of))
	for i, left := range of {
		out[i] = f.news && len(left.At) == 2
	}
	return out, f.away
}

func (f *far) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed++
	return nil
}

func (f *far) say(news bool, away error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.news, f.away = news, away
}

// until waits until a condition on the fake system is true.
func (f *far) until(t *testing.T, what string, is func() bool) {
	t.Helper()
	for begin := time.Now(); ; time.Sleep(time.Millisecond) {
		f.mu.Lock()
		ok := is()
		f.mu.Unlock()
		if ok {
			return
		}
		if time.Since(begin) > patience {
			t.Fatalf("not %s: %d opened, %d closed, %d asked for together", what, f.opened, f.closed, f.most)
		}
	}
}

func farRig(t *testing.T) (*rig, *far) {
	r, f := newRig(t), &far{}
	r.bell.options.ExternalSource = func(_ context.Context, _, kind string, options []byte) (ExternalSource, error) {
		return ExternalSource{Place: kind + string(options), Open: func() (connector.Poller, error) {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.opened++
			return f, nil
		}}, nil
	}
	r.run()
	return r, f
}

func TestAnExternalSystemIsPolledOnceForAllSleepingPipelines(t *testing.T) {
	r, f := farRig(t)
	r.create("a")
	one, two, mixed := r.listen(r.sleeps("one", 0, "far-x")), r.listen(r.sleeps("two", 0, "far-x")), r.listen(r.sleeps("mixed", 0, "far-x", "a"))
	for _, calls := range []chan bool{one, two, mixed} {
		r.want(calls, false)
	}
	f.until(t, "asked for all", func() bool { return f.most == 3 && f.opened == 1 })
	r.publish("a")
	r.want(mixed, true)
	r.bell.Hush("two")
	f.say(true, nil)
	r.want(one, true)
	r.quiet(two)
	f.until(t, "closed", func() bool { return f.closed == 1 })
	r.want(r.listen(r.sleeps("late", 0, "far-x")), true)
	f.until(t, "closed again", func() bool { return f.opened == 2 && f.closed == 2 })
	if n := len(r.bell.places) + len(r.bell.sleepers) - 1; n != 0 { // the last one is still subscribed
		t.Errorf("%d things are left", n)
	}
}

func TestAnUnavailableSystemWakesItsPipelinesAfterItRecovers(t *testing.T) {
	r, f := farRig(t)
	f.say(false, errors.New("connection refused"))
	type call struct{ news, blind bool }
	calls := make(chan call, 10)
	r.bell.Listen(r.sleeps("p", 0, "far-x"), func(news, blind bool) { calls <- call{news, blind} })
	want := func(want call) {
		t.Helper()
		select {
		case got := <-calls:
			if got != want {
				t.Fatalf("called with %+v, want %+v", got, want)
			}
		case <-time.After(patience):
			t.Fatalf("not called; want %+v", want)
		}
	}
	want(call{true, true})
	f.say(true, nil)
	want(call{true, false})
}
