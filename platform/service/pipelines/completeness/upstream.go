package completeness

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// A result is also incomplete while it is computed from a topic or a view that an incomplete result writes. That mark is not
// stored, so it ends when the upstream result is repaired or acknowledged.

// topology lists the results that write the topics and views of a namespace.
type topology struct {
	lock    lock // guards the fields below
	indexed *catalog.State
	routes  map[string]routes   // by pipeline UID
	writers map[string][]writer // by pipelines.Route.Output; it is replaced, but never modified
}

// routes are those of one job graph.
type routes struct {
	graph catalog.Digest
	list  []pipelines.Route
}

type writer struct {
	uid string
	pipelines.Route
}

// writersIn returns the writers of a namespace. It reads only the job graphs that have changed, and omits unreadable ones.
func (s *Service) writersIn(ctx context.Context, namespace string) map[string][]writer {
	stored, ok := s.topologies.Load(namespace)
	if !ok {
		stored, _ = s.topologies.LoadOrStore(namespace, &topology{lock: make(lock, 1), routes: map[string]routes{}})
	}
	t := stored.(*topology)
	if t.lock.acquire(ctx) != nil {
		return nil
	}
	defer t.lock.release()
	state, changed, complete := s.base.Catalog(), false, true
	if state == t.indexed {
		return t.writers
	}
	for uid := range state.ChangedPipelines(t.indexed, namespace) {
		known, wasKnown := t.routes[uid]
		if p, ok := state.Pipeline(uid); !ok || p.Hidden() {
			delete(t.routes, uid)
			changed = changed || wasKnown
		} else if known.graph != p.Current.Graph {
			uses, err := s.base.UsesOf(ctx, p)
			if complete = complete && err == nil; err == nil {
				t.routes[uid], changed = routes{p.Current.Graph, uses.Routes}, true
			}
		}
	}
	if complete {
		t.indexed = state
	}
	if changed {
		t.writers = map[string][]writer{}
		for _, uid := range slices.Sorted(maps.Keys(t.routes)) {
			for _, r := range t.routes[uid].list {
				t.writers[r.Output] = append(t.writers[r.Output], writer{uid, r})
			}
		}
	}
	return t.writers
}

// Topic returns an incomplete result from which a topic is computed, or nil. Its message names the topic.
func (s *Service) Topic(ctx context.Context, namespace, name string) *weirv1.IncompleteResult {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	r := s.upstreamOf(ctx, s.writersIn(ctx, namespace), pipelines.TopicRoute+name)
	if r != nil {
		r = proto.CloneOf(r)
		r.IncompleteInputs, r.Message = []string{pipelines.TopicRoute + name}, dependency(pipelines.TopicRoute+name, r)
	}
	return r
}

func dependency(input string, on *weirv1.IncompleteResult) string {
	return fmt.Sprintf("%s depends on pipeline %s (%s)", input, on.GetPipeline(), on.GetMessage())
}

// upstreamOf returns the nearest incomplete result from which an input is computed, or nil.
func (s *Service) upstreamOf(ctx context.Context, writers map[string][]writer, input string) *weirv1.IncompleteResult {
	queue := []string{input}
	for i := 0; i < len(queue); i++ {
		for _, w := range writers[queue[i]] {
			p, ok := s.base.Catalog().Pipeline(w.uid)
			if !ok {
				continue
			}
			for _, r := range s.own(ctx, p).Results {
				if r.GetKind() == w.Kind && r.GetName() == w.Name {
					return r
				}
			}
			for _, next := range w.Inputs {
				if !slices.Contains(queue, next) {
					queue = append(queue, next)
				}
			}
		}
	}
	return nil
}

// withUpstream adds the results with incomplete inputs to a pipeline's own report.
func (s *Service) withUpstream(ctx context.Context, p *catalog.Pipeline, own *Report) *Report {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	uses, err := s.base.UsesOf(ctx, p)
	if err != nil || len(uses.Reads)+len(uses.ViewReads) == 0 {
		return own
	}
	writers, causes, results := s.writersIn(ctx, p.Namespace), map[string]*weirv1.IncompleteResult{}, own.Results
	for _, route := range uses.Routes {
		for _, input := range route.Inputs {
			if _, ok := causes[input]; !ok {
				causes[input] = s.upstreamOf(ctx, writers, input)
			}
			if causes[input] != nil {
				results = withIncompleteInput(results, p, route, input, "its input "+dependency(input, causes[input]))
			}
		}
	}
	if slices.Equal(results, own.Results) {
		return own
	}
	slices.SortFunc(results, compareResults)
	t := s.tracker(p.UID)
	same := func(a, b *weirv1.IncompleteResult) bool { return proto.Equal(a, b) }
	if last := t.extended.Load(); last != nil && last.own == own && slices.EqualFunc(last.Results, results, same) {
		return &last.Report
	}
	extended := &extendedReport{*own, own}
	extended.Results = results
	t.extended.Store(extended)
	return &extended.Report
}

// extendedReport is the last result of withUpstream, which returns the same pointer until something changes.
type extendedReport struct {
	Report
	own *Report
}

// withIncompleteInput returns a copy of results in which a route's result names an incomplete input.
func withIncompleteInput(results []*weirv1.IncompleteResult, p *catalog.Pipeline, route pipelines.Route, input, cause string) []*weirv1.IncompleteResult {
	at := slices.IndexFunc(results, func(r *weirv1.IncompleteResult) bool { return r.GetKind() == route.Kind && r.GetName() == route.Name })
	if at < 0 {
		return append(slices.Clip(results), &weirv1.IncompleteResult{Pipeline: p.Name, Kind: route.Kind, Name: route.Name,
			IncompleteInputs: []string{input}, Message: fmt.Sprintf("%s %s is incomplete: %s", route.Kind, route.Name, cause)})
	}
	if slices.Contains(results[at].GetIncompleteInputs(), input) {
		return results
	}
	r := proto.CloneOf(results[at])
	r.IncompleteInputs, r.Message = append(r.IncompleteInputs, input), r.GetMessage()+", "+cause
	return slices.Replace(slices.Clone(results), at, at+1, r)
}

// onlyFromViews reports whether all causes of a result are in the views from which it is computed.
func onlyFromViews(r *weirv1.IncompleteResult) bool {
	isTopic := func(input string) bool { return strings.HasPrefix(input, pipelines.TopicRoute) }
	return causesOf(r) == "" && !slices.ContainsFunc(r.GetIncompleteInputs(), isTopic)
}
