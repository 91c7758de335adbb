package deadletters

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

// sourceMessage is a message from which dead letters came, with its records by row.
type sourceMessage struct {
	topic     string
	partition int32
	sequence  int64
	records   map[int]jetstream.Record
}

// restoreOriginal replaces the row of a dead letter with the record that it came from, if that is still in the topic.
// The row is the input of the operator that failed, so earlier operators may have changed or dropped its columns. A dead
// letter does not store headers.
func (b *replay) restoreOriginal(ctx context.Context, l *letter) error {
	t, ok := b.service.Options.Node.View().Topic(b.namespace, l.topic)
	if !ok || t.Created > l.time || l.sequence <= 0 {
		return nil // the topic has been recreated
	}
	if m := &b.source; m.records == nil || m.topic != l.topic || m.partition != l.partition || m.sequence != l.sequence {
		*m = sourceMessage{l.topic, l.partition, l.sequence, map[int]jetstream.Record{}}
		err := jetstream.At(ctx, b.service.Options.Topics.Conn(), topics.Convert(t), int(l.partition), uint64(l.sequence), func(f jetstream.Found) error {
			m.records[f.Row] = jetstream.Record{Key: bytes.Clone(f.Key), Value: bytes.Clone(f.Value), Headers: userHeaders(f.Headers)}
			return nil
		})
		if err != nil {
			return err
		}
	}
	if r, ok := b.source.records[int(l.sourceRow)]; ok {
		l.key, l.value, l.headers, l.original = r.Key, r.Value, r.Headers, true
	}
	return nil
}

// userHeaders copies headers, except those of NATS, which would deduplicate or reject the replayed record.
func userHeaders(headers map[string][]byte) map[string][]byte {
	copied := map[string][]byte{}
	for name, value := range headers {
		if !strings.HasPrefix(name, "Nats-") {
			copied[strings.Clone(name)] = bytes.Clone(value)
		}
	}
	return copied
}

func appendHeaders(c *frame.ColumnBuilder, headers map[string][]byte) {
	if len(headers) == 0 {
		c.AppendNull()
		return
	}
	c.AppendMap()
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		c.AppendEntry()
		c.MapKey().AppendString(name)
		c.MapValue().AppendBytes(headers[name])
	}
}
