package disk

import (
	"cmp"
	"fmt"

	"github.com/weirstream/weir/platform/store/state"
)

// schema describes the states of a backend, including its timers.
type schema struct {
	states []stateInfo
	// restoredAt is the clock at which the TTL starts for entries that were stored without one.
	restoredAt int64
}

type stateInfo struct {
	name      string
	id        state.ID
	form      state.Form // 0 for timers
	ttlMicros int64
	// renewedOnRead is true if reading restarts the time to live.
	renewedOnRead bool
	paged         bool
}

func newSchema(descriptors []state.Descriptor) (sc schema) {
	for i, d := range descriptors {
		s := stateInfo{name: d.Name, id: state.ID(i), form: d.Form, paged: d.Paged && d.Form == state.Entries}
		if d.TTLOn != state.TTLNever {
			s.ttlMicros, s.renewedOnRead = d.TTLMs*1000, d.TTLMs > 0 && d.TTLOn == state.TTLOnReadWrite
		}
		sc.states = append(sc.states, s)
	}
	sc.states = append(sc.states, stateInfo{name: state.TimerState})
	return sc
}

// stateNamed returns nil for a state that the operator has dropped. Checkpoints can still contain its entries.
func (sc *schema) stateNamed(name string) *stateInfo {
	for i := range sc.states {
		if sc.states[i].name == name {
			return &sc.states[i]
		}
	}
	return nil
}

// shortestLife returns the shortest TTL of the states, or 0 if none has one.
func (sc *schema) shortestLife() (micros int64) {
	for _, s := range sc.states {
		if s.ttlMicros > 0 && (micros == 0 || s.ttlMicros < micros) {
			micros = s.ttlMicros
		}
	}
	return micros
}

// expiry returns when a stored entry expires. The state can have gained its TTL, at the given clock, or lost it.
func (s *stateInfo) expiry(e *state.Entry, clock int64) int64 {
	if s.ttlMicros == 0 {
		return 0
	}
	return cmp.Or(e.Expires, clock+s.ttlMicros)
}

// validate checks that an entry from a checkpoint suits the state.
func (s *stateInfo) validate(e *state.Entry) error {
	switch {
	case s.form == 0:
		_, err := state.ParseTimerSub(e.Sub)
		return err
	case e.Sub != nil && s.form != state.Entries, e.Sub == nil && !e.Tombstone && s.form != state.Single:
		return fmt.Errorf("cannot load state %s: it was stored as a different kind of state (value or map); give the new state a different name", e.State)
	case len(e.Value) > state.MaxValueBytes:
		return fmt.Errorf("cannot load state %s (the entry is %d bytes long): %w of %d bytes", e.State, len(e.Value), state.ErrTooLarge, state.MaxValueBytes)
	}
	return nil
}
