package topics

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/jetstream"
	"github.com/weirstream/weir/platform/record/format/jsonsample"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// sampleTimeout ends a sample that is not yet full.
const sampleTimeout = 2 * time.Second

var errSampled = errors.New("the sample is complete")

// Inference is the result of InferColumns.
type Inference struct {
	Columns    []jsonsample.Column
	Typed      bool // the columns are those of typed records
	tombstones bool
}

// DescribeTable describes a topic that is read as a table without declared columns.
func (s *Service) DescribeTable(ctx context.Context, namespace, name string) (d connector.Description, err error) {
	topic, ok := s.Topic(namespace, name)
	if !ok {
		return d, fmt.Errorf("topic %q not found", name)
	}
	users, err := s.users(ctx, Namespace(namespace), name)
	if err != nil {
		return d, err
	}
	inferred, err := s.InferColumns(ctx, topic)
	switch d.Sampled = inferred.Columns; {
	case len(users.UpsertWriters) > 0:
		d.Upserts = "pipeline " + users.UpsertWriters[0] + " writes upserts to its topic"
	case topic.Tiering != nil && topic.Tiering.TombstoneRetention > 0:
		d.Upserts = "its topic is compacted by key"
	case inferred.tombstones:
		d.Upserts = "its topic contains tombstones"
	}
	return d, err
}

// InferColumns returns the columns of a topic's typed records, or else infers them from its first JSON records.
func (s *Service) InferColumns(ctx context.Context, topic jetstream.Topic) (out Inference, err error) {
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	var sample jsonsample.Sample
	err = jetstream.Read(ctx, s.Conn(), topic, jetstream.ReadOptions{Bound: connector.UntilEnd}, func(found jetstream.Found) error {
		if out.Typed = found.Reason == "" && found.Schema != nil; out.Typed {
			for _, f := range found.Schema.Fields {
				if t, err := sqltype.FromColumn(f.Type); err == nil { // SQL cannot read the others
					out.Columns = append(out.Columns, jsonsample.Column{Name: f.Name, Type: t})
				}
			}
			return errSampled
		}
		out.tombstones = out.tombstones || found.Reason == "" && len(found.Key) > 0 && len(found.Value) == 0
		if sample.Add(found.Value); sample.Full() {
			return errSampled
		}
		return nil
	})
	if err != nil && !errors.Is(err, errSampled) && !errors.Is(err, context.DeadlineExceeded) {
		return out, fmt.Errorf("cannot sample the records of topic %s: %w", topic.Name, err)
	}
	if out.Typed {
		return out, nil
	}
	if out.Columns, err = sample.Columns(); err != nil {
		return out, fmt.Errorf("topic %s: %w", topic.Name, err)
	}
	return out, nil
}
