package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	projects "github.com/weirstream/weir/platform/plan/project"
)

// deployFlags are the flags of weir diff, weir apply and weir rollback.
type deployFlags struct {
	environment       string
	rebuild, accepted []string
	adopt, noBuild    bool
	noWait, preview   bool
	output            outputFormat
}

func (a *app) addPlanFlags(cmd *cobra.Command, o *deployFlags) {
	a.environmentFlag(cmd, &o.environment)
	cmd.Flags().StringSliceVar(&o.rebuild, "rebuild", nil, "recompute the results of this pipeline even if it is unchanged; can be repeated")
	cmd.Flags().BoolVar(&o.adopt, "adopt", false, "take over existing objects that have the names of the project's objects")
	outputFlag(cmd, &o.output, formatTable, formatJSON)
}

func addApplyFlags(cmd *cobra.Command, o *deployFlags) {
	cmd.Flags().StringSliceVar(&o.accepted, "accept-loss", nil, "accept the losses that the plan lists for the object with this name; can be repeated")
	cmd.Flags().BoolVar(&o.noWait, "no-wait", false, "return when the change set has started")
}

func (a *app) newDeployment(c *clients, p *projectDirectory, o *deployFlags) *deployment {
	return &deployment{app: a, clients: c, project: p, request: &weirv1.Deployment{Project: p.message(), Rebuild: o.rebuild, Adopt: o.adopt}}
}

// planProject plans the files of a project.
func (a *app) planProject(cmd *cobra.Command, c *clients, args []string, o *deployFlags) (*deployment, error) {
	p, err := a.selectTarget(cmd, args, o.environment)
	if err != nil {
		return nil, err
	}
	if err := a.readFiles(cmd.Context(), p, !o.noBuild); err != nil {
		return nil, err
	}
	d := a.newDeployment(c, p, o)
	return d, d.makePlan(cmd.Context())
}

func (a *app) diffCommand() *cobra.Command {
	var o deployFlags
	var exitCode bool
	cmd := &cobra.Command{
		Use: "diff [DIR]", Short: "Preview the deployment of a project",
		Long: `Show what weir apply would do to each object of the project in DIR, and to the objects
that depend on them. Nothing is changed or uploaded.

Each object is created (+), updated in place (~), rebuilt from history (*), dropped (-)
or refused (!). The plan also lists every loss of state or records.

With --preview, the server also computes the rebuilt results, and the command shows the
stored rows that would change: a sample as text, and all of them with -o json. Changed
modules are then pushed, but not deployed.

The exit code is 4 if an object is refused, and 1 if the preview of a pipeline fails.
With --exit-code, it is 8 if there are changes.`,
		Example: "  weir diff\n  weir diff ./billing --env production --exit-code\n  weir diff --preview\n  weir diff -o json",
		Args:    atMostOne,
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			d, err := a.planProject(cmd, c, args, &o)
			if err == nil {
				err = d.review(cmd.Context(), &o)
			}
			if err == nil && exitCode && d.has(isChanged) {
				return said(ExitDiffers)
			}
			return err
		}),
	}
	a.addPlanFlags(cmd, &o)
	cmd.Flags().BoolVar(&o.noBuild, "no-build", false, "do not rebuild modules")
	cmd.Flags().BoolVar(&o.preview, "preview", false, "also show the stored rows that would change")
	cmd.Flags().BoolVar(&exitCode, "exit-code", false, "exit with code 8 if there are changes")
	return cmd
}

func (a *app) applyCommand() *cobra.Command {
	var o deployFlags
	cmd := &cobra.Command{
		Use: "apply [DIR]", Short: "Deploy a project",
		Long: `Make a namespace match the project in DIR, in one change set. The command builds and
pushes the project's modules, prints the plan as weir diff does, and applies it.

Pipelines that must be rebuilt run next to the current ones until all have caught up.
Then all objects switch together. Until then, a failure or weir changeset cancel leaves
the current objects as they are. The change set continues if you interrupt the command.

Objects that the project has created and no longer defines are dropped. If the plan
loses state or records, confirm each loss at the prompt, or with --accept-loss.`,
		Example: "  weir apply\n  weir apply ./billing --env production\n  weir apply --accept-loss old_events",
		Args:    atMostOne,
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			d, err := a.planProject(cmd, c, args, &o)
			if err != nil {
				return err
			}
			return d.run(cmd.Context(), &o)
		}),
	}
	a.addPlanFlags(cmd, &o)
	addApplyFlags(cmd, &o)
	cmd.Flags().BoolVar(&o.noBuild, "no-build", false, "do not rebuild modules")
	return cmd
}

func (a *app) rollbackCommand() *cobra.Command {
	var o deployFlags
	var to uint64
	var dryRun bool
	cmd := &cobra.Command{
		Use: "rollback [DIR]", Short: "Restore an earlier deployment of a project",
		Long: `Apply the files, topics and module versions of an earlier change set of the project in
DIR. The default is the applied change set before the latest one. Only the project's
name and namespace are read from DIR.

A rollback is a new change set, and is planned like any other, so it can rebuild
results. A second rollback therefore undoes the first.`,
		Example: "  weir rollback --env production\n  weir rollback --to 12 --dry-run",
		Args:    atMostOne,
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			p, err := a.selectTarget(cmd, args, o.environment)
			if err != nil {
				return err
			}
			d := a.newDeployment(c, p, &o)
			if d.request.Restore = to; to == 0 {
				if d.request.Restore, err = d.previous(cmd.Context()); err != nil {
					return err
				}
			}
			a.confirm("planning with the definitions of change set %d", d.request.GetRestore())
			if err := d.makePlan(cmd.Context()); err != nil {
				return err
			}
			if dryRun || o.preview {
				return d.review(cmd.Context(), &o)
			}
			return d.run(cmd.Context(), &o)
		}),
	}
	a.addPlanFlags(cmd, &o)
	addApplyFlags(cmd, &o)
	cmd.Flags().Uint64Var(&to, "to", 0, "ID of the change set to restore")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only print the plan")
	cmd.Flags().BoolVar(&o.preview, "preview", false, "only print the plan, with the stored rows that would change")
	return cmd
}

// previous returns the ID of the applied change set before the latest one.
func (d *deployment) previous(ctx context.Context) (uint64, error) {
	name := d.project.manifest.Name
	r, err := d.clients.changeSets.ListChangeSets(ctx, connect.NewRequest(&weirv1.ListChangeSetsRequest{Namespace: d.namespace, Project: name}))
	if err != nil {
		return 0, fmt.Errorf("list change sets: %w", err)
	}
	applied := slices.DeleteFunc(r.Msg.GetChangeSets(), func(set *weirv1.ChangeSet) bool { return set.GetState() != changeSetApplied })
	if len(applied) < 2 {
		return 0, fail(ExitRefused, fmt.Errorf("project %s has no earlier change set in namespace %s", name, d.namespace), "weir changeset list shows the history")
	}
	if applied[0].GetBy() == projects.AutomaticRollback {
		return 0, fail(ExitRefused, fmt.Errorf("change set %d has already rolled back project %s automatically", applied[0].GetId(), name), "to restore another change set, add --to ID")
	}
	return applied[1].GetId(), nil
}

// run prints and applies the plan.
func (d *deployment) run(ctx context.Context, o *deployFlags) error {
	if o.output != formatJSON {
		d.printObjects(d.plan.GetObjects())
	}
	if err := d.reportProblems(); err != nil {
		return err
	}
	accepted, err := d.consent(ctx, o.accepted)
	if err != nil {
		return err
	}
	set, err := d.start(ctx, accepted)
	switch {
	case err != nil:
		return err
	case set == nil:
		d.confirm("project %s is unchanged", d.project.manifest.Name)
	case o.noWait:
		d.confirm("started change set %d; to wait for it, run: weir changeset wait %[1]d", set.GetId())
	default:
		set, err = d.awaitChangeSet(ctx, d.clients, set.GetId())
	}
	if o.output == formatJSON && (err == nil || set != nil) {
		return cmp.Or(printJSON(d.env.Stdout, &weirv1.ApplyChangeSetResponse{ChangeSet: set}), err)
	}
	return err
}

// review prints the plan without applying it.
func (d *deployment) review(ctx context.Context, o *deployFlags) error {
	switch {
	case o.preview:
		return d.preview(ctx, o.output)
	case o.output == formatJSON:
		return cmp.Or(printJSON(d.env.Stdout, d.plan), d.reportProblems())
	}
	d.printPlan()
	return d.reportProblems()
}

func (d *deployment) printPlan() {
	if d.printObjects(d.plan.GetObjects()); !d.has(isChanged) {
		fmt.Fprintf(d.env.Stdout, "project %s would not change\n", d.project.manifest.Name)
	}
}

// outcomeSigns starts the line of an object in a plan.
var outcomeSigns = map[string]string{"unchanged": "=", "created": "+", "updated": "~", "rebuilt": "*", "dropped": "-", "refused": "!"}

// printObjects prints the objects that a change set affects.
func (a *app) printObjects(objects []*weirv1.ObjectChange) {
	p, w := a.out(), a.env.Stdout
	for _, o := range objects {
		if !isChanged(o) {
			continue
		}
		outcome := enumWord(o.GetOutcome().Descriptor(), o.GetOutcome().Number())
		line := fmt.Sprintf("%s %s %s: %s", outcomeSigns[outcome], o.GetKind(), o.GetName(), outcome)
		if o.GetDependent() {
			line += " (a dependent outside the project)"
		}
		fmt.Fprintln(w, p.difference(line))
		for _, detail := range o.GetDetails() {
			fmt.Fprintln(w, inset(detail))
		}
		for _, loss := range o.GetLosses() {
			fmt.Fprintln(w, inset(p.red("loss: ")+loss))
		}
		if run := o.GetPreview(); run != nil {
			for _, line := range previewLines(p, run) {
				fmt.Fprintln(w, inset(line))
			}
		}
	}
}
