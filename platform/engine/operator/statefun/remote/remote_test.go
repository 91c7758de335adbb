package remote

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/trace"
	"github.com/weirstream/weir/platform/engine/operator"
)

// counter counts its calls in a state "n", with one letter per call. The state expires after ttl.
func counter(ttl time.Duration, seen *[]int) func(http.ResponseWriter, call) {
	return func(w http.ResponseWriter, c call) {
		n, known := c.states["n"]
		if !known {
			io.WriteString(w, declares("n", uint64(ttl.Milliseconds())))
			return
		}
		value := ""
		if n != nil {
			value = *n
		}
		value += strings.Repeat("i", c.count)
		*seen = append(*seen, len(value))
		io.WriteString(w, writes("n", value))
	}
}

func TestAChangedStateTTLAppliesAfterARestart(t *testing.T) {
	var seen []int
	short, long := serve(t, counter(3*time.Second, &seen)), serve(t, counter(time.Hour, &seen))
	r := newRig(t, short)
	r.send("a/b", "x")
	r.pass(2 * time.Second)
	r.checkpoint()
	r.restart(long)
	r.send("a/b", "x") // the first value has not expired yet
	r.pass(5 * time.Second)
	r.send("a/b", "x")
	r.checkpoint()
	r.restart(short)
	r.pass(5 * time.Second) // the shorter TTL has not been declared yet
	r.send("a/b", "x")
	r.pass(5 * time.Second)
	r.send("a/b", "x")
	if want := []int{1, 2, 3, 1, 1}; !slices.Equal(seen, want) {
		t.Errorf("the function counted %v, want %v", seen, want)
	}
}

func TestStateCanBeAsLargeAsAStateFunRequest(t *testing.T) {
	large := strings.Repeat("0123456789abcdef", 32<<20/16) + "!"
	var answers []string
	next := []string{large[1:], "small", large[:1<<20], large}
	config := serve(t, func(w http.ResponseWriter, c call) {
		s, known := c.states["s"]
		switch {
		case !known:
			io.WriteString(w, declares("s", 0))
			return
		case s == nil:
			answers = append(answers, "")
		default:
			answers = append(answers, *s)
		}
		io.WriteString(w, writes("s", next[len(answers)-1]))
	})
	r := newRig(t, config)
	for range next {
		r.send("a/b", "x")
		r.checkpoint()
		r.restart(config)
	}
	if !slices.Equal(answers, []string{"", large[1:], "small", large[:1<<20]}) {
		t.Errorf("the function has seen %d states, and not those that it wrote", len(answers))
	}
	if left := r.backend.Stats().StateBytes; left > 2<<20 {
		t.Errorf("%d bytes are left of a state of 1 MiB", left)
	}
	// The last value exceeded the limit by 1 MiB, so the address is quarantined with the reason.
	if p := r.meter.Problem.Load(); len(r.op.quarantined) != 1 || p == nil || !strings.Contains(p.Text, "would grow to 33554433 bytes, but the limit is 33554432") {
		t.Errorf("a state over the limit: %+v", p)
	}
}

func TestAnAddressInQuarantineHasOneTimerHoweverOftenItRestarts(t *testing.T) {
	tries := 0
	config := serve(t, func(w http.ResponseWriter, _ call) { tries++; http.Error(w, "no", http.StatusNotFound) })
	r := newRig(t, config)
	r.send("a/b", "x")
	for range 10 { // 310 s cover five backoffs: 10, 20, 40, 80 and 160 s
		r.pass(31 * time.Second)
		r.checkpoint()
		r.restart(config)
	}
	if tries != 1+5 {
		t.Errorf("%d tries in 310 s, want 6", tries)
	}
}

func TestARetryInFlightAtACheckpointIsRepeated(t *testing.T) {
	begun, answer := make(chan bool, 9), make(chan bool)
	tries := 0
	config := serve(t, func(w http.ResponseWriter, _ call) {
		if tries++; tries == 2 {
			begun <- true
			<-answer
		}
		http.Error(w, "no", http.StatusNotFound)
	})
	r := newRig(t, config)
	r.send("a/b", "x")
	r.clock = r.clock.Add(FirstProbe)
	if err := r.op.Timers(r.clock.UnixMicro()); err != nil {
		t.Fatal(err)
	}
	<-begun
	r.checkpoint()
	close(answer)
	r.restart(config)
	r.pass(time.Second)
	if tries != 3 {
		t.Errorf("%d tries, want a third one after the restart", tries)
	}
}

func TestAFailedFunctionIsRetriedImmediatelyAtANewEndpoint(t *testing.T) {
	bad := serve(t, func(w http.ResponseWriter, _ call) { http.Error(w, "no", http.StatusNotFound) })
	answered := 0
	good := serve(t, func(http.ResponseWriter, call) { answered++ })
	r := newRig(t, bad)
	r.send("a/b", "x")
	r.checkpoint()
	r.restart(good)
	r.pass(0)
	if answered != 1 {
		t.Errorf("%d calls at the corrected place, want 1", answered)
	}
}

func TestAFailureIsReportedWhileTheCallIsRetried(t *testing.T) {
	failed, mended := make(chan bool, 99), make(chan bool)
	config := serve(t, func(w http.ResponseWriter, _ call) {
		select {
		case <-mended:
		default:
			failed <- true
			http.Error(w, "out of order", http.StatusServiceUnavailable)
		}
	})
	r := newRig(t, config)
	go func() {
		<-failed
		<-failed // the first attempt has been reported by now
		if p := r.meter.Problem.Load(); p == nil || !strings.Contains(p.Text, "503") || !strings.Contains(p.Text, "out of order") {
			t.Errorf("the status has %+v", p)
		}
		close(mended)
	}()
	r.send("a/b", "x")
}

func TestTypesOfOneOperatorCanHaveSeparateEndpoints(t *testing.T) {
	var at [2][]string
	note := func(i int) func(http.ResponseWriter, call) {
		return func(_ http.ResponseWriter, c call) { at[i] = append(at[i], c.target) }
	}
	all, own := serve(t, note(0)).Endpoint, serve(t, note(1)).Endpoint
	both := Config{Places: []Place{{Types: []string{"exp/*"}, Endpoint: all}, {Types: []string{"exp/c"}, Endpoint: own}}}
	r := newRig(t, both)
	r.send("exp/a", "x")
	r.send("exp/c", "x")
	if !slices.Equal(at[0], []string{"exp/a/x"}) || !slices.Equal(at[1], []string{"exp/c/x"}) {
		t.Errorf("calls %v", at)
	}
}

func TestMessagesToAnUnknownTypeWaitForARevision(t *testing.T) {
	bad := serve(t, func(w http.ResponseWriter, _ call) { http.Error(w, "no", http.StatusNotFound) }).Endpoint
	var calls []string
	good := serve(t, func(_ http.ResponseWriter, c call) { calls = append(calls, c.target) }).Endpoint
	r := newRig(t, Config{Endpoint: bad})
	r.send("exp/c", "x")
	r.checkpoint()
	r.restart(Config{Places: []Place{{Types: []string{"exp/a"}, Endpoint: good}}, Keeps: []string{"exp/c"}})
	r.pass(time.Hour)
	r.checkpoint()
	if len(calls) != 0 {
		t.Errorf("another type's server was asked for %v", calls)
	}
	r.restart(Config{Endpoint: good})
	r.pass(LastProbe)
	if !slices.Equal(calls, []string{"exp/c/x"}) {
		t.Errorf("calls %v", calls)
	}
}

func TestATracePropagatesToTheCallAndItsOutgoingMessages(t *testing.T) {
	var seen []string
	r := newRig(t, serve(t, func(w http.ResponseWriter, c call) {
		seen = append(seen, c.trace)
		io.WriteString(w, field(100, field(2, field(1, field(1, "a"), field(2, "b"), field(3, "y")), field(2, field(1, "t")))))
	}))
	followed := trace.Context{High: 1, Low: 2, Span: 3}
	r.trace = followed
	r.send("a/b", "x")
	r.trace = trace.Context{}
	r.send("a/b", "x")
	if want := []string{followed.String(), ""}; !slices.Equal(seen, want) {
		t.Errorf("the server was told %q, want %q", seen, want)
	}
	if want := []trace.Context{followed, {}}; !slices.Equal(r.sent, want) {
		t.Errorf("what it sends has the traces %v, want %v", r.sent, want)
	}
}

func TestARecoveryRepeatsSealedBatchesWithTheirKeys(t *testing.T) {
	var seen []int
	var keys []string
	config := serve(t, func(w http.ResponseWriter, c call) {
		if _, declared := c.states["n"]; declared {
			keys = append(keys, c.key)
		}
		counter(0, &seen)(w, c)
	})
	config.WaitForCheckpoint = true
	r := newRig(t, config)
	commit := func() {
		r.checkpoint()
		r.op.Committed(operator.Commit{Checkpoint: r.barriers})
		if err := r.op.Woken(); err != nil {
			t.Fatal(err)
		}
		r.settle()
	}
	r.send("a/b", "x")
	r.send("a/b", "x")
	r.checkpoint()
	r.send("a/b", "x")
	commit() // the checkpoint contains all three messages, but not the reply to the first two
	r.restart(config)
	r.send("a/b", "x")
	commit()
	if !slices.Equal(seen, []int{2, 2, 4}) || keys[0] != keys[1] || keys[1] == keys[2] || r.op.bytes != 0 {
		t.Errorf("the function counted %v with the keys %q, and %d bytes are queued", seen, keys, r.op.bytes)
	}
}
