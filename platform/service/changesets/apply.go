package changesets

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/plan/project"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/raftmeta/catalog"
)

const (
	// optimisticAttempts is how often a change set is planned while other deployments continue. Later attempts exclude them.
	optimisticAttempts = 3
	maxAttempts        = 6
)

// errRefused ends an attempt whose plan contains a refusal.
var errRefused = errors.New("the plan contains a refusal")

// removalWait is how long a change set waits until a discarded pipeline has released its name.
var removalWait = backoff.Policy{Initial: 20 * time.Millisecond, Max: 250 * time.Millisecond, Timeout: 30 * time.Second}

// applying is the commit of one request.
type applying struct {
	*Service
	request *Request
	admit   func(*plan) error
	saved   map[string]bool // the UIDs of the pipelines that have a savepoint
	created []*weirv1.ObjectChange

	plan      *plan
	id        uint64 // of the change set; 0 if it has no entry
	unchanged bool   // the catalog already contained its changes
	warnings  []*weirv1.Problem
}

func (s *Service) newApplying(r *Request, admit func(*plan) error) *applying {
	return &applying{Service: s, request: r, admit: admit, saved: map[string]bool{}}
}

// apply plans and starts a change set. admit can reject a plan. The result has a plan if the error is nil or errRefused.
func (s *Service) apply(ctx context.Context, r *Request, admit func(*plan) error) (*applying, error) {
	if err := s.Deploy.Options.Node.RequireFormat(ctx); err != nil {
		return nil, err
	}
	release, err := s.takeTurn(ctx, r.Namespace)
	if err != nil {
		return nil, err
	}
	defer release()
	if err := s.pushInlineFunctions(ctx, r); err != nil {
		return nil, err
	}
	for retry := removalWait.Start(); s.namesInUse(r) && retry.Wait(ctx); {
		continue
	}
	a := s.newApplying(r, admit)
	return a, a.run(ctx)
}

func (a *applying) run(ctx context.Context) error {
	for attempt := 1; ; attempt++ {
		if err := a.attempt(ctx, attempt > optimisticAttempts); !errors.Is(err, catalog.ErrStale) || errors.Is(err, deploy.ErrMoved) || attempt == maxAttempts {
			return err
		}
	}
}

func (s *Service) pushInlineFunctions(ctx context.Context, r *Request) error {
	for script := range r.scripts() {
		if err := s.Deploy.PushInlineFunctions(ctx, r.Namespace, script); err != nil {
			return err
		}
	}
	return nil
}

func (s *Service) namesInUse(r *Request) bool {
	for p := range s.Deploy.Catalog().HiddenPipelines() {
		if p.Dropped && s.Backfills.Retention(p.UID) == nil && p.Namespace == r.Namespace && slices.ContainsFunc(r.Pipelines, func(own project.Pipeline) bool {
			return own.Name == strings.TrimSuffix(p.Name, backfill.Suffix) || own.Name == p.Name
		}) {
			return true
		}
	}
	return false
}

func (a *applying) attempt(ctx context.Context, exclusive bool) (err error) {
	if exclusive {
		a.Deploy.Typing().Lock()
		defer a.Deploy.Typing().Unlock()
	}
	if a.plan, err = a.Service.plan(ctx, a.request); err != nil {
		return err
	}
	p := a.plan
	changes, reads := p.footprint()
	if err := pipelines.CheckChangeSets(p.before, p.Namespace, changes, reads); err != nil {
		return err
	}
	if Refusal(p.objects()) != nil {
		return errRefused
	}
	if err := a.admit(p); err != nil || len(changes)+len(p.claims())+len(a.created) == 0 {
		return err
	}
	if len(p.newTopics) > 0 {
		return cmp.Or(a.createTopics(ctx), catalog.ErrStale) // job graphs refer to the real topics
	}
	if err := a.takeSavepoints(ctx); err != nil {
		return err
	}
	if !p.isolated || len(reads) > 0 {
		if !exclusive {
			a.Deploy.Typing().Lock()
			defer a.Deploy.Typing().Unlock()
		}
		if err := p.checkCurrent(ctx, slices.Concat(changes, reads), changes); err != nil {
			return err
		}
	}
	return a.begin(ctx, &catalog.ChangeSet{Namespace: p.Namespace, Project: p.project.GetName(), By: auth.From(ctx).ID, Changes: changes, Reads: reads, Topics: p.topics})
}

// Refusal returns the first object that is refused, or nil.
func Refusal(objects []*weirv1.ObjectChange) *weirv1.ObjectChange {
	if at := slices.IndexFunc(objects, func(o *weirv1.ObjectChange) bool { return o.GetOutcome() == refused }); at >= 0 {
		return objects[at]
	}
	return nil
}

func (a *applying) createTopics(ctx context.Context) error {
	for _, r := range a.plan.newTopics {
		if _, err := a.Deploy.Options.Topics.Create(ctx, r); err != nil {
			return err
		}
		claim := &catalog.ClaimObjects{Namespace: r.GetNamespace(), Project: a.plan.project.GetName(), Objects: []catalog.Object{catalog.ObjectOf(catalog.ObjectTopic, r.GetName())}}
		if _, err := a.Deploy.Options.Node.Propose(ctx, claim); err != nil {
			return err
		}
		a.created = append(a.created, &weirv1.ObjectChange{Kind: catalog.ObjectTopic, Name: r.GetName(), Outcome: created})
	}
	return nil
}
