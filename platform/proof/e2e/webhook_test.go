package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// A webhook sender retries until it receives an acknowledgment. The topic contains the record once, although the server
// is killed between storing and acknowledging it.
func TestWebhooksAreStoredOnceThroughKills(t *testing.T) {
	const kills, senders, each = 4, 4, 50 // per sender between two kills
	w := alone(t)
	stream := w.topic(t, "hooks", 2)
	ctx := within(t, 4*patience)
	var taken atomic.Int64
	send := func(n int) {
		for ctx.Err() == nil {
			r, err := http.NewRequestWithContext(ctx, http.MethodPost, w.setup.URL()+"/v1/topics/hooks", strings.NewReader(fmt.Sprint(n)))
			if err != nil {
				t.Error(err)
				return
			}
			r.Header.Set("Idempotency-Key", fmt.Sprint("hook-", n))
			if answer, err := http.DefaultClient.Do(r); err == nil {
				_ = answer.Body.Close()
				if answer.StatusCode == http.StatusOK {
					taken.Add(1)
					return
				}
			}
			_ = pause(ctx, 10*time.Millisecond)
		}
	}
	var all sync.WaitGroup
	for s := range senders {
		all.Go(func() {
			for i := range (kills + 1) * each {
				send(i*senders + s)
			}
		})
	}
	for kill := range kills {
		for taken.Load() < int64((kill+1)*senders*each) && ctx.Err() == nil {
			_ = pause(ctx, 10*time.Millisecond)
		}
		w.process.Kill()
		var err error
		if w.process, err = w.setup.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	all.Wait()
	nc, err := DialNATS(w.setup.NATSURL())
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	js, err := jetstream.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	s, err := js.Stream(t.Context(), stream)
	if err != nil {
		t.Fatal(err)
	}
	state, got := s.CachedInfo().State, map[string]int{}
	for seq := state.FirstSeq; seq <= state.LastSeq; seq++ {
		m, err := s.GetMsg(t.Context(), seq)
		if err != nil {
			t.Fatal(err)
		}
		got[string(m.Data)]++
	}
	if want := (kills + 1) * senders * each; len(got) != want || state.Msgs != uint64(want) {
		t.Errorf("%d messages, %d of them different, want %d", state.Msgs, len(got), want)
	}
}
