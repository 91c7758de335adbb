package pipelines

import (
	"context"
	"fmt"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/raftmeta/catalog"
	"sync"
	"time"
)

// OrphanAge is how long a graph, a pipeline file or a failure's text stays after it was first seen
// that nothing names it: whoever reads it has long done so.
const OrphanAge = time.Hour

// Sweep deletes graphs and pipeline files that no pipeline's revision and no
// savepoint names, and texts of failures that jobs have got over. Only the leader may call it, and from one goroutine: what it
// remembers of earlier calls is the age of what it deletes.
func (s *Service) Sweep(ctx context.Context, now time.Time) (deleted []string, err error) {
	var names []string
	for _, folder := range []string{objects.Graphs, objects.Plans, objects.Files, objects.Failures} {
		for info, err := range s.Options.Blobs.List(ctx, folder) {
			if err != nil {
				return nil, fmt.Errorf("cannot garbage-collect pipeline definitions: %w", err)
			}
			names = append(names, info.Name)
		}
	}
	named := s.named()
	orphans := map[string]time.Time{}
	var expired []string
	for _, name := range names {
		if named[name] {
			continue
		}
		since, seen := s.orphans[name]
		if !seen {
			since = now
		}
		if orphans[name] = since; now.Sub(since) >= OrphanAge {
			expired = append(expired, name)
		}
	}
	s.orphans = orphans
	for len(expired) > 0 {
		var gone []string
		gone, expired, err = s.discard(ctx, expired)
		if deleted = append(deleted, gone...); err != nil {
			return deleted, fmt.Errorf("cannot garbage-collect pipeline definitions: %w", err)
		}
	}
	return deleted, nil
}

// Naming is what others hold who keep a graph or a file until the catalog names it.
func (s *Service) Naming() sync.Locker { return s.naming.RLocker() }

// discardFor is how long discard continues to delete, during which deployments wait.
const discardFor = 100 * time.Millisecond

// discard deletes some objects unless the catalog refers to them by now, and returns the others for the next call. The lock
// excludes everyone who has stored an object but not yet added it to the catalog.
func (s *Service) discard(ctx context.Context, names []string) (deleted, rest []string, err error) {
	s.naming.Lock()
	defer s.naming.Unlock()
	// The objects are named by their content, so a successor of this leader may have started to use them again.
	if err := s.Options.Node.Barrier(ctx); err != nil {
		return nil, names, err
	}
	named := s.named()
	for start := time.Now(); len(names) > 0 && (len(deleted) == 0 || time.Since(start) < discardFor); names = names[1:] {
		if name := names[0]; !named[name] {
			if err := s.Options.Blobs.Delete(ctx, name); err != nil {
				return deleted, names, err
			}
			deleted = append(deleted, name)
		}
		delete(s.orphans, names[0])
	}
	return deleted, names, nil
}

// named are the objects that the catalog names.
func (s *Service) named() map[string]bool {
	named, state := map[string]bool{}, s.Catalog()
	definition := func(graph, text catalog.Digest) {
		named[objects.Graph(graph)], named[objects.File(text)], named[objects.Plan(graph, text)] = true, true, true
	}
	for p := range state.Pipelines("") {
		definition(p.Current.Graph, p.Current.Spec)
		if p.Succeeds != nil {
			definition(p.Succeeds.Graph, p.Current.Spec)
		}
		if e := p.Job.Error; e != nil && !e.Evidence.IsZero() {
			named[objects.Failure(e.Evidence)] = true
		}
	}
	for r := range state.PastRevisions("") {
		definition(r.Revision.Graph, r.Revision.Spec)
		if r.Failed != nil && !r.Failed.Evidence.IsZero() {
			named[objects.Failure(r.Failed.Evidence)] = true
		}
	}
	for set := range state.ChangeSets("") {
		named[objects.File(set.Contents)] = true
		for i := range set.Switch.Pipelines {
			definition(set.Switch.Pipelines[i].Revision.Graph, set.Switch.Pipelines[i].Revision.Spec)
		}
	}
	for sp := range state.Savepoints() {
		definition(sp.Graph, sp.Spec)
	}
	return named
}
