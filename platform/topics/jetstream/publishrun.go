package jetstream

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/record/connector"
)

// run publishes one transaction's chunks of one partition.
type run struct {
	*publisher
	meta      txnMeta
	txn       connector.Transaction
	partition int
	subject   string
	chunks    [][]byte
	ledger    *ledger // nil if the topic keeps its messages

	next   int    // chunk to publish, from 0
	expect uint64 // sequence of the subject's last message
	later  uint64 // the transaction of that message, if it is later than this one
	found  bool   // this progress is certain
	going  bool   // this process may have sent chunks
	singly int    // chunks before this one are not sent in batches
	tiered bool   // an empty subject requires an anchor
	unsure bool   // chunk next was sent, but there was no response
}

// settled returns the run's progress when nothing is in flight.
func (r *run) settled() settled {
	if r.next == 0 {
		return settled{}
	}
	return settled{Chunks: r.next, Last: r.expect}
}

// begin determines the transaction's progress.
func (r *run) begin(ctx context.Context) error {
	last := r.knownEnd()
	r.expect = last.sequence
	if last.checkpoint == 0 || last.sequence == 0 || r.txn.Republished || last.checkpoint >= r.txn.Checkpoint || r.ledger != nil && r.ledger.entry.Checkpoint >= r.txn.Checkpoint {
		if err := r.look(ctx); err != nil {
			return err
		}
	}
	r.found = true
	if r.next == len(r.chunks) {
		r.remember()
	}
	return nil
}

func (r *run) knownEnd() knownEnd {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.known[r.subject]
}

// do publishes up to most of the next chunks.
func (r *run) do(ctx context.Context, most int) error {
	r.going = true
	end := min(r.next+most, len(r.chunks))
	for attempts := 0; r.next < end; {
		if r.tiered && r.expect == 0 {
			if err := r.anchor(ctx); err != nil {
				return err
			}
			continue
		}
		n := 1
		if r.next >= r.singly {
			n = r.batches.size(r.chunks[r.next:end])
		}
		sent := time.Now()
		sequence, err := r.send(ctx, n)
		if r.end.published(n, sequence, err); err == nil {
			r.batches.timed(n, time.Since(sent))
			connector.ReportProgress(ctx)
			r.next, r.expect, r.unsure, attempts = r.next+n, sequence, false, 0
			continue
		}
		if n > 1 && (r.batches.rejected(err, n) || errors.Is(err, connector.ErrUnpublishable)) {
			r.singly = r.next + n // this also finds the chunk that cannot be published
			continue
		}
		if errors.Is(err, connector.ErrUnpublishable) && r.txn.Doubt == connector.AssumePublished {
			r.next, attempts = r.next+1, 0
			continue
		}
		r.unsure = r.unsure || !wrongSequence(err)
		attempts++
		r.forget()
		if ctx.Err() != nil || attempts == chunkAttempts || errors.Is(err, connector.ErrPermanent) || errors.Is(err, ErrLocalFull) {
			return err
		}
		// Either the sequence was wrong or there was no response. The leader's contents show which.
		if err := r.look(ctx); err != nil {
			return err
		}
	}
	if r.next == len(r.chunks) {
		r.remember()
	}
	return nil
}

// remember caches the end of a completed run.
func (r *run) remember() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.known[r.subject].sequence < r.expect || r.txn.Republished {
		r.known[r.subject] = knownEnd{r.expect, max(r.txn.Checkpoint, r.later)}
	}
}

func (r *run) forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.known, r.subject)
}

// send publishes the next n chunks, as an atomic batch if n > 1, and returns the sequence of the last one.
func (r *run) send(ctx context.Context, n int) (uint64, error) {
	m, batch := &nats.Msg{Subject: r.subject, Header: nats.Header{}}, newBatchHeaders(n)
	var mark txnMark
	err := failpoint.Hit(failpoint.SinkChunkReady)
	if err != nil {
		return 0, err
	}
	for i, c := range r.chunks[r.next : r.next+n] {
		if err := r.topic.awaitRoom(ctx, r.nc, r.watch, len(c), nil); err != nil {
			return 0, err
		}
		clear(m.Header)
		if m.Data, err = chunkMessage(c, m.Header); err != nil {
			return 0, fmt.Errorf("%w: %w", connector.ErrUnpublishable, err)
		}
		mark = txnMark{r.txn.Checkpoint, r.next + i + 1, len(r.chunks), chunkDigest(c)}
		m.Header[headerTxn] = []string{mark.String()}
		if r.txn.Republished || r.sends.includes(r.txn.Writer, r.partition, mark) {
			m.Header[headerRepair] = []string{strconv.FormatUint(r.meta.Last, 10)}
		}
		if i == 0 {
			m.Header[headerExpect] = []string{strconv.FormatUint(r.expect, 10)}
		}
		batch.set(m.Header, i)
		if c[0] == chunkFrame {
			pad(m.Header)
		}
		if i < n-1 {
			if err = r.nc.PublishMsg(m); err != nil {
				break
			}
		}
	}
	var sequence uint64
	if err == nil {
		sequence, err = r.commit(ctx, m)
	}
	if !wrongSequence(err) && !errors.Is(err, nats.ErrNoResponders) {
		r.sends.add(r.txn.Writer, r.partition, mark)
	}
	if refusedForGood(err) {
		return 0, fmt.Errorf("%w: chunk %d of %d: %w", connector.ErrUnpublishable, mark.chunk, mark.of, err)
	}
	if err != nil {
		return 0, fmt.Errorf("cannot publish chunk %s: %w", mark, err)
	}
	return sequence, failpoint.Hit(failpoint.SinkChunkPublished)
}

// commit publishes a single message or the last one of a batch, and waits for the acknowledgement.
func (r *run) commit(ctx context.Context, m *nats.Msg) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	answer, err := r.nc.RequestMsgWithContext(ctx, m)
	if err == nil {
		err = failpoint.Hit(failpoint.SinkAckLost)
	}
	if err != nil {
		return 0, err
	}
	return readAck(answer)
}

// look asks the stream's leader for the transaction's progress.
func (r *run) look(ctx context.Context) error {
	end, err := r.topic.writerEnd(ctx, r.nc, r.subject)
	if err != nil {
		return err
	}
	err = r.locate(ctx, end)
	r.expect, r.tiered = end.expect, end.archive != nil
	return err
}

// locate derives the transaction's progress from the end of the writer's subject.
func (r *run) locate(ctx context.Context, end writerEnd) error {
	m := end.last
	if !end.found {
		if err := r.checkPrevious(ctx, 0); err != nil {
			return err
		}
		return r.lookAtEmpty(ctx, end)
	}
	mark, err := parseTxnMark(m.headers().Get(headerTxn))
	if err != nil {
		return r.doubt(fmt.Sprintf("message %d on the writer's subject %s was not written by this writer: %v", m.Sequence, r.subject, err))
	}
	if err := r.checkPrevious(ctx, mark.checkpoint); err != nil {
		return err
	}
	r.unsure = false
	switch {
	case mark.checkpoint > r.txn.Checkpoint: // a later transaction is stored, so this one is complete
		r.next, r.later = len(r.chunks), mark.checkpoint
	case mark.checkpoint < r.txn.Checkpoint:
		r.next = 0
	case mark.of != len(r.chunks) || mark.digest != chunkDigest(r.chunks[mark.chunk-1]):
		return r.doubt(fmt.Sprintf("message %d on subject %s belongs to the same checkpoint but has different content", m.Sequence, r.subject))
	default:
		r.next = mark.chunk
	}
	return nil
}

// lookAtEmpty handles a subject without messages. If nothing after the last sequence at Prepare was removed, no part of
// the transaction was stored. Otherwise the ledger may have the answer.
func (r *run) lookAtEmpty(ctx context.Context, end writerEnd) error {
	s, err := r.topic.streamInfo(ctx, r.nc)
	if err != nil {
		return err
	}
	if end.archive != nil {
		s.first = end.archive.MarksFrom
	}
	same := s.incarnation == r.meta.Incarnation && r.topic.Stream == r.meta.Stream && (s.last >= r.meta.Last || r.txn.Republished)
	if same && r.ledger != nil && r.going && !r.unsure && s.last >= r.expect {
		return r.ledger.mine(ctx) // the chunks up to next were there, and the topic's limits have removed them
	}
	if same && r.ledger != nil && !r.going && !r.txn.Republished { // the ledger is in another stream, and can be ahead or behind
		if done, ok := r.ledger.of(r); ok && s.first > done.Last {
			r.next = done.Chunks
			return nil
		}
	}
	switch {
	case s.incarnation != r.meta.Incarnation || r.topic.Stream != r.meta.Stream:
		return r.doubt(fmt.Sprintf("stream %s (incarnation %d) was recreated; the transaction was prepared for stream %s, incarnation %d",
			r.topic.Stream, s.incarnation, r.meta.Stream, r.meta.Incarnation))
	case !same:
		return r.doubt(fmt.Sprintf("stream %s was recreated or truncated: its last sequence is %d, but was %d", r.topic.Stream, s.last, r.meta.Last))
	case s.first > r.meta.Last+1:
		return r.doubt(fmt.Sprintf("stream %s starts at sequence %d, so messages published after sequence %d may have been removed while partition %d was "+
			"being published; the topic's retention must cover the output of several checkpoints and the longest downtime of the pipeline",
			r.topic.Stream, s.first, r.meta.Last, r.partition))
	}
	r.next = 0
	return nil
}

// doubt applies the user's decision when the transaction's progress is unknown.
func (r *run) doubt(why string) error {
	switch r.txn.Doubt {
	case connector.AssumePublished:
		r.next = len(r.chunks)
	case connector.PublishAgain:
		r.next = 0
	default:
		return fmt.Errorf("%w: %s", connector.ErrInDoubt, why)
	}
	return nil
}
