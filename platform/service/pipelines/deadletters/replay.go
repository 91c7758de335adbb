package deadletters

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/functions"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// A replay is an effect, so it goes the way of an exactly-once sink's output. A
// portion of letters is encoded into the very messages to publish; they are noted
// in a journal beside the dead letters, together with which letters are replayed
// by then; only then they are published, and what is noted is only rolled forward.
// Whoever replays next finishes what a dead one has left. Messages are fenced by
// their writer's own subject, the journal by its last entry, so two replays at a
// time do no harm either: one of them is told.

// Replay appends a copy of each dead letter's record to its partition, addressed to the queries that rejected it. If retention
// has removed a record, it uses the value in the dead letter, which is JSON for a decoded row. Messages that stateful functions
// rejected are sent to their addresses. If the outcome of an interrupted replay is unknown, the caller must select its dead
// letters by ID. Records without a topic go directly to their operators. See ADRs 150 and 154.
func (s *Service) Replay(ctx context.Context, r *weirv1.ReplayDeadLettersRequest) (*weirv1.ReplayDeadLettersResponse, error) {
	p, err := s.Find("replay dead letters of", r.GetNamespace(), r.GetName())
	if err != nil {
		return nil, err
	}
	what := "replay dead letters of pipeline " + p.Name
	ids := slices.Clone(r.GetIds())
	if len(ids) > MaxReplayIDs {
		return nil, problem.Refuse(catalog.ErrInvalid, "%s: %d IDs were specified, but the limit is %d; omit the IDs to replay all dead letters", what, len(ids), MaxReplayIDs)
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	if len(ids) > 0 {
		// Every id is looked for first, so that a wrong one publishes nothing.
		if err := s.missing(ctx, p, ids, what); err != nil {
			return nil, err
		}
	}
	t, err := s.letterTopic(ctx, p)
	if err != nil || t == nil {
		return &weirv1.ReplayDeadLettersResponse{}, err
	}
	doubt := connector.Undecided
	if len(ids) > 0 {
		doubt = connector.AssumePublished
	}
	b, err := s.openReplay(ctx, p, t, doubt)
	if err == nil {
		err = b.index(ctx, ids)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	out, previous := &weirv1.ReplayDeadLettersResponse{}, uint64(0)
	from := max(firstSequence(ids), r.GetAfter()/letterRows)
	err = s.scan(ctx, p, from, func(l *letter) error {
		before := previous
		previous = l.id
		if before == 0 && from == 0 {
			b.done = b.done.since(l.id) // what was before is past its time
		}
		_, named := slices.BinarySearch(ids, l.id)
		named = named || b.followed[l.position()]
		retractable, _ := l.errorID()
		wanted := l.id > r.GetAfter() && l.id <= b.newest && (named || len(ids) == 0 && asked(r.GetReason(), reasonOf(l.reason))) && !b.gone.has(l.id)
		var err error
		switch covered := b.direct.next(l); {
		case !wanted || retractable != "":
		case !named && functions.EndedOnPurpose(l.reason) && messageOf(l) != nil: // its steps would be repeated
		case l.isDirect():
			out.Last, err = l.id, b.addDirect(ctx, l, covered, before)
		case named || !b.done.has(l.id):
			out.Last, err = l.id, b.add(ctx, l)
		}
		b.done = b.done.join(before, l.id)
		return err
	})
	if err == nil {
		err = b.flushDirect(ctx)
	}
	if err == nil {
		err = b.finish(ctx)
	}
	if err == nil {
		err = s.Options.Topics.Acknowledge(ctx)
	}
	if err == nil {
		err = s.markHandled(ctx, p, t, false)
	}
	if err == nil {
		err = b.direct.err()
	}
	if err == nil && len(ids) == 0 && r.GetReason() == "" {
		var seen uint64 // its own entries included
		if seen, err = s.lettersEnd(ctx, p); err == nil {
			err = s.sawLetters(ctx, p, seen)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%s: after %d records: %w", what, b.records, err)
	}
	out.Records = b.records
	return out, nil
}

func firstSequence(ids []uint64) uint64 {
	if len(ids) == 0 {
		return 0
	}
	return ids[0] / letterRows
}

// replay gathers letters to portions and publishes them.
type replay struct {
	service   *Service
	namespace string
	messages  string // the topic of messages to the pipeline's functions
	journal   *jetstream.Journal
	writer    connector.WriterID
	sinks     map[string]*jetstream.Sink // by topic
	entry     jetstream.JournalEntry
	done      idRuns // letters that are replayed, those of the portion at hand included
	gone      idRuns // that were deleted
	noted     bool   // the last entry has records, all of them published, or lacks some of done

	source   sourceMessage // the last message that restoreOriginal read
	rejected map[partitionID]*rejectedPartition
	followed map[sourcePosition]bool // the copies whose dead letters replace those that were selected by ID
	router   *router
	direct   directReplay
	newest   uint64                    // the last ID that index has seen
	targets  map[string][]int          // the partition of each row, by topic
	rows     map[string]*batch.Builder // of the portion, by topic
	count    int
	size     int
	records  uint64 // that were published
}

// openReplay finishes what the last replay has left.
func (s *Service) openReplay(ctx context.Context, p *catalog.Pipeline, letters *catalog.Topic, doubt connector.Doubt) (*replay, error) {
	b := &replay{
		service: s, namespace: p.Namespace, messages: s.messagesTopic(p), sinks: map[string]*jetstream.Sink{}, journal: s.journal(p, letters), rows: map[string]*batch.Builder{},
		router: newRouter(s, p), targets: map[string][]int{},
		// No operator has such an id. Entries are numbered by the stream of letters, so its incarnation is part of the name.
		writer: connector.WriterID{Pipeline: p.Name, Sink: fmt.Sprintf("replay:%s:%d", letters.Name, letters.Incarnation)},
	}
	b.direct = directReplay{router: b.router, topic: letters.Incarnation, previous: map[[2]string]uint64{}}
	var err error
	if b.entry, err = b.journal.Last(ctx); err != nil || b.entry.Data == nil {
		return b, err
	}
	n, err := readNote(b.entry.Data)
	if err != nil {
		return nil, fmt.Errorf("journal entry %d: %w", b.entry.Sequence, err)
	}
	b.done, b.gone = n.Done, n.Gone
	return b, b.publish(ctx, n, doubt)
}

// journal is where the replays of a pipeline are noted.
func (s *Service) journal(p *catalog.Pipeline, letters *catalog.Topic) *jetstream.Journal {
	return jetstream.NewJournal(s.Options.Topics.Conn(), topics.Convert(letters), "replay-"+p.Name)
}

func (b *replay) add(ctx context.Context, l *letter) error {
	topic, message := l.topic, messageOf(l)
	if message != nil {
		topic = b.messages
	}
	if topic == b.messages && message == nil {
		return problem.Hint(problem.Refuse(catalog.ErrInvalid, "dead letter %d is not a valid message to a function", l.id), backfillHint, l.id)
	}
	if l.decoded && l.value == nil {
		return problem.Hint(problem.Refuse(catalog.ErrTooLarge, "dead letter %d does not contain its record because the record was too large", l.id),
			"publish the record manually from the position in the dead letter, then continue with --all --after %d", l.id)
	}
	settled := []*letter{l}
	if message == nil {
		letters, publishes, err := b.address(ctx, l)
		if err != nil {
			return fmt.Errorf("dead letter %d: %w", l.id, err)
		}
		if settled = letters; !publishes {
			b.settle(settled)
			return nil
		}
	}
	size := len(l.key) + len(l.value) + rowBytes
	for name, value := range l.headers {
		size += len(name) + len(value) + rowBytes
	}
	room := b.journal.MaxBytes() - noteBytes - (len(b.done)+len(b.gone))*runBytes
	if size > room {
		return problem.Hint(problem.Refuse(catalog.ErrTooLarge, "dead letter %d is %d bytes long, but the limit is %d", l.id, size, room),
			"publish it manually with weir deadletter show ... -o value, then continue with --all --after %d", l.id)
	}
	if b.count >= replayBatch || b.size+size > min(replayBytes, room) {
		if err := b.flush(ctx); err != nil {
			return err
		}
	}
	rows := b.rows[topic]
	if rows == nil {
		rows = batch.NewBuilder(b.schemaOf(topic))
		b.rows[topic] = rows
	}
	if message != nil {
		message.appendTo(rows)
	} else {
		b.appendRecord(rows, l)
		b.targets[topic] = append(b.targets[topic], max(int(l.partition), 0))
	}
	rows.EndRow(batch.NoTime)
	b.count++
	b.size += size
	b.settle(settled)
	return nil
}

// settle marks dead letters as replayed in the next journal entry.
func (b *replay) settle(letters []*letter) {
	for _, l := range letters {
		b.done, b.noted = b.done.add(l.id), true
	}
}

// appendRecord writes a letter's record as it was published.
func (b *replay) appendRecord(rows *batch.Builder, l *letter) {
	for i, v := range [][]byte{l.key, l.value} {
		if v == nil {
			rows.Column(i).AppendNull()
		} else {
			rows.Column(i).AppendBytes(v)
		}
	}
	at := l.eventTime
	if at == batch.NoTime {
		at = b.service.Now()
	}
	rows.Column(2).AppendInt64(at)
	appendHeaders(rows.Column(3), l.headers)
}

// schemaOf is how records of a topic are published: messages to functions as they
// are stored there, all else as bytes.
func (b *replay) schemaOf(topic string) *schema.Schema {
	if topic == b.messages {
		return functions.Message
	}
	return schema.Raw()
}

// flush notes the portion at hand and publishes it.
func (b *replay) flush(ctx context.Context) error {
	if b.count == 0 {
		return nil
	}
	n := &note{Done: b.done, Gone: b.gone}
	for _, name := range slices.Sorted(maps.Keys(b.rows)) {
		t, err := b.prepare(ctx, name, b.rows[name].Finish("", 0))
		if err != nil {
			return err
		}
		n.Parts = append(n.Parts, newNotePart(name, t))
	}
	clear(b.rows)
	clear(b.targets)
	if err := b.append(ctx, n); err != nil {
		return err
	}
	if err := failpoint.Hit(failpoint.ReplayNoted); err != nil {
		return err
	}
	if err := b.publish(ctx, n, connector.Undecided); err != nil {
		return err
	}
	b.records += uint64(b.count)
	b.count, b.size = 0, 0
	return nil
}

// finish publishes the last portion and notes that nothing is left to publish:
// a topic that is made anew later puts nothing in doubt.
func (b *replay) finish(ctx context.Context) error {
	if err := b.flush(ctx); err != nil || !b.noted {
		return err
	}
	return b.append(ctx, &note{Done: b.done, Gone: b.gone})
}

func (b *replay) append(ctx context.Context, n *note) error {
	if runs := len(b.done) + len(b.gone); runs > maxIDRuns {
		return problem.Hint(problem.Refuse(catalog.ErrTooLarge, "cannot track the replayed and deleted dead letters: their IDs would form %d separate ranges, but the limit is %d", runs, maxIDRuns), "to reduce the number of ranges, replay the remaining dead letters with --all, or delete them")
	}
	data, err := n.encode()
	if err != nil {
		return err
	}
	if most := b.journal.MaxBytes(); len(data) > most {
		return problem.Refuse(catalog.ErrTooLarge, "a replay journal entry is %d bytes long, but the limit is %d: raise max_payload on the NATS server", len(data), most)
	}
	// An entry can mark earlier records as published, and later records must not outlast it in a power failure.
	if err := b.service.Options.Topics.Acknowledge(ctx); err != nil {
		return err
	}
	sequence, err := b.journal.Append(ctx, b.entry.Sequence, data)
	if errors.Is(err, jetstream.ErrOvertaken) {
		return problem.Hint(problem.Refuse(catalog.ErrConflict, "the dead letters of this pipeline are already being replayed"), retryHint)
	}
	if err != nil {
		return err
	}
	b.entry = jetstream.JournalEntry{Sequence: sequence, End: sequence}
	return b.service.Options.Topics.Acknowledge(ctx)
}

// prepare encodes a portion's records of a topic to the messages that are published.
func (b *replay) prepare(ctx context.Context, topic string, rows *batch.Batch) (connector.Transaction, error) {
	defer rows.Release()
	sink, err := b.sink(topic)
	if err != nil {
		return connector.Transaction{}, err
	}
	w, err := sink.Open(ctx, b.writer)
	if err != nil {
		return connector.Transaction{}, err
	}
	var t connector.Transaction
	if err = w.Write(rows); err == nil {
		// Entries rise with the stream that they stand in, so this number is above those of all before it.
		t, err = w.Prepare(ctx, b.entry.End+1)
	}
	return t, errors.Join(err, w.Close())
}

// publish makes what is noted visible, as far as it is not.
func (b *replay) publish(ctx context.Context, n *note, doubt connector.Doubt) error {
	for _, part := range n.Parts {
		sink, err := b.sink(part.Topic)
		if err == nil {
			err = sink.Publish(ctx, part.transaction(b.writer, doubt))
		}
		hopeless := errors.Is(err, connector.ErrInDoubt) || errors.Is(err, connector.ErrPermanent) || errors.Is(err, catalog.ErrNotFound)
		if hopeless && doubt == connector.AssumePublished {
			continue // the topic is gone, or another one by now
		}
		if hopeless {
			return problem.Hint(fmt.Errorf("cannot recover an interrupted replay: %w: %w", err, pipelines.ErrRefused),
				"check which records topic %s contains, and replay the missing ones: weir deadletter replay PIPELINE ID...", part.Topic)
		}
		if err != nil {
			return err
		}
	}
	b.noted = len(n.Parts) > 0
	return nil
}

func (b *replay) sink(topic string) (*jetstream.Sink, error) {
	if s := b.sinks[topic]; s != nil {
		return s, nil
	}
	t, ok := b.service.Options.Topics.Topic(b.namespace, topic)
	if !ok {
		return nil, problem.Refuse(catalog.ErrNotFound, "source topic %s was deleted; create it again", topic)
	}
	cfg := jetstream.SinkConfig{Topic: t, Schema: b.schemaOf(topic), Raw: topic != b.messages, Guarantee: connector.ExactlyOnce}
	if partitions := t.Normalize().Partitions; cfg.Raw {
		cfg.Partition = func(row int) int { return b.targets[topic][row] % partitions } // a recreated topic can have fewer
	}
	s, err := jetstream.NewSink(b.service.Options.Topics.Conn(), cfg)
	if err == nil {
		b.sinks[topic] = s
	}
	return s, err
}
