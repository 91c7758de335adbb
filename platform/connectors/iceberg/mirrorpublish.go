package iceberg

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/connectors/shared/mirrortarget"
	"github.com/weirstream/weir/platform/connectors/shared/rowbuffer"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

var (
	errRowsRejected = errors.New("further rows do not fit their table")
	errEndOfStep    = errors.New("end of step")
)

func tableErrorf(format string, args ...any) error {
	return &mirrortarget.TableError{Err: fmt.Errorf(format, args...)}
}

// stopIfPermanent makes a permanent error stop only its table.
func stopIfPermanent(err error) error {
	if errors.Is(err, connector.ErrPermanent) {
		return &mirrortarget.TableError{Err: err}
	}
	return err
}

func (s *mirrorSink) Publish(ctx context.Context, t connector.Transaction) error {
	if len(t.Chunks) == 0 {
		return nil
	}
	var tables []tableSteps
	if err := json.Unmarshal(t.Chunks[len(t.Chunks)-1], &tables); err != nil {
		return fmt.Errorf("%w: invalid list of tables: %w", connector.ErrUnpublishable, err)
	}
	reported, omits, chunks := s.reported, t.Doubt == connector.AssumePublished, t.Chunks
	s.rejected.Reset()
	s.reported = map[string]uint64{}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(concurrentTables)
	for _, table := range tables {
		if table.Steps < 0 || table.Steps >= len(chunks) {
			return errors.Join(group.Wait(), fmt.Errorf("%w: the events of table %s are truncated", connector.ErrUnpublishable, table.Table))
		}
		steps := chunks[:table.Steps]
		chunks = chunks[table.Steps:]
		step := &mirrorStep{mirror: s, source: table.Table, writer: t.Writer, previous: table.Previous}
		step.omitsRejected = func() bool { return omits && (len(reported) == 0 || reported[step.source] == step.number) }
		group.Go(func() error { return step.runAll(ctx, t.Checkpoint, steps) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	if omits && len(s.reported) > 0 {
		return errRowsRejected // the caller retries, and then receives them
	}
	return s.rejected.Err()
}

// mirrorStep is the step of a table that is being published.
type mirrorStep struct {
	*Sink
	mirror           *mirrorSink
	source           string // the name of the table in events
	writer           connector.WriterID
	number, previous uint64
	omitsRejected    func() bool
	decoder          mirror.Decoder
}

func (s *mirrorStep) runAll(ctx context.Context, checkpoint uint64, steps [][]byte) error {
	sink, release := s.mirror.acquire(s.source)
	defer release()
	for i, events := range steps {
		s.Sink, s.number = sink, stepNumber(checkpoint, i)
		switch err := s.run(ctx, events); {
		case errors.As(err, new(*mirrortarget.TableError)):
			s.mirror.Stop(s.source, "", err)
		case errors.Is(err, errRowsRejected):
			return nil
		case err != nil:
			return fmt.Errorf("%s: cannot publish transaction %d of %s: %w", s.name, checkpoint, s.writer, err)
		}
		s.previous = s.number
		connector.ReportProgress(ctx)
	}
	return nil
}

func (s *mirrorStep) each(events []byte, visit func(mirror.Event) error) error {
	return rowbuffer.Each(events, mirror.Events, func(b *batch.Batch) error { return s.decoder.Each(b, visit) })
}

func (s *mirrorStep) run(ctx context.Context, events []byte) (err error) {
	var first mirror.Event
	if err := s.each(events, func(e mirror.Event) error { first = e; return errEndOfStep }); !errors.Is(err, errEndOfStep) {
		return errors.Join(connector.ErrUnpublishable, err)
	}
	if first.Action == mirror.Mark {
		s.mirror.Resume(s.source, "")
	} else if first.Action == mirror.Change && s.mirror.IsStale(s.source) {
		return nil
	}
	s.cfg.Key = first.Table.Key
	if s.cfg.Schema, err = first.Table.Schema(); err != nil {
		return err
	}
	m, err := s.load(ctx, first.Action == mirror.Mark)
	if err != nil {
		return err
	}
	if published, err := s.contains(ctx, m, s.writer, s.number); published || err != nil {
		return err
	}
	return s.apply(ctx, m, first, events)
}

func (s *mirrorStep) apply(ctx context.Context, m *metadata, first mirror.Event, events []byte) error {
	switch unknown := s.hasUnknownRows(m); {
	case unknown && first.Action == mirror.Drop:
		s.mirror.Resume(s.source, "")
		return nil
	case unknown:
		return mirrortarget.UnknownRows(s.name)
	case first.Action == mirror.Mark:
		if err := s.checkRepairable(ctx, m); err != nil {
			return err
		}
		return s.migrate(ctx, m, first.Table)
	case first.Action == mirror.Drop && s.mirror.onDrop == mirror.StopDropped:
		if err := s.alter(ctx, m, alteration{tag: true}); err != nil {
			return err
		}
		return tableErrorf("the source dropped the table, and on_drop is 'stop'")
	case first.Action != mirror.Change:
		return s.alter(ctx, m, alteration{tag: s.mirror.onDrop != mirror.DropDropped})
	}
	if last, err := s.lastCheckpoint(ctx, m, s.writer); err != nil {
		return err
	} else if last < s.previous {
		return tableErrorf("%s lacks earlier changes, for example because it was rolled back or replaced; resync the table", s.name)
	}
	return s.upsert(ctx, m, events)
}

// checkRepairable stops a table that has missed steps, unless a resync repeats all of their deletes.
func (s *mirrorStep) checkRepairable(ctx context.Context, m *metadata) error {
	last, err := s.lastCheckpoint(ctx, m, s.writer)
	if err != nil || last >= s.previous || isEmptyTable(m) {
		return err
	}
	return s.mirror.CheckExpired(s.source, s.name, last>>stepBits)
}

// load returns the table. An error that can concern the whole catalog, such as expired credentials, does not stop the table.
func (s *mirrorStep) load(ctx context.Context, create bool) (*metadata, error) {
	m, err := s.catalog.(writableCatalog).tableCatalog.load(ctx)
	switch {
	case err == nil:
		m, err = writable(m, nil)
	case !errors.Is(err, errNoTable):
		return nil, err
	case create:
		m, err = s.createTable(ctx)
	default:
		err = tableErrorf("%s not found; resync the table to create it again", s.name)
	}
	return m, stopIfPermanent(err)
}

func (s *mirrorStep) upsert(ctx context.Context, m *metadata, events []byte) (err error) {
	w, rejected := &writer{sink: s.Sink, id: s.writer, table: m}, false
	if w.input, err = newChangelog(s.cfg.Schema, s.cfg.Key); err == nil {
		w.plan, err = planOf(s.cfg.Schema, m)
	}
	if err != nil {
		return &mirrortarget.TableError{Err: err}
	}
	if err := s.each(events, func(e mirror.Event) error {
		err := w.Write(e.Rows)
		refused, ok := errors.AsType[*connector.Refused](err)
		if !ok {
			return err
		}
		if rejected = !s.omitsRejected(); rejected {
			s.mirror.mu.Lock()
			defer s.mirror.mu.Unlock()
			s.mirror.rejected.Add(s.source, e.Rows, refused.Rows)
			s.mirror.reported[s.source] = s.number
		}
		return nil
	}); err != nil {
		return err
	}
	if rejected {
		return errRowsRejected
	}
	if err := w.encode(w.plan, w.input, w.open); err != nil {
		return stopIfPermanent(err)
	}
	// An earlier attempt may have encoded the step differently, so the names of the files depend on their contents.
	digest := xxhash.New()
	for _, content := range w.contents {
		_, _ = digest.Write(content) // it cannot fail
	}
	a := &ask{writer: connector.WriterID{Pipeline: s.writer.Pipeline, Sink: fmt.Sprintf("%016x", digest.Sum64())}, checkpoint: s.number, files: w.encoded, table: m}
	if err := s.upload(ctx, a, w.contents); err != nil {
		return err
	}
	if err := failpoint.Hit(failpoint.SinkChunkPublished); err != nil {
		return err
	}
	a.writer = s.writer
	return s.commit(ctx, []*ask{a})
}
