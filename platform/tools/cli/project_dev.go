package cli

import (
	"context"
	"errors"
	"maps"
	"slices"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// DevProject lists the objects of a project that weir dev has deployed.
type DevProject struct{ Topics, Pipelines []string }

// devTarget selects what weir dev runs: a whole project, or one pipeline file.
func (a *app) devTarget(ctx context.Context, o *DevOptions, args []string, environment string) (err error) {
	if o.Dir = dirOf(args); o.Pipeline == "" && isProject(o.Dir) {
		p, err := a.readManifest(o.Dir, environment)
		if err != nil {
			return err
		}
		single := len(p.manifest.Files) == 1 && p.path(p.manifest.Files[0]) == pipelineOf(o.Dir) && len(p.settings.Variables) == 0
		if !single {
			o.Deploy = func(ctx context.Context, url string) (DevProject, error) {
				return a.deployToDev(ctx, o.Dir, environment, url)
			}
			return nil
		}
	}
	if _, err := projectDir(args, o.Pipeline); err != nil {
		return err
	}
	o.Pipeline = orDefault(o.Pipeline, pipelineOf(o.Dir))
	return a.ensureRuntimes(ctx, o.Pipeline)
}

func (a *app) deployToDev(ctx context.Context, dir, environment, url string) (out DevProject, _ error) {
	local := &app{env: a.env, server: url, namespace: DefaultNamespace, noColor: a.noColor, quiet: a.quiet}
	local.env.Stdout, local.env.Getenv = a.env.Stderr, func(string) string { return "" } // a token is meant for another server
	c, err := local.connect()
	if err != nil {
		return out, err
	}
	p, err := local.readManifest(dir, environment)
	if err != nil {
		return out, err
	}
	if err := local.readFiles(ctx, p, true); err != nil {
		return out, err
	}
	var o deployFlags
	d := local.newDeployment(c, p, &o)
	if err := d.makePlan(ctx); err != nil {
		return out, err
	}
	out.Topics = slices.Sorted(maps.Keys(p.settings.Topics))
	for _, object := range d.plan.GetObjects() {
		if o.accepted = append(o.accepted, object.GetName()); object.GetKind() == "pipeline" && object.GetOutcome() != weirv1.ObjectChange_OUTCOME_DROPPED {
			out.Pipelines = append(out.Pipelines, object.GetName())
		}
	}
	if err := d.run(context.WithoutCancel(ctx), &o); err != nil { // the next change set could not start before this one has ended
		return out, errors.New(orDefault(err.Error(), "the project was not applied"))
	}
	return out, nil
}
