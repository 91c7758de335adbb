package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/tools/modulefile"
)

// deployment plans and applies one change set of a project.
type deployment struct {
	*app
	clients *clients
	project *projectDirectory
	request *weirv1.Deployment
	modules []*weirv1.LocalModule // not yet on the server
	plan    *weirv1.PlanChangeSetResponse
}

// moduleFiles calls visit once for each module file of the project, with a script that refers to it.
func (d *deployment) moduleFiles(visit func(path string, script *frontend.Script) error) error {
	seen := map[string]bool{}
	for _, f := range d.project.files {
		script := frontend.Parse(nil, []byte(f.Text))
		for _, path := range modulePaths(d.project.path(f.Path), script) {
			if !seen[path] {
				seen[path] = true
				if err := visit(path, script); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// describeModules pins the project to the module files on disk, without uploading them.
func (d *deployment) describeModules(ctx context.Context) error {
	return d.moduleFiles(func(path string, script *frontend.Script) error {
		name := planner.ModuleName(path)
		m, err := d.localModule(ctx, d.clients, path, script.Processes()[name])
		if err != nil {
			return err
		}
		if m == nil {
			d.request.Project.ModuleVersions[name], err = modulefile.Digest(path)
			return err
		}
		d.request.Project.ModuleVersions[name], d.modules = m.GetDigest(), append(d.modules, m)
		return nil
	})
}

func (d *deployment) pushModules(ctx context.Context) error {
	return d.moduleFiles(func(path string, script *frontend.Script) error {
		name := planner.ModuleName(path)
		if !slices.ContainsFunc(d.modules, func(m *weirv1.LocalModule) bool { return m.GetName() == name }) {
			return nil
		}
		digest, err := d.pushFile(ctx, d.clients, path, script.Processes()[name])
		if err == nil && digest != d.request.GetProject().GetModuleVersions()[name] {
			return fail(ExitConflict, fmt.Errorf("%s has changed since the plan was made", path), "run the command again")
		}
		return err
	})
}

func (d *deployment) makePlan(ctx context.Context) error {
	if err := d.describeModules(ctx); err != nil {
		return err
	}
	p := d.startProgress(waiting("planning"))
	r, err := d.clients.changeSets.PlanChangeSet(ctx, connect.NewRequest(&weirv1.PlanChangeSetRequest{Namespace: d.namespace, Deployment: d.request, LocalModules: d.modules}))
	if p.end(); err != nil {
		return fmt.Errorf("plan project %s: %w", d.project.manifest.Name, err)
	}
	d.plan = r.Msg
	return nil
}

// has reports whether an object of the plan satisfies a condition.
func (d *deployment) has(condition func(*weirv1.ObjectChange) bool) bool {
	return slices.ContainsFunc(d.plan.GetObjects(), condition)
}

func isChanged(o *weirv1.ObjectChange) bool {
	return o.GetOutcome() != weirv1.ObjectChange_OUTCOME_UNCHANGED || len(o.GetDetails()) > 0 || o.GetPreview() != nil
}

// reportProblems prints the warnings and refusals of the plan. It returns an error if there is a refusal.
func (d *deployment) reportProblems() (err error) {
	for _, o := range d.plan.GetObjects() {
		where, text := o.GetKind()+" "+o.GetName(), d.project.text(o.GetFile())
		if text != nil {
			where = d.project.path(o.GetFile())
		}
		d.printProblems(where, text, o.GetWarnings(), warning)
		if d.printProblems(where, text, o.GetProblems(), refusal); len(o.GetProblems()) > 0 {
			err = said(ExitRefused)
		}
	}
	return err
}

// consent returns the objects whose losses are accepted. At a terminal, it asks about the others.
func (d *deployment) consent(ctx context.Context, accepted []string) ([]string, error) {
	missing := ""
	for _, o := range d.plan.GetObjects() {
		if len(o.GetLosses()) == 0 || slices.Contains(accepted, o.GetName()) {
			continue
		}
		if !d.env.InTerminal || !d.env.ErrTerminal {
			missing += " --accept-loss " + o.GetName()
		} else if err := d.sure(ctx, fmt.Sprintf("Accept the loss of %s %s?", o.GetKind(), o.GetName()), false); err != nil {
			return nil, err
		}
		accepted = append(accepted, o.GetName())
	}
	if missing != "" {
		return nil, fail(ExitRefused, errors.New("the plan contains losses that were not accepted, so nothing was changed"), "to accept them, add%s", missing)
	}
	return accepted, nil
}

// start applies the plan. It returns nil if nothing changes.
func (d *deployment) start(ctx context.Context, accepted []string) (*weirv1.ChangeSet, error) {
	if err := d.pushModules(ctx); err != nil {
		return nil, err
	}
	p := d.startProgress(waiting("applying"))
	r, err := d.clients.changeSets.ApplyChangeSet(ctx, connect.NewRequest(&weirv1.ApplyChangeSetRequest{Namespace: d.namespace, Deployment: d.request, Digest: d.plan.GetDigest(), AcceptLosses: accepted}))
	if p.end(); err != nil {
		return nil, fmt.Errorf("apply project %s: %w", d.project.manifest.Name, err)
	}
	return r.Msg.GetChangeSet(), nil
}
