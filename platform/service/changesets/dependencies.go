package changesets

import (
	"context"
	"fmt"
	"slices"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// maxNamedUsers limits the objects that a message names.
const maxNamedUsers = 10

// ListDependencies returns the dependency graph of a namespace.
func (s *Service) ListDependencies(ctx context.Context, r *weirv1.ListDependenciesRequest) (*weirv1.ListDependenciesResponse, error) {
	nodes, err := s.dependencies(ctx, s.Deploy.Service, topics.Namespace(r.GetNamespace()))
	return &weirv1.ListDependenciesResponse{Nodes: nodes}, err
}

// dependencies returns all objects of a namespace in the catalog of a service, which can be a draft. It omits backfills, and the
// topics that Weir manages.
func (s *Service) dependencies(ctx context.Context, in *pipelines.Service, namespace string) (nodes []*weirv1.DependencyNode, _ error) {
	state, uses := in.Catalog(), map[string][]catalog.Object{}
	add := func(id catalog.Object, kind string, used ...catalog.Object) {
		_, name := id.Split()
		uses[string(id)], nodes = used, append(nodes, &weirv1.DependencyNode{Id: string(id), Kind: kind, Name: name, Project: state.ProjectOf(namespace, id)})
	}
	for t := range state.Topics(namespace) {
		if t.System == "" {
			add(catalog.ObjectOf(catalog.ObjectTopic, t.Name), catalog.ObjectTopic)
		}
	}
	for secret := range state.Secrets(namespace) {
		add(catalog.ObjectOf(catalog.ObjectSecret, secret.Name), catalog.ObjectSecret)
	}
	for m := range state.Modules(namespace) {
		add(catalog.ObjectOf(catalog.ObjectModule, m.Name), catalog.ObjectModule)
	}
	hosts := map[string]catalog.Object{} // by the type of a workflow
	for p := range state.Pipelines(namespace) {
		if p.Hidden() {
			continue
		}
		id := catalog.ObjectOf(catalog.ObjectPipeline, p.Name)
		e, err := s.edgesOf(ctx, in, p)
		if err != nil {
			return nil, err
		}
		add(id, catalog.ObjectPipeline, slices.Concat(e.uses, e.resources)...)
		for _, view := range e.views {
			add(view, frontend.KindMaterializedView, id)
		}
		for _, workflow := range e.workflows {
			hosts[workflow] = id
		}
	}
	for t := range state.Tables(namespace) {
		switch id := catalog.ObjectOf(t.Kind, t.Name); {
		case t.Kind == catalog.ObjectSchedule:
			add(id, t.Kind, hosts[scheduleOf(t.Statement).address().Type])
		case t.View:
			add(id, frontend.KindView, usesOf(t)...)
		default:
			kind, _ := id.Split()
			add(id, kind, usesOf(t)...)
		}
	}
	for _, n := range nodes {
		for _, o := range uses[n.GetId()] {
			if _, exists := uses[string(o)]; !exists && n.GetKind() == frontend.KindView && strings.HasPrefix(string(o), catalog.ObjectTable+":") {
				o = catalog.ObjectOf(catalog.ObjectTopic, nameOf(o)) // a query can read a topic without a table
			}
			if _, exists := uses[string(o)]; exists && string(o) != n.GetId() {
				n.Uses = append(n.Uses, string(o))
			}
		}
		n.Uses = slices.Compact(slices.Sorted(slices.Values(n.GetUses())))
	}
	return nodes, nil
}

func usesOf(t *catalog.Table) []catalog.Object {
	script := frontend.ParseSQL(nil, t.Statement)
	return append(script.Uses(), script.Resources()...)
}

// usersOf names the objects that use a topic or a secret.
func usersOf(nodes []*weirv1.DependencyNode, o catalog.Object) (users []string) {
	for _, n := range nodes {
		if slices.Contains(n.GetUses(), string(o)) {
			users = append(users, n.GetKind()+" "+n.GetName())
		}
	}
	return users
}

func listUsers(users []string) string {
	if more := len(users) - maxNamedUsers; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(users[:maxNamedUsers], ", "), more)
	}
	return strings.Join(users, ", ")
}

// DeleteTopic deletes a topic, and warns of the definitions and stopped pipelines that use it. They are valid without it, and
// continue with a new topic of the same name.
func (s *Service) DeleteTopic(ctx context.Context, r *weirv1.DeleteTopicRequest) (*weirv1.DeleteTopicResponse, error) {
	namespace, id := topics.Namespace(r.GetNamespace()), catalog.ObjectOf(catalog.ObjectTopic, r.GetName())
	if err := pipelines.CheckChangeSets(s.Deploy.Catalog(), namespace, []catalog.Object{id}, nil); err != nil {
		return nil, fmt.Errorf("cannot delete topic %s: %w", r.GetName(), err)
	}
	nodes, _ := s.dependencies(ctx, s.Deploy.Service, namespace) // the deletion reports a damaged pipeline
	out, err := s.Deploy.Options.Topics.Delete(ctx, r)
	if users := usersOf(nodes, id); err == nil && len(users) > 0 {
		out.Warnings = append(out.Warnings, "these objects use the topic, and fail until it exists again: "+listUsers(users))
	}
	return out, err
}

// CheckSecretUnused returns an error if a pipeline or a definition uses a secret.
func (s *Service) CheckSecretUnused(ctx context.Context, namespace, name string) error {
	nodes, err := s.dependencies(ctx, s.Deploy.Service, namespace)
	if users := usersOf(nodes, catalog.ObjectOf(catalog.ObjectSecret, name)); len(users) > 0 {
		err = problem.Refuse(catalog.ErrInUse, "cannot delete secret %s: it is used by %s", name, listUsers(users))
	}
	if err != nil {
		return problem.Hint(err, "change or delete its users first, or add --cascade; to replace its value, set the secret again")
	}
	return nil
}

// CheckModuleUnused returns an error if a persistent function or model requires a version of a module. A zero version means all. The
// catalog protects the versions that pipelines use.
func (s *Service) CheckModuleUnused(m *catalog.Module, deleted catalog.Digest) error {
	var users []string
	for t := range s.Deploy.Catalog().Tables(m.Namespace) {
		if t.Kind != frontend.KindFunction && t.Kind != frontend.KindModel {
			continue
		}
		name, version := frontend.ParseSQL(nil, t.Statement).Module()
		pinned, _ := pipelines.ParseDigest(version) // it is zero for the latest version
		if name == m.Name && (deleted.IsZero() || deleted == pinned || len(m.Versions) == 1) {
			users = append(users, t.Kind+" "+t.Name)
		}
	}
	if len(users) > 0 {
		return problem.Hint(problem.Refuse(catalog.ErrInUse, "cannot delete module %s: it is used by %s", m.Name, listUsers(users)), "replace or drop those definitions first")
	}
	return nil
}
