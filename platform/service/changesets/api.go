package changesets

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/project"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// MaxFiles limits the files of a project.
const MaxFiles = 5000

// Plan reports what a deployment would do.
func (s *Service) Plan(ctx context.Context, r *weirv1.PlanChangeSetRequest) (*weirv1.PlanChangeSetResponse, error) {
	request, invalid, err := s.requestOf(ctx, r.GetNamespace(), r.GetDeployment())
	if err != nil || invalid != nil {
		return &weirv1.PlanChangeSetResponse{Objects: invalid}, err
	}
	request.localModules = r.GetLocalModules()
	p, err := s.review(ctx, request)
	if err != nil {
		return nil, err
	}
	return &weirv1.PlanChangeSetResponse{Objects: p.objects(), Digest: p.digest()}, nil
}

// review plans a request for the user to read.
func (s *Service) review(ctx context.Context, request *Request) (*plan, error) {
	p, err := s.plan(ctx, request)
	if err != nil {
		return nil, err
	}
	changes, reads := p.footprint()
	if err := pipelines.CheckChangeSets(p.before, p.Namespace, changes, reads); err != nil {
		return nil, err
	}
	for _, n := range p.planned {
		if n.GetOutcome() == unchanged && p.adopt && !n.Dependent && !p.owns(n.id) {
			n.Details = append(n.Details, "the project takes it over")
		}
	}
	return p, nil
}

// Apply starts a deployment if its plan has not changed since the client reviewed it.
func (s *Service) Apply(ctx context.Context, r *weirv1.ApplyChangeSetRequest) (*weirv1.ApplyChangeSetResponse, error) {
	request, invalid, err := s.requestOf(ctx, r.GetNamespace(), r.GetDeployment())
	if err != nil {
		return nil, err
	}
	if invalid != nil {
		return nil, refusalError(invalid)
	}
	a, err := s.apply(ctx, request, func(p *plan) error {
		if p.digest() != r.GetDigest() {
			return problem.Hint(problem.Refuse(catalog.ErrConflict, "the plan has changed since it was reviewed"), "review the new plan, and apply it")
		}
		for n := range p.changes() {
			if len(n.GetLosses()) > 0 && !slices.Contains(r.GetAcceptLosses(), n.GetName()) {
				return problem.Hint(problem.Refuse(pipelines.ErrRefused, "%s %s has a loss that was not accepted: %s", n.GetKind(), n.GetName(), n.GetLosses()[0]), "add --accept-loss %s", n.GetName())
			}
		}
		return nil
	})
	switch {
	case errors.Is(err, errRefused):
		return nil, refusalError(a.plan.objects())
	case err != nil:
		return nil, err
	case a.id == 0:
		return &weirv1.ApplyChangeSetResponse{}, nil
	}
	out, err := s.Get(ctx, &weirv1.GetChangeSetRequest{Namespace: request.Namespace, Id: a.id})
	return &weirv1.ApplyChangeSetResponse{ChangeSet: out.GetChangeSet()}, err
}

func refusalError(all []*weirv1.ObjectChange) error {
	o := Refusal(all)
	return problem.Hint(problem.Refuse(pipelines.ErrRefused, "%s %s is refused: %s", o.GetKind(), o.GetName(), o.GetProblems()[0].GetMessage()), "weir diff shows the whole plan")
}

// requestOf parses the files of a deployment. If they contain errors, it returns a refusal for each such file instead.
func (s *Service) requestOf(ctx context.Context, namespace string, d *weirv1.Deployment) (r *Request, invalid []*weirv1.ObjectChange, err error) {
	r = &Request{Namespace: topics.Namespace(namespace), rebuild: d.GetRebuild(), adopt: d.GetAdopt()}
	if r.project, err = s.projectOf(ctx, r.Namespace, d); err != nil {
		return nil, nil, err
	}
	var files []project.File
	for _, f := range r.project.GetFiles() {
		files = append(files, project.File{Path: f.GetPath(), Text: f.GetText()})
	}
	var parsed *project.Project
	if err := s.Deploy.Metered(ctx, r.Namespace, func(meter *budget.Meter) (err error) {
		parsed, err = project.Parse(meter, files)
		return err
	}); err != nil {
		return nil, nil, err
	}
	for _, p := range parsed.Problems {
		if len(invalid) == 0 || invalid[len(invalid)-1].GetFile() != p.File {
			invalid = append(invalid, &weirv1.ObjectChange{Kind: "file", Name: p.File, File: p.File, Outcome: refused})
		}
		last := invalid[len(invalid)-1]
		last.Problems = append(last.Problems, pipelines.Problems([]pipelinespec.Problem{p.Problem})...)
	}
	for _, name := range r.rebuild {
		if invalid == nil && !slices.ContainsFunc(parsed.Pipelines, func(p project.Pipeline) bool { return p.Name == name }) {
			return nil, nil, problem.Refuse(catalog.ErrNotFound, "cannot rebuild pipeline %q: it is not part of project %s", name, r.project.GetName())
		}
	}
	r.Definitions, r.Pipelines = parsed.Definitions, parsed.Pipelines
	for _, schedule := range r.project.GetSchedules() {
		if !pipelinespec.ValidName(schedule.GetName()) {
			return nil, nil, problem.Hint(problem.Refuse(catalog.ErrInvalid, "invalid schedule name %.200q", schedule.GetName()), "use letters, digits, _ and -, starting with a letter")
		}
		r.Definitions = append(r.Definitions, scheduleDefinition(schedule))
	}
	return r, invalid, nil
}

// projectOf returns the definitions that a deployment selects.
func (s *Service) projectOf(ctx context.Context, namespace string, d *weirv1.Deployment) (*weirv1.Project, error) {
	name, state := d.GetProject().GetName(), s.Deploy.Catalog()
	if !pipelinespec.ValidName(name) {
		return nil, problem.Hint(problem.Refuse(catalog.ErrInvalid, "invalid project name %.200q", name), "use letters, digits, _ and -, starting with a letter")
	}
	if n := len(d.GetProject().GetFiles()) + len(d.GetProject().GetTopics()) + len(d.GetProject().GetSchedules()); n > MaxFiles {
		return nil, problem.Refuse(catalog.ErrTooLarge, "project %s has %d files, topics and schedules, but the limit is %d", name, n, MaxFiles)
	}
	for set := range state.ActiveChangeSets(namespace) {
		if set.Project == name {
			return nil, &pipelines.BusyError{ChangeSet: set, Object: catalog.ObjectOf("project", name)}
		}
	}
	if d.GetRestore() == 0 {
		return d.GetProject(), nil
	}
	set, err := s.find(namespace, d.GetRestore())
	if err != nil {
		return nil, err
	}
	if set.Project != name || set.State != catalog.ChangeSetApplied {
		return nil, problem.Hint(problem.Refuse(pipelines.ErrRefused, "change set %d is not an applied change set of project %s", set.ID, name), "weir changeset list shows the history")
	}
	contents, err := s.contentsOf(ctx, set)
	return contents.GetProject(), err
}

func (s *Service) contentsOf(ctx context.Context, set *catalog.ChangeSet) (*weirv1.StoredChangeSet, error) {
	contents := &weirv1.StoredChangeSet{}
	b, err := s.Deploy.ReadObject(ctx, objects.File(set.Contents), set.Contents)
	if err == nil {
		err = proto.Unmarshal(b, contents)
	}
	if err != nil {
		return nil, fmt.Errorf("read change set %d: %w", set.ID, err)
	}
	return contents, nil
}

func (s *Service) find(namespace string, id uint64) (*catalog.ChangeSet, error) {
	set, ok := s.Deploy.Catalog().ChangeSet(namespace, id)
	if !ok {
		return nil, problem.Hint(problem.Refuse(catalog.ErrNotFound, "change set %d not found in namespace %s", id, namespace), "weir changeset list shows the retained ones")
	}
	return set, nil
}

func (s *Service) describe(set *catalog.ChangeSet) *weirv1.ChangeSet {
	out := &weirv1.ChangeSet{
		Id: set.ID, Project: set.Project, State: string(set.State), By: set.By, Error: set.Error,
		Created: pipelines.Timestamp(set.Created), Since: pipelines.Timestamp(set.Since),
	}
	if set.Active() {
		s.mu.Lock()
		defer s.mu.Unlock()
		out.WaitsFor = s.waitsFor[key{set.Namespace, set.ID}]
	}
	return out
}

// Get returns a change set with the objects that it changes.
func (s *Service) Get(ctx context.Context, r *weirv1.GetChangeSetRequest) (*weirv1.GetChangeSetResponse, error) {
	set, err := s.find(topics.Namespace(r.GetNamespace()), r.GetId())
	if err != nil {
		return nil, err
	}
	contents, err := s.contentsOf(ctx, set)
	if err != nil {
		return nil, err
	}
	out := s.describe(set)
	out.Objects = contents.GetObjects()
	return &weirv1.GetChangeSetResponse{ChangeSet: out}, nil
}

// List returns the retained change sets, newest first.
func (s *Service) List(_ context.Context, r *weirv1.ListChangeSetsRequest) (*weirv1.ListChangeSetsResponse, error) {
	out := &weirv1.ListChangeSetsResponse{}
	for set := range s.Deploy.Catalog().ChangeSets(topics.Namespace(r.GetNamespace())) {
		if r.GetProject() == "" || r.GetProject() == set.Project {
			out.ChangeSets = append(out.ChangeSets, s.describe(set))
		}
	}
	slices.Reverse(out.GetChangeSets())
	return out, nil
}

// Cancel discards a change set that is building.
func (s *Service) Cancel(ctx context.Context, r *weirv1.CancelChangeSetRequest) (*weirv1.CancelChangeSetResponse, error) {
	err := s.end(ctx, key{topics.Namespace(r.GetNamespace()), r.GetId()}, catalog.ChangeSetCanceled, "")
	if errors.Is(err, catalog.ErrConflict) {
		err = problem.Hint(err, "only a change set that is building can be canceled; to undo an applied one, roll it back")
	}
	return &weirv1.CancelChangeSetResponse{}, err
}
