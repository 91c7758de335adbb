package local

import (
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/weirstream/weir/platform/engine/operator/statefun/outbox"
	"github.com/weirstream/weir/platform/engine/operator/statefun/parked"
	"github.com/weirstream/weir/platform/engine/operator/statefun/remote"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// left counts the messages that functions leave behind when a pipeline ends. They
// stand in the state of the operators that keep them, and go with it.
type left struct {
	mu      sync.Mutex     // guards what follows
	delayed int            // their time has not come
	unknown map[string]int // by type: nothing has it
	failing map[string]int // by address: its calls fail
}

// watch looks at the state of an operator before it is closed, if that keeps messages.
func (l *left) watch(d []state.Descriptor, b state.Backend) state.Backend {
	switch {
	case b == nil:
		return nil
	case ofOperator(d, outbox.States()):
		return &watched{b, func(_ functions.Address, n int) { l.delayed += n }, l}
	case ofOperator(d, parked.States()):
		return &watched{b, func(to functions.Address, n int) { l.unknown = plus(l.unknown, to.Type, n) }, l}
	case ofOperator(d, remote.States()):
		return &watched{b, func(to functions.Address, n int) { l.failing = plus(l.failing, to.String(), n) }, l}
	}
	return b
}

func ofOperator(d []state.Descriptor, states []jobgraph.State) bool {
	return slices.EqualFunc(d, states, func(d state.Descriptor, s jobgraph.State) bool { return d.Name == s.Name })
}

func plus(m map[string]int, key string, n int) map[string]int {
	if m == nil {
		m = map[string]int{}
	}
	m[key] += n
	return m
}

// watched is a backend whose first state has messages as entries.
type watched struct {
	state.Backend
	count func(address functions.Address, messages int)
	left  *left
}

func (w *watched) Close() error {
	w.left.mu.Lock()
	defer w.left.mu.Unlock()
	for slot := range w.Keys() {
		n := 0
		for range w.Scan(slot, 0, nil) {
			n++
		}
		if n == 0 {
			continue
		}
		key, _ := w.Key(slot)
		address, err := functions.AddressOfKey(key)
		if err != nil {
			return err
		}
		w.count(address, n)
	}
	return w.Backend.Close()
}

// tell says what is left; late whether delayed messages are news.
func (l *left) tell(log *slog.Logger, late bool) {
	if late && l.delayed > 0 {
		log.Warn("delayed messages were not delivered, because the run ended when no other messages were in flight", "messages", l.delayed)
	}
	for _, typ := range slices.Sorted(maps.Keys(l.unknown)) {
		log.Warn("messages are queued for a function type that no module in the pipeline defines", "type", typ, "messages", l.unknown[typ])
	}
	for _, address := range slices.Sorted(maps.Keys(l.failing)) {
		log.Warn("messages are queued for a function whose calls are failing", "address", address, "messages", l.failing[address])
	}
}
