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

// InferColumns returns the columns of a topic's typed records, or else infers them from its first JSON records.
func (s *Service) InferColumns(ctx context.Context, topic jetstream.Topic) (columns []jsonsample.Column, typed bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	var sample jsonsample.Sample
	err = jetstream.Read(ctx, s.Conn(), topic, jetstream.ReadOptions{Bound: connector.UntilEnd}, func(found jetstream.Found) error {
		if typed = found.Reason == "" && found.Schema != nil; typed {
			for _, f := range found.Schema.Fields {
				if t, err := sqltype.FromColumn(f.Type); err == nil { // SQL cannot read the others
					columns = append(columns, jsonsample.Column{Name: f.Name, Type: t})
				}
			}
			return errSampled
		}
		if sample.Add(found.Value); sample.Full() {
			return errSampled
		}
		return nil
	})
	if err != nil && !errors.Is(err, errSampled) && !errors.Is(err, context.DeadlineExceeded) {
		return nil, false, fmt.Errorf("cannot sample the records of topic %s: %w", topic.Name, err)
	}
	if typed {
		return columns, true, nil
	}
	if columns, err = sample.Columns(); err != nil {
		return nil, false, fmt.Errorf("topic %s: %w", topic.Name, err)
	}
	return columns, false, nil
}
