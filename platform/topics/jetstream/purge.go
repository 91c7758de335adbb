package jetstream

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/topics/jsdomain"
)

// NATS has no conditional purge or delete. Each therefore shares one deadline with the requests that justify it, so that a
// process that was paused in between does not act on what it saw before.

// trim removes the messages before first, which must all be archived. If the stream has lost its end, and ends before the
// archive does, trim also skips a sequence to record that more messages may have followed.
func (t Topic) trim(ctx context.Context, nc *nats.Conn, first uint64) error {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	s, err := t.verify(ctx, nc)
	if err == nil && s.last+1 < first {
		s, err = t.confirmState(ctx, nc, s)
	}
	if err != nil {
		return err
	}
	if s.last+1 < first {
		first++
	}
	return t.purge(ctx, nc, first)
}

// purge removes the messages before a sequence, which must be positive.
func (t Topic) purge(ctx context.Context, nc *nats.Conn, first uint64) error {
	var answer apiError
	if err := request(ctx, nc, "STREAM.PURGE."+t.Stream, map[string]uint64{"seq": first}, &answer); err != nil || answer.Error == nil {
		return err
	}
	return answer.Error
}

// confirmState returns a state of a replicated stream that includes all acknowledged messages, which s may not. Every replica
// that knows no leader answers with its own state, and a server that resumes after a pause can still regard itself as the leader.
func (t Topic) confirmState(ctx context.Context, nc *nats.Conn, s state) (state, error) {
	if s.replicas == 1 {
		return s, nil
	}
	// This purge removes nothing, but only a current leader can commit it.
	if err := t.purge(ctx, nc, 1); err != nil {
		return s, err
	}
	s, err := t.verify(ctx, nc)
	if err != nil {
		return s, err
	}
	_, later, err := t.message(ctx, nc, messageQuery{Sequence: s.last + 1, Next: ">"})
	if err == nil && (s.leader == "" || later) {
		err = fmt.Errorf("cannot confirm that stream %s ends at sequence %d: %w", t.Stream, s.last, errNoLeader)
	}
	return s, err
}

// deletesPerCheck is the number of messages that DeleteMessages deletes after each check of the stream.
const deletesPerCheck = 32

// DeleteMessages deletes messages of a shard, unless its stream has been replaced. It ignores missing messages.
func DeleteMessages(ctx context.Context, nc *nats.Conn, t Topic, sequences []uint64) error {
	js, err := jsdomain.New(nc)
	if err != nil {
		return err
	}
	for part := range slices.Chunk(sequences, deletesPerCheck) {
		if err := t.deleteMessages(ctx, js, part); err != nil {
			return err
		}
	}
	return nil
}

func (t Topic) deleteMessages(ctx context.Context, js nats_js.JetStream, sequences []uint64) error {
	ctx, cancel := context.WithTimeout(ctx, deleteTimeout)
	defer cancel()
	stream, err := js.Stream(ctx, t.Stream)
	if err == nil && !t.Owns(stream.CachedInfo().Config.Metadata) {
		err = fmt.Errorf("stream %s: %w", t.Stream, ErrNotOwner)
	}
	for i := 0; err == nil && i < len(sequences); i++ {
		if err = stream.DeleteMsg(ctx, sequences[i]); errors.Is(err, nats_js.ErrMsgDeleteUnsuccessful) || errors.Is(err, nats_js.ErrMsgNotFound) {
			err = nil
		}
	}
	return err
}

// deleteEmpty deletes the stream of a shard unless it contains messages.
func (t Topic) deleteEmpty(ctx context.Context, nc *nats.Conn) error {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	s, err := t.verify(ctx, nc)
	if err == nil && s.messages == 0 {
		s, err = t.confirmState(ctx, nc, s)
	}
	if err != nil || s.messages > 0 {
		return err
	}
	return Delete(ctx, nc, t)
}
