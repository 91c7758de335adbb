package pipelines

import (
	"context"
	"slices"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// A deployment must not start to use a secret or a module version that is being deleted. Either its catalog entry precedes
// DeleteUnused, which then finds it, or it calls ResourcesDeletedSince afterward, and is planned again.

// DeleteUnused proposes the deletion of a secret or a module, unless an unfinished deployment uses the object or checkUnused returns
// an error. No deployment enters the catalog in between.
func (s *Service) DeleteUnused(ctx context.Context, namespace string, o catalog.Object, deletion catalog.Command, checkUnused func() error) error {
	s.naming.Lock()
	defer s.naming.Unlock()
	// A deployment whose client has left can have released the lock before its entry was applied.
	if err := s.Options.Node.Barrier(ctx); err != nil {
		return err
	}
	// A switch does not take the lock, so the future users are checked before the current ones.
	if err := s.checkFutureUsers(ctx, namespace, o); err != nil {
		return err
	}
	if err := checkUnused(); err != nil {
		return err
	}
	_, err := s.Options.Node.Propose(ctx, deletion)
	return err
}

// ResourcesDeletedSince reports whether a namespace has lost a secret or a module version since an earlier version of the catalog.
// The result remains valid while the caller holds Naming.
func (s *Service) ResourcesDeletedSince(before *catalog.State, namespace string) bool {
	now := s.Catalog()
	for secret := range before.Secrets(namespace) {
		if _, ok := now.Secret(namespace, secret.Name); !ok {
			return true
		}
	}
	for was := range before.Modules(namespace) {
		m, ok := now.Module(namespace, was.Name)
		if !ok || m != was && slices.ContainsFunc(was.Versions, func(v catalog.ModuleVersion) bool { _, kept := m.Version(v.Digest); return !kept }) {
			return true
		}
	}
	return false
}

// checkFutureUsers returns an error if a change set or a backfill uses a secret or a module after its switch.
func (s *Service) checkFutureUsers(ctx context.Context, namespace string, o catalog.Object) error {
	state := s.Catalog()
	for set := range state.ActiveChangeSets(namespace) {
		if used, err := s.switchUses(ctx, state, set, o); err != nil {
			return err
		} else if used {
			return &BusyError{set, o}
		}
	}
	for p := range state.HiddenPipelines() { // the catalog protects their modules
		if p.Namespace != namespace || p.Succeeds == nil {
			continue
		}
		if used, err := s.refersToSecret(ctx, o, p.Current.Graph, p.Succeeds.Graph); err != nil {
			return err
		} else if used {
			return problem.Hint(problem.Refuse(catalog.ErrInUse, "cannot delete %s: it is used by pipeline %s, which is being built", o, p.Name), "cancel that deployment first, or add --cascade")
		}
	}
	return nil
}

func (s *Service) switchUses(ctx context.Context, state *catalog.State, set *catalog.ChangeSet, o catalog.Object) (bool, error) {
	for _, t := range set.Switch.Tables {
		if slices.Contains(frontend.ParseSQL(nil, t.Statement).Resources(), o) {
			return true, nil
		}
	}
	for i := range set.Switch.Pipelines {
		r := &set.Switch.Pipelines[i].Revision
		for module := range ModuleVersions(state, set.Namespace, r.Modules) {
			if o == catalog.ObjectOf(catalog.ObjectModule, module) {
				return true, nil
			}
		}
		if used, err := s.refersToSecret(ctx, o, r.Graph); used || err != nil {
			return used, err
		}
	}
	return false, nil
}

// refersToSecret reports whether an object is a secret that one of some job graphs refers to. A digest can be zero.
func (s *Service) refersToSecret(ctx context.Context, o catalog.Object, graphs ...catalog.Digest) (bool, error) {
	kind, name := o.Split()
	for _, digest := range graphs {
		if kind != catalog.ObjectSecret || digest.IsZero() {
			continue
		}
		g, err := s.StoredGraph(ctx, digest)
		if err != nil {
			return false, err
		}
		if slices.Contains(GraphUses(g).Secrets, name) {
			return true, nil
		}
	}
	return false, nil
}
