package topics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format/jsonsample"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/topics/jetstream"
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
	inferred, err := s.InferColumns(ctx, topic)
	upserts, _, failed := s.Upserts(ctx, topic, inferred)
	d.Sampled, d.Upserts = inferred.Columns, upserts
	return d, cmp.Or(failed, err)
}

// Upserts returns the evidence that the records of a topic replace each other, or an empty string. It also returns their key if
// all writers agree on one that the sample contains.
func (s *Service) Upserts(ctx context.Context, topic jetstream.Topic, sample Inference) (evidence string, key []string, err error) {
	users, err := s.users(ctx, Namespace(topic.Namespace), topic.Name)
	switch {
	case err != nil:
	case len(users.UpsertWriters) > 0:
		evidence, key = "pipeline "+users.UpsertWriters[0]+" writes upserts to its topic", users.UpsertKeys[0]
		differs := func(other []string) bool { return !slices.Equal(other, key) }
		isMissing := func(name string) bool {
			return !slices.ContainsFunc(sample.Columns, func(c jsonsample.Column) bool { return c.Name == name })
		}
		if slices.ContainsFunc(users.UpsertKeys, differs) || slices.ContainsFunc(key, isMissing) {
			key = nil
		}
	case topic.Tiering != nil && topic.Tiering.TombstoneRetention > 0:
		evidence = "its topic is compacted by key"
	case sample.tombstones:
		evidence = "its topic contains tombstones"
	}
	return evidence, key, err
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
