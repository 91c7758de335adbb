// Package changesets changes several objects of a namespace in one step. A change set comes from a project, from SQL statements,
// or from a command for one pipeline.
//
// Planning (the files plan*.go) enters the changes into a draft of the catalog, lower objects first, and plans every dependent
// against it. Applying stores the result in one catalog entry. The leader then builds the pipelines that require a backfill,
// and switches everything with one command (run.go). See ADR 211.
package changesets

import (
	"context"
	"sync"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/project"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/platform/service/query"
	"github.com/weirstream/weir/platform/service/views"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Options configures the service.
type Options struct {
	Deploy    *deploy.Service
	Backfills *backfill.Service
	Queries   *query.Service
	Views     *views.Service
	Workflows Workflows
	// Savepoint creates a savepoint of a pipeline that expires like a scheduled one.
	Savepoint func(ctx context.Context, uid string) error
	// Compare reports the stored rows that would change in each pipeline.
	Compare func(ctx context.Context, namespace string, steps []deploy.PreviewStep) ([]*weirv1.ShadowRun, error)
}

// Service plans and applies change sets. It is safe for concurrent use.
type Service struct {
	Options
	started chan struct{} // wakes Run

	mu       sync.Mutex // guards what follows
	turns    map[string]chan struct{}
	copies   map[catalog.Digest][]catalog.Object // by script; see copiesOf
	waitsFor map[key]string
}

type key struct {
	namespace string
	id        uint64
}

// New returns the service, which then commits the commands of o.Deploy.
func New(o Options) *Service {
	s := &Service{Options: o, started: make(chan struct{}, 1), turns: map[string]chan struct{}{}, copies: map[catalog.Digest][]catalog.Object{}}
	o.Deploy.SetChangeSets(s)
	return s
}

// Request contains the desired definitions of some objects.
type Request struct {
	Namespace   string
	Definitions []project.Definition
	Pipelines   []project.Pipeline
	// Drops contains the UIDs of the pipelines that a statement drops.
	Drops []string
	// Renames contains the new names of tables and views by their old ones. Definitions or Pipelines drop the one and create the other.
	Renames map[string]string
	// Cascade accepts that a dependent which cannot follow keeps its previous definition.
	Cascade bool
	// Statement is set if Pipelines contains the statement of a materialized view, an index or an insert. An error in that pipeline
	// is returned, instead of becoming a refusal.
	Statement *deploy.Statement
	// Unchanged, if it is set, is returned instead of changing the statement's existing pipeline.
	Unchanged error
	// Basis is the version of the catalog from which the definitions were derived, or nil.
	Basis *catalog.State

	command      *deploy.Change  // see commands.go
	project      *weirv1.Project // nil for statements and commands
	rebuild      []string
	adopt        bool
	localModules []*weirv1.LocalModule
}

// takeTurn waits until no other change set of a namespace is being planned for its commit.
func (s *Service) takeTurn(ctx context.Context, namespace string) (release func(), err error) {
	if _, ok := s.Deploy.Catalog().Namespace(namespace); !ok {
		return nil, errNoNamespace(namespace)
	}
	s.mu.Lock()
	turn := s.turns[namespace]
	if turn == nil {
		turn = make(chan struct{}, 1)
		s.turns[namespace] = turn
	}
	s.mu.Unlock()
	select {
	case turn <- struct{}{}:
		return func() { <-turn }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func errNoNamespace(namespace string) error {
	return problem.Hint(problem.Refuse(catalog.ErrNotFound, "namespace %q not found", namespace), "create it first: weir namespace create %s", namespace)
}
