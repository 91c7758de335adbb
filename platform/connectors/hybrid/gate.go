package hybrid

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/record/connector"
)

// gate opens when all historical splits have finished, in whichever task. Tasks exchange their progress until each has the
// complete picture.
type gate struct {
	mu     sync.Mutex        // guards the fields below
	known  bool              // left is initialized
	left   map[string]bool   // unfinished splits
	ends   map[string]string // the end positions of splits that were read completely but are not in a checkpoint yet
	open   chan struct{}     // closed when nothing is left
	opened bool

	nc       *nats.Conn
	subject  string
	others   *nats.Subscription
	done     chan struct{} // closed when the source ends; nil if it has not joined a group
	telling  sync.WaitGroup
	received atomic.Bool // a message has arrived
}

// word is the message that a task sends to the others.
type word struct {
	Left []string `json:"left"`
}

// sayEvery is how often a task publishes its progress while splits remain.
const sayEvery = time.Second

// subjects is a subject prefix that no topic uses.
const subjects = "_weir.history."

func (g *gate) expect(splits []connector.Split) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, s := range splits {
		g.left[s.ID] = true
	}
	g.known, g.ends = true, map[string]string{}
	g.look()
}

// look opens the gate if nothing is left. The lock is held.
func (g *gate) look() {
	if g.known && len(g.left) == 0 && !g.opened {
		g.opened = true
		close(g.open)
	}
}

// restore updates the gate from the positions of a checkpoint, which omits finished splits.
func (g *gate) restore(reading map[string]connector.Position) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	for id := range reading {
		if !g.left[id] {
			return fmt.Errorf("%w: cannot change the number of splits until all historical files have been read; split %s has not finished reading them", connector.ErrPermanent, id)
		}
	}
	for id := range g.left {
		if _, is := reading[id]; !is {
			delete(g.left, id)
		}
	}
	g.look()
	return nil
}

// end records that a split was read to its end. Its last rows may still be in flight; with await, the split is finished
// only when a checkpoint contains them.
func (g *gate) end(split string, last connector.Position, await bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if await {
		g.ends[split] = string(last)
		return
	}
	delete(g.left, split)
	g.look()
}

// committed records the position of a split in a committed checkpoint.
func (g *gate) committed(split string, at connector.Position) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if end, ended := g.ends[split]; ended && end == string(at) {
		delete(g.left, split)
		g.look()
	}
}

func (g *gate) isOpen() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.opened
}

// silentAfter is how long a task waits for any message, including its own, before it reports a problem.
const silentAfter = 5 * sayEvery

func (g *gate) wait(ctx context.Context) error {
	if g.isOpen() {
		return nil
	}
	select {
	case <-g.open:
	case <-ctx.Done():
	case <-time.After(silentAfter):
		if g.others != nil && !g.received.Load() {
			connector.ReportRetry(ctx, "the source's tasks cannot exchange messages: the NATS user requires permission to publish and subscribe to _weir.>; see weir doctor")
			defer connector.ReportRetry(ctx, "")
		}
	}
	select {
	case <-g.open:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// join subscribes the gate to the progress of other tasks.
func (g *gate) join(nc *nats.Conn, group string) error {
	g.nc, g.subject, g.done = nc, subjects+hex.EncodeToString([]byte(group)), make(chan struct{})
	var err error
	if g.others, err = nc.Subscribe(g.subject, func(m *nats.Msg) { g.hear(m.Data) }); err != nil {
		return fmt.Errorf("cannot subscribe to progress updates from the other file-reading tasks: %w", err)
	}
	g.telling.Go(func() {
		every := time.NewTicker(sayEvery)
		defer every.Stop()
		for !g.isOpen() {
			g.say()
			select {
			case <-every.C:
			case <-g.open:
			case <-g.done:
				return
			}
		}
		g.say()
	})
	return nil
}

// say publishes the splits that this task considers unfinished.
func (g *gate) say() {
	g.mu.Lock()
	if !g.known {
		g.mu.Unlock()
		return
	}
	left := []string{}
	for id := range g.left {
		left = append(left, id)
	}
	g.mu.Unlock()
	slices.Sort(left)
	data, err := json.Marshal(word{left})
	if err == nil {
		_ = g.nc.Publish(g.subject, data) // a lost message is sent again later
	}
}

// hear merges the progress of another task: splits that it does not list have finished. If that task is behind, hear replies.
func (g *gate) hear(data []byte) {
	g.received.Store(true)
	var t word
	if json.Unmarshal(data, &t) != nil {
		return
	}
	g.mu.Lock()
	for id := range g.left {
		if !slices.Contains(t.Left, id) {
			delete(g.left, id)
		}
	}
	g.look()
	tell := g.opened && len(t.Left) > 0
	g.mu.Unlock()
	if tell {
		g.say()
	}
}

func (g *gate) leave() {
	if g.others == nil {
		return
	}
	close(g.done)
	_ = g.others.Unsubscribe() // fails only if the connection is closed, which does the same
	g.telling.Wait()
}
