package changesets

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// maxCachedScripts limits the scripts whose copied definitions are remembered.
const maxCachedScripts = 1 << 14

// copiesOf returns the persistent definitions that the script of a pipeline contains. The caller must not modify the result.
func (s *Service) copiesOf(ctx context.Context, in *pipelines.Service, p *catalog.Pipeline) ([]catalog.Object, error) {
	s.mu.Lock()
	copies, ok := s.copies[p.Current.Spec]
	s.mu.Unlock()
	if ok {
		return copies, nil
	}
	script, err := scriptOf(ctx, in, p)
	if err != nil {
		return nil, err
	}
	copies = script.Copies()
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.copies) >= maxCachedScripts {
		clear(s.copies)
	}
	s.copies[p.Current.Spec] = copies
	return copies, nil
}

func scriptOf(ctx context.Context, in *pipelines.Service, p *catalog.Pipeline) (*frontend.Script, error) {
	text, err := in.StoredText(ctx, p.Current.Graph, p.Current.Spec)
	if err != nil {
		return nil, fmt.Errorf("read the script of pipeline %s: %w", p.Name, err)
	}
	return frontend.Parse(nil, text), nil // it was admitted when it was submitted
}

// edges describes a pipeline in the dependency graph.
type edges struct {
	uses, views  []catalog.Object
	resources    []catalog.Object // the topics, secrets and modules that it uses
	workflows    []string         // their types
	hasFunctions bool             // stateful ones
}

// edgesOf returns the objects that a pipeline uses, and its materialized views. A finished pipeline without views uses nothing,
// like a completed INSERT.
func (s *Service) edgesOf(ctx context.Context, in *pipelines.Service, p *catalog.Pipeline) (e edges, _ error) {
	u, err := in.UsesOf(ctx, p)
	if err != nil {
		return e, fmt.Errorf("read the dependencies of pipeline %s: %w", p.Name, err)
	}
	if p.Job.State == catalog.JobFinished && len(u.Views()) == 0 {
		return e, nil
	}
	e.resources, e.hasFunctions = topicObjects(slices.Concat(u.Reads, u.Writes)), u.HasFunctions()
	for _, secret := range u.Secrets {
		e.resources = append(e.resources, catalog.ObjectOf(catalog.ObjectSecret, secret))
	}
	for module := range pipelines.ModuleVersions(in.Catalog(), p.Namespace, p.Current.Modules) {
		e.resources = append(e.resources, catalog.ObjectOf(catalog.ObjectModule, module))
	}
	copies, err := s.copiesOf(ctx, in, p)
	e.uses, e.views, e.workflows = slices.Concat(copies, pipelines.ReadObjects(u.ViewReads)), pipelines.ViewObjects(u.Views()), u.Workflows
	return e, err
}

// topicObjects converts keys of the form NAMESPACE/NAME.
func topicObjects(keys []string) (objects []catalog.Object) {
	for _, key := range keys {
		_, name, _ := strings.Cut(key, "/")
		objects = append(objects, catalog.ObjectOf(catalog.ObjectTopic, name))
	}
	return objects
}

// Dependents returns the plain views that use some objects, directly or through each other, and the pipelines that use any of those.
func (s *Service) Dependents(ctx context.Context, namespace string, objects []catalog.Object) (views []string, readers []*catalog.Pipeline, err error) {
	if len(objects) == 0 {
		return nil, nil, nil
	}
	state, users, found := s.Deploy.Catalog(), map[catalog.Object][]string{}, map[catalog.Object]bool{}
	for t := range state.Tables(namespace) {
		if t.View {
			for _, o := range frontend.ParseSQL(nil, t.Statement).Uses() {
				users[o] = append(users[o], t.Name)
			}
		}
	}
	for _, o := range objects {
		found[o] = true
	}
	for queue := slices.Clone(objects); len(queue) > 0; queue = queue[1:] {
		for _, name := range users[queue[0]] {
			if view := catalog.ObjectOf(catalog.ObjectTable, name); !found[view] {
				found[view], queue, views = true, append(queue, view), append(views, name)
			}
		}
	}
	for p := range state.Pipelines(namespace) {
		if p.Succeeded {
			continue
		}
		e, err := s.edgesOf(ctx, s.Deploy.Service, p)
		if err != nil {
			return nil, nil, err
		}
		if slices.ContainsFunc(e.uses, func(o catalog.Object) bool { return found[o] }) {
			readers = append(readers, p)
		}
	}
	return views, readers, nil
}
