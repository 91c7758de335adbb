package shadow

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/engine/operator/support/answerlog"
)

const (
	// MaxAnswerBytes limits the recorded answers of a run.
	MaxAnswerBytes = 256 << 20
	// answerTimeout is how long a run waits for answers that production has not received yet. It starts again
	// with each such answer.
	answerTimeout = 10 * time.Second
	pollEvery     = 200 * time.Millisecond
	pollTimeout   = 5 * time.Second
)

// answers are the first answers that production has received for each distinct external call since the fork.
type answers struct {
	run     *run
	polling sync.WaitGroup
	turn    sync.Mutex         // held during a poll, so that its end implies that all earlier answers have been added
	stop    context.CancelFunc // of the polling; nil if production makes no calls

	mu       sync.Mutex // guards the fields below
	byCall   map[answerlog.Call][]byte
	bytes    int
	dropped  int
	deadline time.Time // zero until the first miss
	frozen   bool      // no answers are added anymore, so that all replays see the same
}

func newAnswers(r *run) *answers {
	return &answers{run: r, byCall: map[answerlog.Call][]byte{}, frozen: true}
}

// record starts recording on every worker, because the pipeline can wake up on any of them or move there.
func (a *answers) record(ctx context.Context) error {
	a.frozen = false
	if err := a.poll(ctx); err != nil {
		return fmt.Errorf("cannot start the recording on the workers: %w", err)
	}
	ctx, a.stop = context.WithCancel(a.run.ctx)
	a.polling.Go(func() {
		for backoff.Sleep(ctx, pollEvery) {
			_ = a.poll(ctx) // the calls of an unreachable worker are reported as unanswered
		}
	})
	return nil
}

func (a *answers) poll(ctx context.Context) error {
	a.turn.Lock()
	defer a.turn.Unlock()
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	o := &a.run.service.options
	var errs []error
	var all sync.WaitGroup
	for w := range o.Pipelines.Catalog().Workers() {
		all.Go(func() {
			taken, err := o.TakeAnswers(ctx, w.Epoch, a.run.pipeline.UID)
			a.mu.Lock()
			defer a.mu.Unlock()
			errs = append(errs, err)
			a.add(taken)
		})
	}
	all.Wait()
	return errors.Join(errs...)
}

// add stores new answers. The caller holds the lock.
func (a *answers) add(taken answerlog.Batch) {
	if a.frozen {
		return
	}
	a.dropped += taken.Dropped
	for call, answer := range taken.Answers {
		switch size := len(call) + len(answer) + entryOverhead; {
		case a.byCall[call] != nil:
		case a.bytes+size > MaxAnswerBytes || a.run.memory.Reserve(int64(size)) != nil:
			a.dropped++
		default:
			a.byCall[call] = answer
			a.bytes += size
		}
	}
}

// freeze ends the recording, and returns a note if it is incomplete.
func (a *answers) freeze() (notes []string) {
	if a.stop != nil {
		a.stop()
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.frozen = true; a.dropped > 0 {
		notes = append(notes, fmt.Sprintf("%d responses or batches of changes exceeded the recording limits (%d MiB in total, %d MiB per worker in %s)",
			a.dropped, MaxAnswerBytes>>20, answerlog.MaxBatchBytes>>20, pollEvery))
	}
	return notes
}

// all returns the answers so far, and reports whether they are final.
func (a *answers) all() (map[answerlog.Call][]byte, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return maps.Clone(a.byCall), a.frozen
}

// await waits for the answer to a call. Production can still be waiting for it, although it has read the call's record.
func (a *answers) await(ctx context.Context, call answerlog.Call) {
	for waited := false; ; waited = true {
		if encoded, final := a.get(call, waited); encoded != nil || final || !backoff.Sleep(ctx, pollEvery/4) {
			return
		}
	}
}

func (a *answers) get(call answerlog.Call, waited bool) (encoded []byte, final bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch encoded = a.byCall[call]; {
	case encoded != nil && waited, encoded == nil && a.deadline.IsZero():
		a.deadline = time.Now().Add(answerTimeout)
	case encoded == nil && time.Now().After(a.deadline):
		a.frozen = true
	}
	return encoded, a.frozen
}
