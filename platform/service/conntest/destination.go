package conntest

import (
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/panics"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// CheckDestination returns an error if a sink writes to a table and would fail permanently when it opens. It writes
// nothing, and accepts a destination that is only unavailable.
func (s *Service) CheckDestination(ctx context.Context, namespace string, sink *jobgraph.Operator) error {
	t := s.trial(sink)
	if t == nil || !connectors.SinkCapabilities(t.Connector).ChecksColumns {
		return nil
	}
	ctx, cancel := context.WithTimeout(connector.For(ctx, connector.Caller{Namespace: namespace, Once: true}), patience)
	defer cancel()
	if err := panics.Catch(func() error { return t.reach(ctx) }); errors.Is(err, connector.ErrPermanent) {
		return errors.New(s.options.Hide(connector.Plain(err)))
	}
	return nil
}

// HasRows reports whether the database table of a sink is known to contain rows. It creates nothing.
func (s *Service) HasRows(ctx context.Context, namespace string, sink *jobgraph.Operator) bool {
	t := s.trial(sink)
	if t == nil || !connectors.SinkCapabilities(t.Connector).SQLTable {
		return false
	}
	ctx, cancel := context.WithTimeout(connector.For(ctx, connector.Caller{Namespace: namespace, Once: true}), patience)
	defer cancel()
	found := false
	_ = panics.Catch(func() error { // a missing table is empty, and CheckDestination reports the other errors
		return t.readRows(ctx, func(b *batch.Batch) error {
			b.Release()
			found = true
			cancel()
			return ctx.Err()
		})
	})
	return found
}

func (t *trial) readRows(ctx context.Context, visit func(*batch.Batch) error) error {
	rows, err := schema.Parse(t.operator.Inputs[0])
	if err != nil {
		return err
	}
	fields := slices.Clone(rows.Fields)
	for i := range fields {
		fields[i].Type.Nullable = true
	}
	if rows, err = schema.New(fields...); err != nil {
		return err
	}
	opened, err := t.openSink(ctx)
	if err != nil {
		return err
	}
	defer opened.Close()
	table, ok := opened.(database.Verifiable)
	if !ok {
		return nil
	}
	contents, err := table.OpenSnapshot(ctx, rows, []string{t.operator.ID}) // no writer has that name
	if err != nil {
		return err
	}
	return contents.Read(ctx, visit)
}

// CountPending returns the number of pending rows that a pipeline has in the database of a sink. It fails only if the
// database is unavailable, because a sink that fails permanently cannot write these rows either.
func (s *Service) CountPending(ctx context.Context, p *catalog.Pipeline, sink *jobgraph.Operator) (count int, _ error) {
	t := s.trial(sink)
	if t == nil || !hasPendingRows(t.Connector) {
		return 0, nil
	}
	ctx, cancel := context.WithTimeout(connector.For(ctx, connector.Caller{Namespace: p.Namespace, Once: true}), patience)
	defer cancel()
	err := panics.Catch(func() error {
		opened, err := t.openSink(ctx)
		if err != nil {
			return err
		}
		defer opened.Close()
		if countPending := connector.SinkHooksOf(opened).CountPending; countPending != nil {
			count, err = countPending(ctx, catalog.Key(p.Namespace, p.Name))
		}
		return err
	})
	if err == nil || errors.Is(err, connector.ErrPermanent) {
		return count, nil
	}
	return 0, errors.New(s.options.Hide(connector.Plain(err)))
}

// hasPendingRows reports whether the sinks of a connector can have pending rows.
func hasPendingRows(name string) bool {
	c, err := connectors.Find(name)
	return err == nil && slices.ContainsFunc(c.Sink.Spec.Fields, func(f connector.Field) bool { return f.Name == connector.ConflictTimeout })
}
