package operator

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestAnUnresponsiveServerIsReportedBeforeARequestFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &Meter{}
		m.Problem.Store(&Problem{Text: "some were skipped"})
		says := func(want string) {
			t.Helper()
			synctest.Wait()
			if got := m.Newest(); got.Text != want {
				t.Errorf("it says %q, want %q", got.Text, want)
			}
		}
		w := NewWait(m, "no answer yet")
		for range 3 { // many short waits do not add up
			w.Begin()
			time.Sleep(silence - time.Millisecond)
			w.End()
		}
		says("some were skipped")
		begun := time.Now().UnixMicro()
		w.Begin()
		time.Sleep(3 * silence)
		says("no answer yet")
		if got := m.Newest(); got.Since != begun || got.Micros != time.Now().UnixMicro() {
			t.Errorf("%+v, want it since %d", got, begun)
		}
		m.Hear("connection refused") // a connector reports a more precise reason
		says("connection refused")
		if got := m.Newest(); got.Since != begun {
			t.Errorf("since %d, want %d", got.Since, begun)
		}
		w.End()
		says("connection refused") // the next attempt may be in progress
		m.Hear("")
		says("some were skipped")
		w.Begin()
		time.Sleep(2 * silence)
		says("no answer yet")
		w.End()
		says("some were skipped")
	})
}

func TestLifetimeEndsWithTheTaskOrWithItsOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ending, endTask := context.WithCancel(context.Background())
		defer endTask()
		c := &Context{Lifetime: ending}
		life, end := c.Life(t.Context())
		other, endOther := c.Life(t.Context())
		endOther()
		if other.Err() == nil || life.Err() != nil {
			t.Errorf("ended: %v, %v", other.Err(), life.Err())
		}
		why := errors.New("the client is closed")
		if err := UnlessCanceled(life, why); !errors.Is(err, why) || errors.Is(err, context.Canceled) {
			t.Errorf("before the end: %v", err)
		}
		endTask()
		<-life.Done()
		if err := UnlessCanceled(life, why); !errors.Is(err, context.Canceled) || UnlessCanceled(life, nil) != nil {
			t.Errorf("after the end: %v", err)
		}
		end()
	})
}
