package jetstream

import (
	"context"
	"time"
)

// endLimit bounds one question for a stream's end.
const endLimit = 5 * time.Second

// streamEnd learns where a stream ends while an epoch fills, so that the task
// does not stand still for the answer at the barrier. An end that is older than
// the transaction is right as well: an empty subject of a stream that begins at
// or before it has never had the transaction.
type streamEnd struct {
	asked  bool
	answer chan endAnswer
	cancel context.CancelFunc
}

type endAnswer struct {
	states []state // by shard
	err    error
}

// ask asks once an epoch; later calls cost a comparison.
func (e *streamEnd) ask(s *Sink) {
	if e.asked {
		return
	}
	e.asked = true
	if e.answer == nil {
		e.answer = make(chan endAnswer, 1)
	}
	if states, ok := s.cachedStates(); ok {
		e.answer <- endAnswer{states: states}
		e.cancel = func() {}
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), endLimit)
	answer := e.answer
	e.cancel = cancel
	go func() {
		defer cancel()
		st, err := s.streamStates(ctx)
		answer <- endAnswer{st, err}
	}()
}

// get gives the answer and ends the epoch's question. One that failed is asked
// again, in the caller's time.
func (e *streamEnd) get(ctx context.Context, s *Sink) ([]state, error) {
	if e.asked {
		e.asked = false
		select {
		case a := <-e.answer:
			if a.err == nil {
				return a.states, nil
			}
		case <-ctx.Done():
			e.answer = nil // the response is still to come
			return nil, ctx.Err()
		}
	}
	return s.streamStates(ctx)
}

func (s *Sink) streamStates(ctx context.Context) ([]state, error) {
	states, err := s.cfg.Topic.states(func(shard Topic) (state, error) { return shard.streamInfo(ctx, s.nc) })
	for i := 0; err == nil && i < len(states); i++ {
		s.pubs[i].end.observe(states[i])
	}
	return states, err
}

func (s *Sink) cachedStates() (states []state, ok bool) {
	states, ok = make([]state, len(s.pubs)), s.nc.IsConnected() && s.nc.Stats().Reconnects == s.reconnects.Load()
	for i := 0; ok && i < len(states); i++ {
		states[i], ok = s.pubs[i].end.get()
		ok = ok && states[i].incarnation == s.pubs[i].topic.Incarnation
	}
	return states, ok
}

// close gives an open question up and waits for its end.
func (e *streamEnd) close() {
	if e.asked {
		e.asked = false
		e.cancel()
		<-e.answer
	}
}
