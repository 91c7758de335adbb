package cli

import (
	"errors"
	"fmt"
	"strings"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/plan/planner"
)

func (a *app) pipelineStatus() *cobra.Command {
	var (
		watch  bool
		file   bool
		tables bool
		o      outputFormat
	)
	cmd := &cobra.Command{
		Use: "status NAME", Short: "Show the status of a pipeline and its operators",
		Long: `Show the status of a pipeline: its state, any error and its latest checkpoint. For
each operator, the output shows record counts, lag, busy and backpressured time, state
size, timers, late records, dead letters and the watermark.

With --watch, the status is refreshed on every change, at most once per second, until
Ctrl-C. With -o json, each update is printed as one line.`,
		Example: `  weir pipeline status flights
  weir pipeline status flights --watch
  weir pipeline status flights -o json | jq .lag_records`,
		Args:              names("NAME"),
		ValidArgsFunction: a.completeName(pipelineNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			if watch {
				return a.watchStatus(cmd, c, args[0], o, tables)
			}
			r, err := c.pipelines.GetPipeline(cmd.Context(), connect.NewRequest(&weirv1.GetPipelineRequest{Namespace: a.namespace, Name: args[0]}))
			if err != nil {
				return fmt.Errorf("cannot get pipeline %q: %w", args[0], err)
			}
			if file {
				if r.Msg.GetFile() == "" { // else a redirection would take an empty one for it
					return errors.New("the pipeline file cannot be retrieved at the moment; run weir doctor to check the object store")
				}
				_, err := fmt.Fprint(a.env.Stdout, r.Msg.GetFile())
				return err
			}
			if o == formatJSON {
				return printJSON(a.env.Stdout, r.Msg.GetStatus())
			}
			_, err = fmt.Fprint(a.env.Stdout, a.statusText(r.Msg.GetStatus())+a.tablesText(r.Msg.GetStatus().GetTables(), tables))
			return err
		}),
	}
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "refresh the status on every change")
	cmd.Flags().BoolVar(&file, "file", false, "print the applied pipeline file instead of the status")
	cmd.Flags().BoolVar(&tables, "tables", false, "list all tables of CDC sources, including streaming tables")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func (a *app) watchStatus(cmd *cobra.Command, c *clients, name string, o outputFormat, allTables bool) error {
	s, err := c.pipelines.WatchPipeline(cmd.Context(), connect.NewRequest(&weirv1.WatchPipelineRequest{Namespace: a.namespace, Name: name}))
	if err != nil {
		return fmt.Errorf("cannot watch pipeline %q: %w", name, err)
	}
	defer s.Close()
	first := true
	for s.Receive() {
		status := s.Msg().GetStatus()
		if o == formatJSON {
			if err := printJSONLine(a.env.Stdout, status); err != nil {
				return err
			}
			continue
		}
		text := a.statusText(status) + a.tablesText(status.GetTables(), allTables)
		switch {
		case a.env.OutTerminal:
			text = "\x1b[H\x1b[2J" + text // a screen of its own, redrawn in place
		case !first:
			text = "\n" + text
		}
		if _, err := fmt.Fprint(a.env.Stdout, text); err != nil {
			return err
		}
		first = false
	}
	if err := s.Err(); err != nil {
		return asked(cmd.Context(), fmt.Errorf("cannot watch pipeline %q: %w", name, err))
	}
	return nil
}

func (a *app) statusText(s *weirv1.PipelineStatus) string {
	var b strings.Builder
	p, pl := a.out(), s.GetPipeline()
	// Writes to a Builder never fail, so the results of pairs and print are nil.
	_ = pairs(&b, p,
		"pipeline", p.bold(pl.GetName()),
		"state", stateLine(p, pl),
		"revision", fmt.Sprintf("%d, applied %s", pl.GetRevision(), moment(pl.GetUpdated())),
		"canary", canaryLine(pl.GetCanary()),
		"attempt", fmt.Sprintf("%d, %s", pl.GetAttempt(), many(pl.GetRestarts(), "restart")),
		"parallelism", parallelismLine(pl),
		"modules", modulesLine(pl.GetModules()),
		"records", recordsLine(s),
		"tables", phaseCounts(s.GetTables()),
		"checkpoint", checkpointLine(s.GetLastCheckpoint()),
		"memory", memoryLine(s),
		"functions", functionsLine(s.GetFunctions()),
		"last error", functionsProblem(s.GetFunctions()),
	)
	if s.GetCheckpointProblem() != "" {
		fmt.Fprintf(&b, "%s %s\n", p.yellow("checkpoint problem:"), s.GetCheckpointProblem())
	}
	if text := trouble(pl); text != "" {
		fmt.Fprintf(&b, "%s %s\n", p.red("error:"), text)
		if pl.GetErrorHint() != "" {
			fmt.Fprintf(&b, "%s %s\n", p.bold("hint: "), pl.GetErrorHint())
		}
	}
	if left := leftBytes(s); left > 0 {
		fmt.Fprintf(&b, "restoring: about %s of state remains to be loaded; keys are loaded on demand first\n", size(left))
	}
	for _, w := range s.GetWarnings() {
		fmt.Fprintf(&b, "%s %s\n", p.yellow("warning:"), w)
	}
	if len(s.GetOperators()) == 0 {
		return b.String()
	}
	b.WriteByte('\n')
	labels := labelsOf(s.GetOperators())
	t := newTable(labels.head("OPERATOR", "KIND", ">TASKS", ">IN", ">OUT", ">LAG", ">BUSY", ">BACKPR.", ">KEYS", ">STATE", ">TIMERS", ">LATE", ">DEAD", "WATERMARK")...)
	for _, op := range s.GetOperators() {
		t.row(labels.row(op, op.GetOperator(), op.GetKind(), fmt.Sprint(op.GetTasks()), count(op.GetRecordsIn()), count(op.GetRecordsOut()),
			count(op.GetLagRecords()), percent(op.GetBusyRatio()), percent(op.GetBackpressuredRatio()),
			count(op.GetStateKeys()), size(op.GetStateBytes()), count(op.GetTimers()), count(op.GetLateRecords()), count(op.GetDeadLetters()), moment(op.GetWatermark()))...)
	}
	_ = t.print(&b, p)
	if t := canaryTable(s.GetOperators()); t != nil {
		b.WriteByte('\n')
		_ = t.print(&b, p)
	}
	return b.String()
}

// recordsLine reports the records that sources have read, and those that sinks and materialized views have received.
func recordsLine(s *weirv1.PipelineStatus) string {
	var viewChanges uint64
	hasViews, hasSinks := false, s.GetRecordsOut() > 0
	for _, op := range s.GetOperators() {
		switch op.GetKind() {
		case view.Kind:
			hasViews, viewChanges = true, viewChanges+op.GetRecordsIn()
		case sink.Kind:
			hasSinks = hasSinks || !planner.IsDeadLetters(op.GetOperator())
		}
	}
	parts := []string{count(s.GetRecordsIn()) + " in"}
	if hasSinks || !hasViews {
		parts = append(parts, count(s.GetRecordsOut())+" out")
	}
	if hasViews {
		parts = append(parts, many(viewChanges, "view change"))
	}
	return strings.Join(append(parts, "lag "+count(s.GetLagRecords())), ", ")
}

// functionsProblem is why a call of a function failed last, or a message could not be sent.
func functionsProblem(f *weirv1.FunctionsStatus) string {
	if f.GetProblem() == "" {
		return ""
	}
	return fmt.Sprintf("%s at %s", f.GetProblem(), moment(f.GetProblemTime()))
}

// functionsLine says what functions wait for, as far as they do; nothing of a pipeline without any.
func functionsLine(f *weirv1.FunctionsStatus) string {
	if f == nil {
		return ""
	}
	var parts []string
	add := func(n uint64, text string) {
		if n > 0 {
			parts = append(parts, count(n)+" "+text)
		}
	}
	if f.GetLoopBytes() > 0 {
		parts = append(parts, size(f.GetLoopBytes())+" in transit")
	}
	add(f.GetMessagesWaiting(), "messages queued for remote functions")
	add(f.GetRequestsInFlight(), "requests in flight")
	add(f.GetDelayed(), "delayed")
	add(f.GetParked(), "addresses waiting for their function type")
	add(f.GetQuarantined(), "addresses in quarantine")
	if len(parts) == 0 {
		return "no pending messages"
	}
	return strings.Join(parts, ", ")
}

func leftBytes(s *weirv1.PipelineStatus) (left uint64) {
	for _, op := range s.GetOperators() {
		left += op.GetStateLeftBytes()
	}
	return left
}

func stateLine(p paint, pl *weirv1.Pipeline) string {
	s := p.state(pl.GetState())
	if pl.GetDesired() != "" && pl.GetDesired() != pl.GetState() && pl.GetState() != "finished" {
		s += " (desired: " + pl.GetDesired() + ")"
	}
	if since := pl.GetAsleepSince(); since != nil {
		s += ", asleep since " + moment(since) + "; wakes on " + dash(wakes(pl))
	}
	return s
}

// parallelismLine names what runs, what is wanted and what the file says, as far as they differ.
func parallelismLine(pl *weirv1.Pipeline) string {
	s := fmt.Sprint(pl.GetParallelism())
	if now := pl.GetRunningParallelism(); now != 0 && now != pl.GetParallelism() {
		s += fmt.Sprintf(", currently %d", now)
	}
	if l := pl.GetAutoscaling(); l != nil {
		if l.GetSince() == nil {
			return s + fmt.Sprintf(" (autoscaling from %d to %d)", l.GetMin(), l.GetMax())
		}
		return s + fmt.Sprintf(", since %s: %s", moment(l.GetSince()), l.GetCause())
	}
	if own := pl.GetFileParallelism(); own != 0 && own != pl.GetParallelism() {
		s += fmt.Sprintf(" (rescaled; the file specifies %d)", own)
	}
	return s
}

func modulesLine(modules []string) string {
	short := make([]string, len(modules))
	for i, m := range modules {
		name, digest, _ := strings.Cut(m, "@")
		short[i] = name + "@" + shortDigest(digest)
	}
	return strings.Join(short, ", ")
}

func checkpointLine(c *weirv1.Checkpoint) string {
	if c.GetId() == 0 {
		return "none yet"
	}
	published := "published"
	if !c.GetPublished() {
		published = "not yet published"
	}
	line := fmt.Sprintf("%d at %s, %s", c.GetId(), moment(c.GetCommitted()), published)
	switch added, total, took := cost(c); {
	case added != "-":
		line += fmt.Sprintf(", %s of state, %s written including metadata, took %s", total, added, took)
	case total != "-":
		line += ", " + total
	}
	return line
}
