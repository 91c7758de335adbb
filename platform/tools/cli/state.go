package cli

import (
	"bufio"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"
	"unicode/utf8"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

const (
	// defaultDumped is how many entries a dump shows without -n.
	defaultDumped = 1000
	// maxShownValue is how many characters of a value a table shows.
	maxShownValue = 120
)

func (a *app) stateCommand() *cobra.Command {
	return group("state", "Inspect the keyed state of a pipeline",
		`Read keyed state and timers from a checkpoint, a savepoint or the running tasks
(--live). The default is the latest checkpoint, which is at most one checkpoint
interval old while the pipeline is running. You can read a savepoint even after its
pipeline is deleted.

OPERATOR is an operator's ID, a prefix that only one operator with keyed state has, or
the name of a materialized view.

  ENTRY     map key, list index, timer name or start of a window pane
  VALUE     the value as JSON; for GROUP BY and windows, the partial aggregates
  EXPIRES   when the state's TTL expires; a checkpoint can contain expired values

Bytes, Protobuf values and the state of other built-in operators are shown in base64
(value_base64 in JSON). Values that do not match their schema are also shown in
base64, with the reason in the undecoded field. Table output truncates values to 120
characters; use -o json for complete values.`,
		a.stateGet(), a.stateDump())
}

// stateFlags say what is read.
type stateFlags struct {
	state, savepoint string
	checkpoint       uint64
	live             bool
	output           outputFormat
}

// add adds the flags; live is what --live does.
func (f *stateFlags) add(a *app, cmd *cobra.Command, live string) {
	flags := cmd.Flags()
	flags.StringVar(&f.state, "state", "", "show only this state; use '$timers' for the timers")
	flags.Uint64Var(&f.checkpoint, "checkpoint", 0, "checkpoint to read (default: the latest)")
	flags.StringVar(&f.savepoint, "savepoint", "", "savepoint to read")
	flags.BoolVar(&f.live, "live", false, live)
	outputFlag(cmd, &f.output, formatTable, formatJSON)
	if err := cmd.RegisterFlagCompletionFunc("savepoint", a.completeFlag(savepointIDs)); err != nil {
		panic(err) // the flag was added above
	}
}

func (f *stateFlags) check(cmd *cobra.Command, pipeline string) error {
	switch {
	case f.live && (f.checkpoint != 0 || f.savepoint != ""):
		return usageError(errors.New("--live cannot be combined with --checkpoint or --savepoint"), "specify only one of them")
	case cmd.Flags().Changed("checkpoint") && f.checkpoint == 0:
		return usageError(errors.New("invalid --checkpoint 0: checkpoint IDs start at 1"), "to list the retained checkpoints, run: weir checkpoint list %s", pipeline)
	case f.checkpoint != 0 && f.savepoint != "":
		return usageError(errors.New("--checkpoint and --savepoint are mutually exclusive"), "specify only one of them")
	}
	return nil
}

func (a *app) stateGet() *cobra.Command {
	var f stateFlags
	cmd := &cobra.Command{
		Use: "get PIPELINE OPERATOR KEY", Short: "Show the state of one key",
		Long: `Show an operator's state for one key, from the latest checkpoint by default. The exit
code is 3 if the key has no state. For the output columns, see weir state --help.

KEY is the value of the key column. For a composite key, separate the values with
commas or use a JSON array, such as '["a,b",7]'. A JSON array is required for null and
for a string that starts with [. Put -- before a key that starts with -.

With --live, the state is read from the running task between two batches. Live state
is uncommitted: if the job restarts, it resumes from the latest checkpoint and may
compute different values. --live is not supported for windows. If the task is still
restoring its state or does not respond within 5 seconds, the exit code is 1.`,
		Example:           "  weir state get clicks counter ann\n  weir state get clicks counter '[\"ann\",7]' --state total --savepoint s3\n  weir state get clicks counter ann -o json | jq '.entries[0].value'",
		Args:              names("PIPELINE", "OPERATOR", "KEY"),
		ValidArgsFunction: a.completeState,
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			if err := f.check(cmd, args[0]); err != nil {
				return err
			}
			p := a.startProgress(waiting("reading state of " + args[0]))
			defer p.end()
			s, err := c.state.GetState(cmd.Context(), connect.NewRequest(&weirv1.GetStateRequest{Namespace: a.namespace, Pipeline: args[0], Operator: args[1], Key: args[2],
				State: f.state, Checkpoint: f.checkpoint, Savepoint: f.savepoint, Live: f.live}))
			what := fmt.Sprintf("read state of pipeline %q", args[0])
			if err != nil {
				return fmt.Errorf("%s: %w", what, err)
			}
			defer s.Close()
			read := stateRead{}
			for s.Receive() {
				read.add(s.Msg().GetOrigin(), s.Msg().GetEntries(), s.Msg().GetMore())
			}
			p.end()
			if err := s.Err(); err != nil {
				return fmt.Errorf("%s: %w", what, err)
			}
			if f.output == formatJSON {
				err = read.printObject(a)
			} else {
				err = read.printTable(a, "")
			}
			if err == nil && read.more {
				a.confirm("the output is truncated to %s entries; use --state to narrow it", count(uint64(len(read.entries))))
			}
			return err
		}),
	}
	f.add(a, cmd, "read the current, uncommitted state instead of a checkpoint")
	return cmd
}

func (a *app) stateDump() *cobra.Command {
	var (
		f     stateFlags
		limit uint64
	)
	cmd := &cobra.Command{
		Use: "dump PIPELINE OPERATOR", Short: "Show the state of all keys of an operator",
		Long: `Show an operator's state for all keys, from the latest checkpoint by default. A dump
of a checkpoint or savepoint is a consistent snapshot, ordered by key hash. With -o
json, each entry is printed as one line. For the output columns, see weir state
--help.

With --live, the uncommitted state is read while the tasks keep running, so the dump
is unordered and is not a consistent snapshot. Each key (or each MiB of a larger key)
is read at a different time. A key that exists throughout the dump appears once. A key
that is added or removed during the dump may be missing, and a key that is removed and
added again may appear twice. For a consistent view of the current state, take a
savepoint and dump it.`,
		Example:           "  weir state dump clicks counter\n  weir state dump clicks counter --state total -n 0 -o json | jq -c '[.key,.value]'\n  weir state dump clicks counter --live",
		Args:              names("PIPELINE", "OPERATOR"),
		ValidArgsFunction: a.completeState,
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			if err := f.check(cmd, args[0]); err != nil {
				return err
			}
			return a.dumpState(cmd.Context(), c, &weirv1.DumpStateRequest{Namespace: a.namespace, Pipeline: args[0], Operator: args[1],
				State: f.state, Checkpoint: f.checkpoint, Savepoint: f.savepoint, Limit: limit, Live: f.live}, f.output)
		}),
	}
	f.add(a, cmd, "read the current, uncommitted state instead of a checkpoint")
	cmd.Flags().Uint64VarP(&limit, "limit", "n", defaultDumped, "maximum number of entries (0: the server's limit of 1,000,000)")
	return cmd
}

func (a *app) dumpState(ctx context.Context, c *clients, r *weirv1.DumpStateRequest, o outputFormat) error {
	what := fmt.Sprintf("dump state of pipeline %q", r.GetPipeline())
	s, err := c.state.DumpState(ctx, connect.NewRequest(r))
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	defer s.Close()
	read, shown := stateRead{}, uint64(0)
	w := bufio.NewWriterSize(a.env.Stdout, readBuffer)
	var line []byte
	for s.Receive() {
		read.add(s.Msg().GetOrigin(), s.Msg().GetEntries(), s.Msg().GetMore())
		shown += uint64(len(s.Msg().GetEntries()))
		if o != formatJSON {
			continue
		}
		for _, e := range read.entries {
			line = append(appendStateEntry(line[:0], read.origin, e), '\n')
			if _, err := w.Write(line); err != nil {
				return fmt.Errorf("write state: %w", err)
			}
		}
		read.entries = nil
	}
	if err := w.Flush(); err != nil {
		return fmt.Errorf("write state: %w", err)
	}
	if err := s.Err(); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	if o != formatJSON {
		if err := read.printTable(a, "KEY"); err != nil {
			return err
		}
	}
	if read.more {
		a.confirm("the output is truncated to %s entries; raise -n, or read one key with: weir state get PIPELINE OPERATOR KEY", count(shown))
	}
	return nil
}

// stateRead is what came of one call.
type stateRead struct {
	origin  *weirv1.StateOrigin
	entries []*weirv1.StateEntry
	more    bool
	address *weirv1.GetFunctionStateResponse // whose they are; nil: not those of a function's address
}

func (r *stateRead) add(origin *weirv1.StateOrigin, entries []*weirv1.StateEntry, more bool) {
	if origin != nil {
		r.origin = origin
	}
	r.entries = append(r.entries, entries...)
	r.more = r.more || more
}

func originText(o *weirv1.StateOrigin) string {
	if o.GetLive() {
		return fmt.Sprintf("running tasks of revision %d at %s (uncommitted; a restart resumes from checkpoint %d)", o.GetRevision(), moment(o.GetTaken()), o.GetCheckpoint())
	}
	text := fmt.Sprintf("checkpoint %d", o.GetCheckpoint())
	if o.GetSavepoint() != "" {
		text = fmt.Sprintf("savepoint %s (checkpoint %d)", o.GetSavepoint(), o.GetCheckpoint())
	}
	return fmt.Sprintf("%s of revision %d, taken %s", text, o.GetRevision(), moment(o.GetTaken()))
}

// printTable prints entries; keyHead is the head of the column of keys, empty for none.
func (r *stateRead) printTable(a *app, keyHead string) error {
	w, p := a.env.Stdout, a.out()
	if err := pairs(w, p, "read from", originText(r.origin), "operator", r.origin.GetOperator(), "key", r.origin.GetKey()); err != nil {
		return err
	}
	fmt.Fprintln(w)
	if len(r.entries) == 0 {
		a.confirm("no state")
		return r.printMail(a)
	}
	heads := []string{"STATE", "ENTRY", "VALUE", "EXPIRES"}
	if keyHead != "" {
		heads = append([]string{keyHead}, heads...)
	}
	t := newTable(heads...)
	for _, e := range r.entries {
		cells := []string{e.GetState(), dash(e.GetEntry()), cut(stateValue(e)), moment(e.GetExpires())}
		if keyHead != "" {
			cells = append([]string{cut(e.GetKey())}, cells...)
		}
		t.row(cells...)
	}
	if err := t.print(w, p); err != nil {
		return err
	}
	return r.printMail(a)
}

// printMail prints what waits for an address.
func (r *stateRead) printMail(a *app) error {
	if r.address.GetWaiting() == 0 {
		return nil
	}
	text := "1 queued message:"
	if n := r.address.GetWaiting(); n > 1 {
		text = count(n) + " queued messages, starting with:"
	}
	fmt.Fprintf(a.env.Stdout, "\n%s\n", text)
	for _, m := range r.address.GetMailbox() {
		if err := a.printEvent(m, formatTable); err != nil {
			return err
		}
	}
	return nil
}

// stateValue is an entry's value for people.
func stateValue(e *weirv1.StateEntry) string {
	text := e.GetValue()
	switch {
	case e.GetClock() != "":
		if due := e.GetDue(); due != nil {
			text = precise(due)
		}
		text = "due " + text + " (" + e.GetClock() + ")"
	case text == "":
		text = "base64 " + base64.StdEncoding.EncodeToString(e.GetBytes())
	}
	if e.GetUndecoded() != "" {
		text += " (" + e.GetUndecoded() + ")"
	}
	return text
}

func precise(t *timestamppb.Timestamp) string { return t.AsTime().UTC().Format(time.RFC3339Nano) }

// cut shortens what would not fit a table; -o json has it whole.
func cut(s string) string {
	if utf8.RuneCountInString(s) <= maxShownValue {
		return s
	}
	return string([]rune(s)[:maxShownValue]) + "…"
}

// printObject prints all as one JSON object.
func (r *stateRead) printObject(a *app) error {
	b := append([]byte(`{"origin":`), appendMessage(nil, r.origin.ProtoReflect())...)
	b = append(b, `,"entries":[`...)
	for i, e := range r.entries {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendStateEntry(b, r.origin, e)
	}
	b = append(b, ']')
	if r.address != nil {
		b = strconv.AppendUint(append(b, `,"waiting":`...), r.address.GetWaiting(), 10)
		b = append(b, `,"mailbox":[`...)
		for i, m := range r.address.GetMailbox() {
			if i > 0 {
				b = append(b, ',')
			}
			b = appendMessage(b, m.ProtoReflect())
		}
		b = append(b, ']')
	}
	return indent(a.env.Stdout, append(b, '}'))
}

// appendStateEntry writes an entry with its key and value as the JSON that they are.
func appendStateEntry(b []byte, o *weirv1.StateOrigin, e *weirv1.StateEntry) []byte {
	b = append(b, `{"checkpoint":`...)
	if o.GetLive() {
		b = append(b, "null"...)
	} else {
		b = strconv.AppendUint(b, o.GetCheckpoint(), 10)
	}
	b = append(b, `,"savepoint":`...)
	b = orNull(b, o.GetSavepoint(), appendText)
	b = orNull(append(b, `,"key":`...), e.GetKey(), appendRaw)
	b = appendText(append(b, `,"state":`...), e.GetState())
	b = appendText(append(b, `,"kind":`...), e.GetKind())
	b = orNull(append(b, `,"entry":`...), e.GetEntry(), appendRaw)
	b = orNull(append(b, `,"value":`...), e.GetValue(), appendRaw)
	if e.GetValue() == "" && e.GetClock() == "" { // bytes then, if only none
		b = appendText(append(b, `,"value_base64":`...), base64.StdEncoding.EncodeToString(e.GetBytes()))
	}
	if e.GetUndecoded() != "" {
		b = appendText(append(b, `,"undecoded":`...), e.GetUndecoded())
	}
	if e.GetExpires() != nil {
		b = appendText(append(b, `,"expires":`...), precise(e.GetExpires()))
	}
	if e.GetClock() != "" {
		b = appendText(append(b, `,"clock":`...), e.GetClock())
		b = append(b, `,"due":`...)
		if e.GetDue() == nil {
			b = append(b, "null"...)
		} else {
			b = appendText(b, precise(e.GetDue()))
		}
	}
	return append(b, '}')
}

func orNull(b []byte, s string, add func([]byte, string) []byte) []byte {
	if s == "" {
		return append(b, "null"...)
	}
	return add(b, s)
}

// appendRaw writes text that is JSON as it stands, other text as a string.
func appendRaw(b []byte, s string) []byte {
	if json.Valid([]byte(s)) {
		return append(b, s...)
	}
	return appendText(b, s)
}

// completeState completes the pipeline, and then the operators that the server knows of it.
func (a *app) completeState(cmd *cobra.Command, args []string, start string) ([]string, cobra.ShellCompDirective) {
	if len(args) != 1 {
		return a.completeName(pipelineNames)(cmd, args, start)
	}
	return a.completeName(func(ctx context.Context, c *clients, namespace string) ([]string, error) {
		r, err := c.pipelines.GetPipeline(ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Namespace: namespace, Name: args[0]}))
		if err != nil {
			return nil, err
		}
		var found []string
		for _, o := range r.Msg.GetStatus().GetOperators() {
			found = append(found, o.GetOperator())
		}
		return found, nil
	})(cmd, nil, start)
}
