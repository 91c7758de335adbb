package jetstream

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"
)

// Journal is a log that stands beside a topic's partitions, in the topic's own
// stream: who reads the topic does not see it, and an entry lives at least as
// long as the records that were there before it.
type Journal struct {
	nc      *nats.Conn
	topic   Topic
	subject string
}

// journalToken stands where a partition's number does for records.
const journalToken = "journal"

// JournalEntry is the last entry of a journal.
type JournalEntry struct {
	Data []byte // nil: there is none
	// Sequence is the entry's, 0 if there is none; End is the stream's last one, which rises with every entry.
	Sequence, End uint64
}

// ErrOvertaken says that somebody else has written to a journal meanwhile.
var ErrOvertaken = errors.New("concurrent write conflict")

// NewJournal names a journal of a topic. The name is a writer's token: letters, digits, _ and -.
func NewJournal(nc *nats.Conn, t Topic, name string) *Journal {
	t = t.Normalize()
	return &Journal{nc: nc, topic: t, subject: t.root() + journalToken + "." + name}
}

// MaxBytes bounds an entry.
func (j *Journal) MaxBytes() int { return int(j.nc.MaxPayload()) - maxHeaderBytes }

// Last gives the last entry.
func (j *Journal) Last(ctx context.Context) (JournalEntry, error) {
	// The stream's end is asked for afterwards: one before the entry would let numbers that are made of it repeat.
	m, ok, err := j.topic.message(ctx, j.nc, messageQuery{Last: j.subject})
	if err != nil {
		return JournalEntry{}, err
	}
	s, err := j.topic.streamInfo(ctx, j.nc)
	if err != nil {
		return JournalEntry{}, err
	}
	if !ok {
		return JournalEntry{End: s.last}, nil
	}
	return JournalEntry{Data: m.Data, Sequence: m.Sequence, End: s.last}, nil
}

// Append adds an entry behind the one that after names (0: none), or says
// ErrOvertaken. After any other error the entry may be there or not: see Last.
func (j *Journal) Append(ctx context.Context, after uint64, data []byte) (uint64, error) {
	sequence, err := storeAfter(ctx, j.nc, j.subject, after, data)
	if err != nil {
		return 0, fmt.Errorf("cannot write to the journal of topic %s: %w", j.topic.Name, err)
	}
	return sequence, nil
}

// storeAfter stores a message on a subject whose last one has that sequence (0: there is
// none), or says ErrOvertaken.
func storeAfter(ctx context.Context, nc *nats.Conn, subject string, after uint64, data []byte) (sequence uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	h := nats.Header{headerExpect: {strconv.FormatUint(after, 10)}}
	answer, err := nc.RequestMsgWithContext(ctx, &nats.Msg{Subject: subject, Header: h, Data: data})
	if errors.Is(err, nats.ErrNoResponders) {
		return 0, fmt.Errorf("no JetStream stream is available for the subject: %w", ErrNoTopic)
	}
	if err == nil {
		sequence, err = readAck(answer)
	}
	if wrongSequence(err) {
		err = ErrOvertaken
	}
	return sequence, err
}

// wrongSequence tells whether a stream refused a message because its subject ends elsewhere.
func wrongSequence(err error) bool {
	var api *nats_js.APIError
	return errors.As(err, &api) &&
		(api.ErrorCode == nats_js.JSErrCodeStreamWrongLastSequence || api.ErrorCode == nats_js.JSErrCodeStreamWrongLastSequenceConstant)
}
