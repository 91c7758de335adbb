package topics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/tick"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// The timing of archivers.
const (
	archiverCheck    = 200 * time.Millisecond // for new topics and for the end of leadership
	busyMovePause    = 20 * time.Millisecond
	idleMovePause    = 500 * time.Millisecond
	moveTimeout      = 2 * time.Minute
	maintenancePause = 5 * time.Second
	garbageDelay     = 30 * time.Second
)

// archiver runs a jetstream.Archiver.
type archiver struct {
	jetstream.Archiver
	topic string // the key

	stop context.CancelFunc
	done sync.WaitGroup
	// exports is held for reading by backups, and for writing during maintenance.
	exports                 sync.RWMutex
	moveErr, maintenanceErr atomic.Pointer[error]
}

// RunArchivers maintains the archives of the tiered topics while this node leads. It returns when ctx ends.
func (s *Service) RunArchivers(ctx context.Context) {
	defer s.setArchivers(ctx, nil)
	var seen *catalog.State
	for backoff.Sleep(ctx, tick.Next(archiverCheck)) {
		view := s.options.Node.View()
		if !s.options.Node.Leads() || seen == nil && s.options.Node.Barrier(ctx) != nil {
			view = nil
		}
		if view != seen && (view == nil || seen == nil || view.TopicsChanged(seen)) {
			s.setArchivers(ctx, view)
		}
		seen = view
	}
}

// setArchivers starts and stops archivers to match a catalog, which can be nil.
func (s *Service) setArchivers(ctx context.Context, view *catalog.State) {
	wanted := map[any]bool{}
	if view != nil {
		for t := range view.Topics("") {
			for stream := 0; t.Tiering != nil && stream < max(t.Streams, 1); stream++ {
				dir := jetstream.ArchiveDir(t.Tiering.ID, stream)
				if wanted[dir] = true; s.archiver(t, stream) == nil {
					s.archivers.Store(dir, s.startArchiver(ctx, t, stream))
				}
			}
		}
	}
	for dir, a := range s.archivers.Range {
		if !wanted[dir] {
			a.(*archiver).close()
			s.archivers.Delete(dir)
		}
	}
}

// archiver returns nil if none is running.
func (s *Service) archiver(t *catalog.Topic, stream int) *archiver {
	if t.Tiering == nil {
		return nil
	}
	value, _ := s.archivers.Load(jetstream.ArchiveDir(t.Tiering.ID, stream))
	a, _ := value.(*archiver)
	return a
}

func (a *archiver) close() {
	a.stop()
	a.done.Wait()
}

func (s *Service) startArchiver(ctx context.Context, t *catalog.Topic, stream int) *archiver {
	a := &archiver{topic: catalog.Key(t.Namespace, t.Name)}
	a.ArchiverOptions = jetstream.ArchiverOptions{
		Conn: s.options.Conn, Sync: s.sync, SyncDelay: s.options.SyncDelay, Delete: s.options.DeleteObject, GarbageDelay: garbageDelay,
		PurgePoint: s.options.PurgePoint,
		Shard: func() (jetstream.Topic, error) {
			now, ok := s.options.Node.View().Topic(t.Namespace, t.Name)
			if !ok || now.Tiering == nil || now.Tiering.ID != t.Tiering.ID {
				return jetstream.Topic{}, catalog.ErrNotFound
			}
			return s.today(now).Shards()[stream], nil
		},
		Commit: func(ctx context.Context, previous, next string) error {
			if err := s.checkOwner(ctx); err != nil {
				return err
			}
			_, err := s.options.Node.Propose(ctx, &catalog.CommitArchive{Namespace: t.Namespace, Name: t.Name, ID: t.Tiering.ID, Stream: stream, Previous: previous, Root: next})
			return err
		},
	}
	ctx, a.stop = context.WithCancel(ctx)
	a.done.Go(func() { s.runMoves(ctx, a) })
	a.done.Go(func() {
		for backoff.Sleep(ctx, maintenancePause) {
			if a.exports.TryLock() {
				s.noteResult(ctx, a, &a.maintenanceErr, a.Maintain(ctx))
				a.exports.Unlock()
			}
		}
	})
	return a
}

// runMoves checks the stream often while it grows quickly, and backs off after errors, each of which can leave an unused object.
func (s *Service) runMoves(ctx context.Context, a *archiver) {
	pause := busyMovePause
	for backoff.Sleep(ctx, pause) {
		limited, cancel := context.WithTimeout(ctx, moveTimeout)
		progress, err := a.Move(limited)
		cancel()
		switch s.noteResult(ctx, a, &a.moveErr, err); {
		case err != nil:
			pause = min(max(2*pause, idleMovePause), maintenancePause)
		case progress == jetstream.Moved:
			pause = 0
		case progress == jetstream.Filling:
			pause = busyMovePause
		default:
			pause = min(max(2*pause, busyMovePause), idleMovePause)
		}
	}
}

func (s *Service) noteResult(ctx context.Context, a *archiver, last *atomic.Pointer[error], err error) {
	if err == nil || ctx.Err() != nil || errors.Is(err, catalog.ErrNotFound) {
		last.Store(nil)
	} else if last.Swap(&err) == nil && !errors.Is(err, jetstream.ErrNoTopic) {
		s.options.Log.Warn("cannot maintain a topic's history in the object store; retrying", "topic", a.topic, "error", err)
	}
}

// TieringErrors returns the errors of the archivers whose last attempt has failed.
func (s *Service) TieringErrors() (errs []error) {
	for _, value := range s.archivers.Range {
		a := value.(*archiver)
		if err := cmp.Or(a.moveErr.Load(), a.maintenanceErr.Load()); err != nil {
			errs = append(errs, fmt.Errorf("topic %s: %w", a.topic, *err))
		}
	}
	slices.SortFunc(errs, func(a, b error) int { return cmp.Compare(a.Error(), b.Error()) })
	return errs
}

// Export passes all records of one stream of a topic to put, as the objects of an archive.
func (s *Service) Export(ctx context.Context, t *catalog.Topic, stream int, put func(ctx context.Context, name string, content []byte) error) error {
	if a := s.archiver(t, stream); a != nil {
		a.exports.RLock()
		defer a.exports.RUnlock()
	}
	shard := Convert(t).Shards()[stream]
	if err := jetstream.Verify(ctx, s.options.Conn, shard); err != nil {
		return s.explain(err)
	}
	return jetstream.Export(ctx, s.options.Conn, shard, put)
}
