package deadletters

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/weirstream/weir/abi/frame"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Limits of dead letters.
const (
	DefaultLetters = 100
	MaxLetters     = 1000  // in one list
	MaxReplayIDs   = 10000 // named in one call
	replayBatch    = 500   // published at a time
	replayBytes    = 4 << 20
	maxListBytes   = 8 << 20 // of keys and values in one list
	// letterRows parts an id: it is the sequence of the letter's frame times
	// this, plus its row, so that ids are unique, rise, and can be read.
	letterRows = 100000
)

// letter is a dead letter as it is stored.
type letter struct {
	id        uint64
	row       int
	time      int64
	eventTime int64  // batch.NoTime: none
	pipeline  string // namespace/name, when the letter was written
	operator  string
	task      int
	missing   []string // see deadletter.Writer.Partial
	reason    string
	topic     string // empty: unknown
	partition int32
	sequence  int64
	sourceRow int32
	key       []byte // nil: none
	value     []byte
	headers   map[string][]byte // of the original record; see restoreOriginal
	original  bool              // key, value and headers were read from the source topic
	decoded   bool
	replayed  bool // as far as a list knows
}

// column finds a column of dead letters by its name.
func column(columns []frame.Column, name string) *frame.Column {
	return &columns[deadletter.Schema.Index(name)]
}

// letters passes the dead letters in a message to give, if one of the given pipelines wrote them.
func letters(m topics.Message, pipelines []string, give func(*letter) error) error {
	if !frame.IsStored(m.Data) {
		return nil // somebody's own record in a topic that is shared
	}
	stored, _, err := frame.DecodeStored(m.Data, nil)
	if err == nil {
		err = frame.ValidateUTF8(stored.Columns)
	}
	if err != nil {
		return fmt.Errorf("cannot read the dead letters at sequence %d: %w", m.Sequence, err)
	}
	if !stored.Schema.Equal(deadletter.Schema) {
		return nil
	}
	c := stored.Columns
	for row := range stored.Rows {
		writer := slices.Index(pipelines, column(c, "pipeline").StringAt(row))
		if writer < 0 {
			continue
		}
		l := &letter{
			id: m.Sequence*letterRows + uint64(row), row: row, time: column(c, "time").Int64s()[row], eventTime: batch.NoTime, pipeline: pipelines[writer],
			task: int(column(c, "task").Int32s()[row]), operator: column(c, "operator").StringAt(row), reason: column(c, "reason").StringAt(row), decoded: column(c, "decoded").Bool(row),
		}
		l.operator, l.missing = deadletter.SplitOperator(l.operator)
		if row < len(stored.Times) {
			l.eventTime = stored.Times[row]
		}
		if t := column(c, "topic"); !t.Null(row) {
			l.topic = t.StringAt(row)
			l.partition, l.sequence, l.sourceRow = column(c, "partition").Int32s()[row], column(c, "sequence").Int64s()[row], column(c, "row").Int32s()[row]
		}
		if k := column(c, "key"); !k.Null(row) {
			l.key = append([]byte{}, k.BytesAt(row)...)
		}
		if v := column(c, "value"); !v.Null(row) {
			l.value = append([]byte{}, v.BytesAt(row)...)
		}
		if err := give(l); err != nil {
			return err
		}
	}
	return nil
}

func (l *letter) message() *weirv1.DeadLetter {
	return &weirv1.DeadLetter{
		Id: l.id, Row: uint32(l.row), Time: timestamppb.New(time.UnixMicro(l.time)), Operator: l.operator, Reason: l.reason, Topic: l.topic,
		Partition: uint32(l.partition), Sequence: uint64(l.sequence), SourceRow: uint32(l.sourceRow), Key: l.key, Value: l.value, Replayed: l.replayed,
	}
}

// scan passes a pipeline's dead letters to give, starting at a sequence. It omits the errors whose rows were retracted.
func (s *Service) scan(ctx context.Context, p *catalog.Pipeline, from uint64, give func(*letter) error) error {
	var closed *retractions // read when the first retractable error is found
	_, err := s.scanStored(ctx, p, from, func(l *letter) (err error) {
		if id, _ := l.errorID(); id == "" {
			return give(l)
		}
		if closed == nil {
			closed, err = s.readRetractions(ctx, p)
		}
		if err != nil || closed.hides(l) {
			return err
		}
		return give(l)
	})
	return err
}

// scanStored passes all records that a pipeline has written to its dead-letter topic to give, including those that it wrote
// as a backfill. It reports whether it has skipped any sequence of the stream.
func (s *Service) scanStored(ctx context.Context, p *catalog.Pipeline, from uint64, give func(*letter) error) (gaps bool, err error) {
	t, err := s.letterTopic(ctx, p)
	if err != nil || t == nil {
		return false, err
	}
	own, next := catalog.Key(p.Namespace, p.Name), uint64(1)
	start, end := backfillPeriod(s.Catalog(), p)
	err = s.Options.Topics.Scan(ctx, topics.Convert(t), topics.Range{From: from, UntilEnd: true}, func(m topics.Message) error {
		gaps, next = gaps || m.Sequence != next, m.Sequence+1
		return letters(m, []string{own, own + backfill.Suffix}, func(l *letter) error {
			if l.pipeline != own && (l.time < start || l.time >= end) {
				return nil
			}
			return give(l)
		})
	})
	return gaps, err
}

// lettersEnd is where the topic of a pipeline's dead letters ends, if it has limits.
func (s *Service) lettersEnd(ctx context.Context, p *catalog.Pipeline) (uint64, error) {
	t := s.limitedLetters(ctx, p)
	if t == nil {
		return 0, nil
	}
	return jetstream.End(ctx, s.Options.Topics.Conn(), topics.Convert(t))
}

func (s *Service) missing(ctx context.Context, p *catalog.Pipeline, ids []uint64, what string) error {
	found := map[uint64]bool{}
	err := s.scan(ctx, p, firstSequence(ids), func(l *letter) error {
		if _, wanted := slices.BinarySearch(ids, l.id); wanted {
			found[l.id] = true
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	var missing []string
	for _, id := range ids {
		if !found[id] {
			missing = append(missing, fmt.Sprint(id))
		}
	}
	if len(missing) > 0 {
		const most = 10
		return problem.Hint(problem.Refuse(catalog.ErrNotFound, "%s: dead letter %s not found", what, trimmed(missing, most)), "run weir deadletter list %s to see the IDs", p.Name)
	}
	return nil
}

// trimmed shortens a list of names for a text.
func trimmed(names []string, most int) string {
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}
