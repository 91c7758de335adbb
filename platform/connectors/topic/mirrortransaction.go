package topic

import (
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/platform/connectors/shared/mirrortarget"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

const (
	concurrentTopics = 8
	// markedTopics bounds the marks in a checkpoint. Topics with the same hash replace each other's marks, so the most
	// recently written topics are checked for a rollback.
	markedTopics = 64
)

// section describes the chunks of one topic. The last chunk of a mirror's transaction is the JSON list of its sections.
type section struct {
	target
	Chunks int    `json:"chunks"`
	Meta   []byte `json:"meta"`
}

// markDetail wraps the connector.Mark.Detail of a topic.
type markDetail struct {
	target
	Detail json.RawMessage `json:"detail"`
}

func (w *mirrorWriter) Prepare(ctx context.Context, checkpoint uint64) (connector.Transaction, error) {
	defer w.Close()
	all, marked := connector.Transaction{Writer: w.id, Checkpoint: checkpoint}, map[int]bool{}
	var sections []section
	for to, open := range w.open {
		var t connector.Transaction
		err := w.sink.use(ctx, to, func(*jetstream.Sink) (err error) {
			t, err = open.Prepare(ctx, checkpoint)
			return err
		})
		if err != nil {
			return all, err
		}
		if len(t.Chunks) > 0 {
			sections, all.Chunks = append(sections, section{to, len(t.Chunks), t.Meta}), append(all.Chunks, t.Chunks...)
		}
		for _, m := range t.Marks {
			if m.Part += int(crc32.ChecksumIEEE([]byte(to.Table))%markedTopics) * jetstream.MaxPartitions; marked[m.Part] {
				continue
			}
			if m.Detail, err = json.Marshal(markDetail{to, m.Detail}); err != nil {
				return all, err
			}
			all.Marks, marked[m.Part] = append(all.Marks, m), true
		}
	}
	if sections == nil {
		return all, nil
	}
	list, err := json.Marshal(sections)
	all.Chunks = append(all.Chunks, list)
	return all, err
}

func splitMarks(marks []connector.Mark) map[target][]connector.Mark {
	split := map[target][]connector.Mark{}
	for _, m := range marks {
		var d markDetail
		if json.Unmarshal(m.Detail, &d) == nil {
			m.Part, m.Detail = m.Part%jetstream.MaxPartitions, d.Detail
			split[d.target] = append(split[d.target], m)
		}
	}
	return split
}

func splitTransaction(ctx context.Context, all connector.Transaction) (map[target]connector.Transaction, error) {
	all, err := all.Loaded(ctx)
	if err != nil || len(all.Chunks) == 0 {
		return nil, err
	}
	var sections []section
	if err := json.Unmarshal(all.Chunks[len(all.Chunks)-1], &sections); err != nil {
		return nil, fmt.Errorf("%w: invalid list of topics: %w", connector.ErrUnpublishable, err)
	}
	split, marks, previous := map[target]connector.Transaction{}, splitMarks(all.Marks), splitMarks(all.Previous)
	for _, s := range sections {
		if s.Chunks < 0 || s.Chunks >= len(all.Chunks) {
			return nil, fmt.Errorf("%w: the records of table %s are truncated", connector.ErrUnpublishable, s.Table)
		}
		t := all
		t.Meta, t.Chunks, t.Marks, t.Previous = s.Meta, all.Chunks[:s.Chunks], marks[s.target], previous[s.target]
		split[s.target], all.Chunks = t, all.Chunks[s.Chunks:]
	}
	return split, nil
}

// eachTopic calls a method of each target's sink with the target's argument.
func eachTopic[T any](ctx context.Context, s *mirrorSink, arguments map[target]T, method func(*jetstream.Sink, context.Context, T) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(concurrentTopics)
	for to, argument := range arguments {
		group.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			return s.use(ctx, to, func(sink *jetstream.Sink) error { return method(sink, ctx, argument) })
		})
	}
	return group.Wait()
}

func (s *mirrorSink) Publish(ctx context.Context, t connector.Transaction) error {
	split, err := splitTransaction(ctx, t)
	if err != nil {
		return err
	}
	return s.explainLoss(ctx, eachTopic(ctx, s, split, (*jetstream.Sink).Publish))
}

func (s *mirrorSink) explainLoss(ctx context.Context, err error) error {
	return s.ExplainLoss(err, func(w connector.WriterID, table, id string) (state mirrortarget.TopicState, err error) {
		state.Name = s.topicName(table)
		err = s.use(ctx, target{table, id}, func(sink *jetstream.Sink) error {
			t, err := s.find(ctx, target{table, id})
			if err != nil {
				return err
			}
			marks, err := sink.ReadMarks(ctx, w)
			for _, m := range marks {
				state.Last = max(state.Last, m.Checkpoint)
			}
			if err == nil {
				state.HasRecords, err = s.hasRecords(ctx, t)
			}
			return err
		})
		return state, err
	})
}

func (s *mirrorSink) hasRecords(ctx context.Context, t jetstream.Topic) (bool, error) {
	info, err := jetstream.Describe(ctx, s.cluster.NATS, t)
	return err == nil && slices.ContainsFunc(info.Partitions, func(p jetstream.PartitionInfo) bool { return p.Messages > 0 }), err
}

// spilledSection loads the chunks of one topic, so that Secure does not hold all spilled transactions in memory.
type spilledSection struct {
	of connector.Transaction
	to target
}

func (s spilledSection) Load(ctx context.Context) ([][]byte, error) {
	split, err := splitTransaction(ctx, s.of)
	return split[s.to].Chunks, err
}

// Secure implements connector.SinkHooks.Secure. Only a topic with retention limits can lose the evidence of a publication.
func (s *mirrorSink) Secure(ctx context.Context, restored []connector.Transaction) error {
	byTopic := map[target][]connector.Transaction{}
	for _, all := range restored {
		split, err := splitTransaction(ctx, all)
		if err != nil {
			return err
		}
		for to, t := range split {
			if all.Spilled != nil {
				t.Chunks, t.Spilled = nil, spilledSection{all, to}
			}
			byTopic[to] = append(byTopic[to], t)
		}
	}
	for to := range byTopic {
		if t, err := s.find(ctx, to); err == nil && t.MaxAge == 0 && t.MaxBytes == 0 && t.MaxMessages == 0 {
			delete(byTopic, to)
		}
	}
	return eachTopic(ctx, s, byTopic, (*jetstream.Sink).Secure)
}

// CheckMarks implements connector.RollbackDetector.
func (s *mirrorSink) CheckMarks(ctx context.Context, marks []connector.Mark) error {
	return s.explainLoss(ctx, eachTopic(ctx, s, splitMarks(marks), (*jetstream.Sink).CheckMarks))
}

// ReadMarks implements connector.RollbackDetector. It returns none, so the checks start with the next transaction.
func (*mirrorSink) ReadMarks(context.Context, connector.WriterID) ([]connector.Mark, error) {
	return nil, nil
}
