package cli

import (
	"fmt"
	"slices"
	"strings"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// maxPipelineBytes bounds a pipeline file.
const maxPipelineBytes = 1 << 20

func (a *app) pipelineCommand() *cobra.Command {
	return group("pipeline", "Deploy and manage pipelines",
		`A pipeline is a continuously running job that reads sources, processes the records and
writes to sinks. It is defined by a YAML file or a SQL script. Applying the file
creates the pipeline, or updates it while preserving its state.`,
		a.pipelineValidate(), a.pipelinePlan(), a.pipelineDiff(), a.pipelineShadow(), a.pipelineVerify(), a.pipelineResync(), a.pipelineAcknowledge(), a.pipelineApply(), a.pipelineList(), a.pipelineStatus(),
		a.pipelineStop(), a.pipelineResume(), a.pipelineRescale(), a.pipelineRevisions(), a.pipelineRollback(), a.pipelineRestore(), a.pipelineDelete(), a.pipelineLogs())
}

func (a *app) pipelineValidate() *cobra.Command {
	var o outputFormat
	cmd := &cobra.Command{
		Use: "validate FILE", Short: "Validate a pipeline file or SQL script",
		Long: `Validate a pipeline file or SQL script against the modules and topics on the server,
without changing anything. Each error is reported with its line, its column and a
hint. The exit code is 4 if the file is invalid.`,
		Example: "  weir pipeline validate pipeline.yaml\n  generate | weir pipeline validate -",
		Args:    names("FILE"),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			text, err := a.readPipeline(cmd.Context(), args[0])
			if err != nil {
				return fmt.Errorf("read pipeline: %w", err)
			}
			local, err := a.localModules(cmd.Context(), c, args[0], text)
			if err != nil {
				return err
			}
			r, err := c.pipelines.ValidatePipeline(cmd.Context(), connect.NewRequest(&weirv1.ValidatePipelineRequest{Namespace: a.namespace, File: string(text), LocalModules: local}))
			if err != nil {
				return a.refusedPipeline(cmd.Context(), c, args[0], text, fmt.Errorf("validate %s: %w", args[0], err))
			}
			bad := len(r.Msg.GetProblems()) > 0
			if o == formatJSON {
				if err := printJSON(a.env.Stdout, r.Msg); err != nil {
					return err
				}
			} else {
				a.printProblems(args[0], text, r.Msg.GetWarnings(), warning)
				a.printProblems(args[0], text, r.Msg.GetProblems(), refusal)
				if !bad {
					a.confirm("%s is valid: pipeline %s", args[0], r.Msg.GetName())
				}
			}
			if bad {
				return said(ExitRefused)
			}
			return nil
		}),
	}
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func (a *app) pipelineDiff() *cobra.Command {
	var (
		o      outputFormat
		from   savepointFlags
		code   bool
		replan bool
		canary share
	)
	cmd := &cobra.Command{
		Use: "diff FILE", Short: "Preview the changes that applying a file would make",
		Long: `Preview the changes that applying a file would make, without changing the pipeline.
Changes to the job graph are marked with + (added), - (removed) or ~ (changed). Each
state is reported as kept, new, dropped or incompatible.

If the file references a module or script by path, the preview uses the version on
disk, exactly as weir pipeline apply would. Nothing is uploaded.

With --from-savepoint, the file is compared with a savepoint instead of the current
revision. With --exit-code, the command exits with code 8 if there are changes.`,
		Example: "  weir pipeline diff pipeline.yaml\n  weir pipeline diff pipeline.yaml --exit-code >changes.txt || echo differs\n  weir pipeline diff pipeline.yaml --from-savepoint s3",
		Args:    names("FILE"),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			text, err := a.readPipeline(cmd.Context(), args[0])
			if err != nil {
				return fmt.Errorf("read pipeline: %w", err)
			}
			local, err := a.localModules(cmd.Context(), c, args[0], text)
			if err != nil {
				return err
			}
			r, err := c.pipelines.DiffPipeline(cmd.Context(), connect.NewRequest(&weirv1.DiffPipelineRequest{Namespace: a.namespace, File: string(text), FromSavepoint: from.id, Canary: uint32(canary), LocalModules: local, Replan: replan}))
			if err != nil {
				return a.refusedPipeline(cmd.Context(), c, args[0], text, fmt.Errorf("diff %s: %w", args[0], err))
			}
			if o == formatJSON {
				err = printJSON(a.env.Stdout, r.Msg)
			} else {
				err = a.printDiff(r.Msg)
			}
			if err == nil && code && differs(r.Msg) {
				return said(ExitDiffers)
			}
			return err
		}),
	}
	cmd.Flags().BoolVar(&code, "exit-code", false, "exit with code 8 if there are changes")
	cmd.Flags().BoolVar(&replan, "replan", false, "preview the plan that this version compiles for an unchanged file")
	cmd.Flags().Var(&canary, "canary", "preview a canary deployment to this percentage of keys, such as 5%")
	a.savepointFlag(cmd, &from)
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func (a *app) printDiff(d *weirv1.DiffPipelineResponse) error {
	p, w := a.out(), a.env.Stdout
	if !d.GetExists() {
		fmt.Fprintf(w, "pipeline %s is new\n", p.bold(d.GetName()))
	} else if !differs(d) {
		fmt.Fprintf(w, "the operators and state of pipeline %s would not change\n", p.bold(d.GetName()))
	}
	for _, line := range d.GetGraph() {
		fmt.Fprintln(w, p.difference(line))
	}
	if how := d.GetTakeover(); how != "" {
		fmt.Fprintln(w, how)
	}
	if len(d.GetState()) == 0 {
		return nil
	}
	t := newTable("STATE", "OPERATOR", "NAME", "BEFORE", "AFTER")
	for _, s := range d.GetState() {
		t.row(p.change(s.GetKind()), s.GetOperator(), s.GetState(), dash(s.GetWas()), dash(s.GetNow()))
	}
	if err := t.print(w, p); err != nil {
		return err
	}
	if names := d.GetBackfills(); len(names) > 0 {
		fmt.Fprintf(w, "%s would be backfilled, and all state would be recomputed from the sources, if they still contain their records\n", p.bold(strings.Join(names, ", ")))
		return nil
	}
	for _, name := range d.GetStartsEmpty() {
		fmt.Fprintf(w, "without a backfill, %s would omit the input that the pipeline has already read\n", p.bold(name))
	}
	return nil
}

// difference paints a line of one.
func (p paint) difference(line string) string {
	switch {
	case strings.HasPrefix(line, "+"):
		return p.green(line)
	case strings.HasPrefix(line, "-"):
		return p.red(line)
	case strings.HasPrefix(line, "~"):
		return p.yellow(line)
	}
	return line
}

// differs tells whether applying would change anything.
func differs(d *weirv1.DiffPipelineResponse) bool {
	return !d.GetExists() || len(d.GetGraph()) > 0 || stateMoves(d.GetState())
}

func stateMoves(changes []*weirv1.StateChange) bool {
	for _, s := range changes {
		if s.GetKind() != weirv1.StateChange_KIND_KEPT {
			return true
		}
	}
	return false
}

func (p paint) change(k weirv1.StateChange_Kind) string {
	word := enumWord(k.Descriptor(), k.Number())
	switch k {
	case weirv1.StateChange_KIND_KEPT, weirv1.StateChange_KIND_NEW:
		return p.green(word)
	case weirv1.StateChange_KIND_DROPPED:
		return p.yellow(word)
	case weirv1.StateChange_KIND_INCOMPATIBLE:
		return p.red(word)
	}
	return word
}

func dash(s string) string { return orDefault(s, "-") }

func (a *app) pipelineApply() *cobra.Command {
	var (
		o                       outputFormat
		allow, cascade, stopped bool
		from                    savepointFlags
		duplicates              bool
		build                   bool
		backfill                bool
		replan                  bool
		noWait                  bool
		canary                  share
	)
	cmd := &cobra.Command{
		Use: "apply FILE", Short: "Create or update a pipeline from a file",
		Long: `Create a pipeline from a YAML file or SQL script, or update the pipeline with the same
name. An update takes a final checkpoint, and the new revision starts from its state.
Applying an unchanged file has no effect.

When it updates a running pipeline, the command waits up to 30 seconds for the new
revision to take over, so that records published afterward are processed by the new
revision. With --no-wait, it returns as soon as the revision is stored.

An update that would drop state or leave stale results is rejected unless you pass
--backfill or --allow-dropped-state, or confirm it at the prompt. Use weir pipeline diff
to preview an update.

With --backfill, a second pipeline, NAME-next, recomputes the results from the
sources. Readers see the old results until the second pipeline has caught up. The
pipelines are then swapped atomically, and keyed and changelog sinks receive the
difference. If you add a view or a keyed sink, it is backfilled even without the flag,
provided that the sources still contain all their records and that recomputing the
existing results cannot change them. The command waits up to 30 seconds for this
backfill.

With --replan, an unchanged file is compiled again. State is kept if its
meaning is unchanged. Otherwise, the rules for a changed query apply.

With --canary 5%, new function code handles only that percentage of the keys, until
you apply the file without --canary or roll back. weir pipeline status compares the
two versions.

With --from-savepoint, the pipeline starts from the state of a savepoint, which can
come from another pipeline or cluster and can have a different parallelism. If the
savepoint's positions are not valid for the topics of this cluster, add --positions
start or --positions end.

If the file references a module by path (module: alert.wasm) and that file exists, the
module is pushed first. If its source has changed since it was built, the command
prints a warning; --build rebuilds it.`,
		Example: `  weir pipeline apply pipeline.yaml
  weir pipeline apply pipeline.yaml --build
  weir pipeline apply pipeline.yaml --stopped
  weir pipeline apply pipeline.yaml --allow-dropped-state
  weir pipeline apply revenue.sql --backfill
  weir pipeline apply pipeline.yaml --canary 5%
  weir pipeline apply pipeline.yaml --from-savepoint s3 --positions start`,
		Args: names("FILE"),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			text, err := a.readPipeline(cmd.Context(), args[0])
			if err != nil {
				return fmt.Errorf("read pipeline: %w", err)
			}
			if build {
				if err := a.buildChanged(cmd.Context(), args[0]); err != nil {
					return err
				}
			}
			versions, unbuilt, err := a.pushNamed(cmd.Context(), c, args[0], text)
			if err != nil {
				return err
			}
			asked := false
			if !allow && !backfill && !replan && canary == 0 && from.id == "" {
				if asked, err = a.mayDrop(cmd.Context(), c, text); err != nil {
					return err
				}
				allow = asked
			}
			p := a.startProgress(waiting("applying " + args[0]))
			r, err := c.pipelines.ApplyPipeline(cmd.Context(), connect.NewRequest(&weirv1.ApplyPipelineRequest{
				Namespace: a.namespace, File: string(text), AllowDroppedState: allow, Cascade: cascade, Stopped: stopped, ModuleVersions: versions,
				FromSavepoint: from.id, Positions: from.positions, AllowDuplicates: duplicates, Backfill: backfill, Replan: replan, Canary: uint32(canary),
			}))
			p.end()
			if err != nil {
				err = a.refusedPipeline(cmd.Context(), c, args[0], text, fmt.Errorf("apply %s: %w", args[0], err))
				if len(unbuilt) > 0 && connect.CodeOf(err) != connect.CodeUnavailable {
					a.caution(strings.Join(unbuilt, ", ")+" has not been built", "build it first: weir pipeline apply "+args[0]+" --build")
				}
				return err
			}
			a.printProblems(args[0], text, r.Msg.GetWarnings(), warning)
			if !noWait && len(r.Msg.GetDiff().GetBackfills()) > 0 {
				defer a.awaitBackfill(cmd.Context(), c, r.Msg.GetPipeline())
			} else if !noWait {
				defer a.awaitTakeover(cmd.Context(), c, r.Msg.GetPipeline())
			}
			if o == formatJSON {
				return printJSON(a.env.Stdout, r.Msg)
			}
			got := r.Msg.GetPipeline()
			if name := got.GetReplaces(); name != "" {
				a.confirm("pipeline %s is backfilling %s and will replace %s when it has caught up; until then, weir pipeline status %s shows its progress",
					got.GetName(), strings.Join(r.Msg.GetDiff().GetStartsEmpty(), ", "), name, got.GetName())
				return nil
			}
			if r.Msg.GetUnchanged() {
				a.confirm("pipeline %s is unchanged: revision %d, %s", got.GetName(), got.GetRevision(), got.GetState())
				if got.GetState() == "failed" {
					a.confirm("to restart it, run: weir pipeline resume %s", got.GetName())
				}
				return nil
			}
			if d := r.Msg.GetDiff(); (d.GetExists() || from.id != "") && !a.quiet && !asked {
				if err := a.printDiff(d); err != nil {
					return err
				}
			}
			a.confirmDependencies(r.Msg.GetGraph())
			a.confirmStateBounds(r.Msg.GetGraph())
			if c := got.GetCanary(); c != nil {
				a.confirm("applied pipeline %s: revision %d for %s of the keys, %s; the other keys stay on revision %d", got.GetName(), got.GetRevision(), shareOf(c.GetShare()), got.GetDesired(), c.GetOthers())
				return nil
			}
			a.confirm("applied pipeline %s: revision %d, %s", got.GetName(), got.GetRevision(), got.GetDesired())
			return nil
		}),
	}
	f := cmd.Flags()
	f.BoolVar(&cascade, "cascade", false, "apply the change even if a reader of its views cannot follow")
	f.BoolVar(&allow, "allow-dropped-state", false, "apply the change even if it drops state")
	f.BoolVar(&backfill, "backfill", false, "rebuild views and sinks from their sources while the old ones remain readable")
	f.BoolVar(&replan, "replan", false, "compile the file again even if it is unchanged")
	f.Var(&canary, "canary", "deploy new function code to this percentage of keys, such as 5%")
	f.BoolVar(&build, "build", false, "build modules that are missing or whose source has changed")
	noWaitFlag(cmd, &noWait)
	f.BoolVar(&stopped, "stopped", false, "store the pipeline without starting it")
	a.savepointFlag(cmd, &from)
	f.StringVar(&from.positions, "positions", "", "with --from-savepoint, where sources start reading: keep (the default), start or end")
	f.BoolVar(&duplicates, "allow-duplicates", false, "allow output to be written again, after a savepoint or next to an equal pipeline")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

// savepointFlags say what a pipeline starts from.
type savepointFlags struct{ id, positions string }

func (a *app) savepointFlag(cmd *cobra.Command, s *savepointFlags) {
	cmd.Flags().StringVar(&s.id, "from-savepoint", "", "ID of the savepoint to start from")
	_ = cmd.RegisterFlagCompletionFunc("from-savepoint", a.completeFlag(savepointIDs)) // the flag is there
}

func (a *app) pipelineList() *cobra.Command {
	var o outputFormat
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List pipelines",
		Long: "List the pipelines in the namespace, with their state and, for failed pipelines, the\n" +
			"error.\n\n" +
			"A pipeline that has scaled to zero is shown as asleep, with the events that will wake\n" +
			"it. With -o json, its state is \"running\" and asleep_since is set.",
		Example: "  weir pipeline list\n  weir pipeline list -o json | jq -r '.[] | select(.state != \"running\").name'",
		Args:    names(),
		RunE: a.call(func(cmd *cobra.Command, c *clients, _ []string) error {
			r, err := c.pipelines.ListPipelines(cmd.Context(), connect.NewRequest(&weirv1.ListPipelinesRequest{Namespace: a.namespace}))
			if err != nil {
				return fmt.Errorf("list pipelines: %w", err)
			}
			if o == formatJSON {
				return printJSONList(a.env.Stdout, r.Msg.GetPipelines())
			}
			if len(r.Msg.GetPipelines()) == 0 {
				a.confirm("no pipelines in namespace %s; create one with: weir pipeline apply FILE", a.namespace)
				return nil
			}
			return a.printPipelines(r.Msg.GetPipelines())
		}),
	}
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

// printPipelines prints the list; of those that sleep, since when, and what would wake them.
func (a *app) printPipelines(list []*weirv1.Pipeline) error {
	p := a.out()
	heads := []string{"NAME", "STATE", ">REVISION", ">PARALLELISM", ">RESTARTS", "UPDATED"}
	running, asleep := 0, 0
	for _, l := range list {
		if l.GetAsleepSince() != nil {
			asleep++
		} else if l.GetState() == "running" {
			running++
		}
	}
	if asleep > 0 {
		heads = append(heads, "ASLEEP SINCE", "WAKES ON")
	}
	heads = append(heads, "ERROR") // the longest one, which would push all others off the screen
	incomplete := anyIncomplete(list)
	if incomplete {
		heads = append(heads, "INCOMPLETE")
	}
	t := newTable(heads...)
	for _, l := range list {
		cells := []string{l.GetName(), p.state(displayState(l)), fmt.Sprint(l.GetRevision()), fmt.Sprint(l.GetParallelism()),
			count(l.GetRestarts()), moment(l.GetUpdated())}
		if asleep > 0 {
			cells = append(cells, moment(l.GetAsleepSince()), dash(wakes(l)))
		}
		cells = append(cells, dash(firstLine(trouble(l))))
		if incomplete {
			cells = append(cells, dash(incompleteNames(l)))
		}
		t.row(cells...)
	}
	if err := t.print(a.env.Stdout, p); err != nil || asleep == 0 {
		return err
	}
	a.confirm("running %d, asleep %d", running, asleep)
	return nil
}

// displayState returns the state to show in a table. The API reports a sleeping pipeline as running.
func displayState(p *weirv1.Pipeline) string {
	if p.GetAsleepSince() != nil {
		return "asleep"
	}
	return p.GetState()
}

// wakes says what wakes a pipeline that sleeps.
func wakes(p *weirv1.Pipeline) string {
	on := p.GetWakesOn()
	if at := p.GetWakesAt(); at != nil {
		on = append(slices.Clone(on), "a timer at "+moment(at))
	}
	return strings.Join(on, ", ")
}

// trouble is the error of a job that it keeps from running; one that it has got
// over is history, which weir pipeline logs keeps.
func trouble(p *weirv1.Pipeline) string {
	switch p.GetState() {
	case "restarting", "failed", "starting":
		return p.GetError()
	}
	return ""
}

func firstLine(s string) string {
	line, _, _ := strings.Cut(s, "\n")
	return line
}
