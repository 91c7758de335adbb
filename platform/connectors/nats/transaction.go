package nats

import (
	"context"
	"encoding/binary"
	"sync"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/messaging"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/format/scalar"
)

// directSink publishes at least once.
var directSink = messaging.Kind{Name: "nats", Sink: sinkSpec}.Connector().Sink

func aboutSink(v connector.Values, columns *schema.Schema) (connector.SinkTraits, error) {
	traits, err := directSink.About(v, columns)
	switch delivery := v.Text("delivery"); { // several tasks would invalidate each other's conditions
	case delivery == exactlyOnce:
		traits.Guarantees, traits.Single = []connector.Guarantee{connector.ExactlyOnce}, true
	case delivery == "" && (!v.Has("wait_for_ack") || v.Flag("wait_for_ack")):
		traits.Guarantees, traits.SingleCommitter = []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce}, true
	}
	return traits, err
}

// sink stores transactions in a stream or a bucket.
type sink struct {
	server server
	// direct opens the writers of an at-least-once sink, which can still restore the transactions of an earlier revision.
	direct connector.Sink
	// strongest is set if the sink uses direct only if no stream allows exactly-once delivery.
	strongest  bool
	bucket     string
	pattern    string // matches all subjects that the sink writes
	newEncoder func() (format.Encoder, error)
	subjectOf  func(b *batch.Batch, row int) (string, error)

	mu        sync.Mutex
	publisher client
	newest    map[connector.WriterID]progress
	search    markSearch // of an unfinished ReadMarks
	// assumed is the last transaction that the user has declared published. The stream may lack its mark.
	assumed uint64
}

func openStreamSink(ctx context.Context, env connector.Env, v connector.Values, columns *schema.Schema, plan connector.SinkPlan) (connector.Sink, error) {
	direct, err := directSink.Open(ctx, env, v, columns, plan)
	if err != nil {
		return nil, err
	}
	subject, route := v.Text("subject"), columns.Index(v.Text("route_by"))
	s := &sink{pattern: subject, newEncoder: func() (format.Encoder, error) {
		return formats.NewEncoder(formatoptions.MessageFormat(v, columns), columns, formatoptions.Of(v))
	}}
	if v.Text("delivery") != exactlyOnce {
		s.direct, s.strongest = direct, plan.Guarantee == connector.ExactlyOnce
	}
	if route >= 0 {
		s.pattern += ".>"
	}
	s.subjectOf = func(b *batch.Batch, row int) (string, error) {
		if route < 0 {
			return subject, nil
		}
		key := string(scalar.AppendText(nil, &b.Columns[route], row))
		return routedSubject(subject, key), validateRoute(subject, key)
	}
	s.server, err = serverOf(directSink.Spec, env, v)
	return s, err
}

// Open implements connector.Sink.
func (s *sink) Open(ctx context.Context, id connector.WriterID) (connector.Writer, error) {
	if s.direct != nil && !s.strongest {
		return s.direct.Open(ctx, id)
	}
	encoder, err := s.newEncoder()
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	w := &writer{client: client{server: &s.server}, sink: s, id: id, encoder: encoder}
	if s.strongest {
		return s.openStrongest(ctx, w)
	}
	if err := w.persist(ctx, "open nats:"+s.pattern, func() error { return w.locate(ctx) }); err != nil {
		return nil, err
	}
	return w, nil
}

// Close implements connector.Sink.
func (s *sink) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.publisher.close()
	return nil
}

// destination is the Meta of a transaction: its stream, in a state that precedes all of its messages.
type destination struct {
	Stream  string `json:"stream"`
	Pattern string `json:"pattern"`
	Bucket  bool   `json:"bucket,omitempty"`
	Created int64  `json:"created"`
	Last    uint64 `json:"last"`
	Deleted int    `json:"deleted,omitempty"`
}

// entry is a message of a transaction. A chunk is a sequence of entries, with big-endian lengths:
//
//	| delete (1) | subject length (2) | value length (4) | subject | value |
type entry struct {
	subject, value []byte
	deletes        bool
}

const entryHeader = 7

func (e entry) append(chunk []byte) []byte {
	var flag byte
	if e.deletes {
		flag = 1
	}
	chunk = binary.BigEndian.AppendUint16(append(chunk, flag), uint16(len(e.subject)))
	chunk = binary.BigEndian.AppendUint32(chunk, uint32(len(e.value)))
	return append(append(chunk, e.subject...), e.value...)
}

var errDamaged = connector.Permanentf(nil, "the prepared output of the NATS sink is damaged")

func parseEntries(chunks [][]byte) (entries []entry, _ error) {
	for _, chunk := range chunks {
		for len(chunk) > 0 {
			if len(chunk) < entryHeader || chunk[0] > 1 {
				return nil, errDamaged
			}
			value := entryHeader + uint64(binary.BigEndian.Uint16(chunk[1:]))
			end := value + uint64(binary.BigEndian.Uint32(chunk[3:]))
			if end > uint64(len(chunk)) {
				return nil, errDamaged
			}
			entries, chunk = append(entries, entry{chunk[entryHeader:value], chunk[value:end], chunk[0] == 1}), chunk[end:]
		}
	}
	return entries, nil
}
