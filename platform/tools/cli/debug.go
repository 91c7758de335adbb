package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"time"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"
	"google.golang.org/protobuf/encoding/protojson"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// Replayed is the result of replaying a recorded call.
type Replayed struct {
	Time    time.Time
	Causes  int
	Differs string // how the result differs from the recording, or empty
	Died    string
	Logs    []string
}

func (a *app) debugCommand() *cobra.Command {
	return group("debug", "Record and replay function calls, and take profiles",
		`A function call is deterministic: its rows, state, clock and random seed are all
passed in as inputs. You can therefore record calls in production and replay them on
your own machine, either in the sandbox with weir debug replay or natively under a
debugger with weirtest.Replay from the Go SDK.

A recording contains the records and the state of every key in each recorded call.`,
		a.debugRecord(), a.debugReplay(), a.debugProfile())
}

func (a *app) debugRecord() *cobra.Command {
	var key, file string
	var lasts time.Duration
	var most int
	size := uint64(64 << 20)
	cmd := &cobra.Command{
		Use: "record PIPELINE [OPERATOR]", Short: "Record the calls to a function",
		Long: `Record the calls to a function in a running pipeline. With --key, record only the
calls that include that key; KEY has the same syntax as in weir state get. You can
omit OPERATOR if the pipeline has only one function.

Recording stops on Ctrl-C, or when --duration, --count or --max-bytes is reached.
Recording does not slow the pipeline down: calls that arrive faster than they can be
downloaded are skipped and counted.

A pipeline does not go to sleep while it is being recorded. If it was already asleep,
the first call after it wakes up may be missing.`,
		Example: "  weir debug record clicks --key ann                # writes clicks.calls\n" +
			"  weir debug record clicks counter --key ann -f ann.calls --duration 10m\n  weir debug record clicks counter -n 1 -f one.calls",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				return nil
			}
			return names("PIPELINE", "OPERATOR")(cmd, args)
		},
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			if len(args) == 1 {
				one, err := c.onlyFunction(cmd.Context(), a.namespace, args[0])
				if err != nil {
					return err
				}
				args = append(args, one)
			}
			how := os.O_TRUNC
			if file == "" { // the user has not allowed overwriting another recording
				file, how = args[0]+".calls", os.O_EXCL
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), lasts)
			defer cancel()
			to, err := os.OpenFile(file, os.O_CREATE|os.O_WRONLY|how, 0o600) // people's records
			if errors.Is(err, fs.ErrExist) {
				return fail(ExitConflict, err, "choose another file with -f, or delete the existing file")
			}
			if err != nil {
				return err
			}
			calls, dropped, err := c.record(ctx, &weirv1.RecordCallsRequest{Namespace: a.namespace, Pipeline: args[0], Operator: args[1], Key: key, Bytes: size}, most, to, func() {
				a.confirm("recording calls to %s in pipeline %s; press Ctrl-C to stop", args[1], args[0])
			})
			if err = errors.Join(err, to.Close()); err != nil && ctx.Err() == nil {
				return err
			}
			a.confirm("recorded %s in %s%s", many(uint64(calls), "call"), file, map[bool]string{true: fmt.Sprintf("; skipped %d calls that arrived too quickly to be recorded", dropped)}[dropped > 0])
			return nil
		}),
	}
	f := cmd.Flags()
	f.StringVar(&key, "key", "", "record only calls that include this key")
	f.StringVarP(&file, "file", "f", "", "output file (default: PIPELINE.calls)")
	f.DurationVar(&lasts, "duration", time.Hour, "maximum duration of the recording")
	f.IntVarP(&most, "count", "n", 0, "maximum number of calls to record (0: no limit)")
	f.Var((*sizeFlag)(&size), "max-bytes", "maximum size of the recording")
	return cmd
}

// onlyFunction returns the name of the only operator of a pipeline that runs a function.
func (c *clients) onlyFunction(ctx context.Context, namespace, pipeline string) (string, error) {
	r, err := c.pipelines.GetPipeline(ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Namespace: namespace, Name: pipeline}))
	if err != nil {
		return "", fmt.Errorf("record calls: %w", err)
	}
	var found []string
	for _, o := range r.Msg.GetStatus().GetOperators() {
		if o.GetKind() == "udf" {
			found = append(found, o.GetOperator())
		}
	}
	switch len(found) {
	case 0:
		return "", usageError(fmt.Errorf("pipeline %s has no WebAssembly functions", pipeline), "to list its operators, run: weir pipeline status %s", pipeline)
	case 1:
		return found[0], nil
	}
	return "", usageError(fmt.Errorf("missing argument OPERATOR: pipeline %s has %d functions, so you must select one", pipeline, len(found)), "specify one of: %s", strings.Join(found, ", "))
}

// record writes one line per call. It calls begun once the recording has started.
func (c *clients) record(ctx context.Context, r *weirv1.RecordCallsRequest, most int, to io.Writer, begun func()) (calls, dropped int, err error) {
	stream, err := c.state.RecordCalls(ctx, connect.NewRequest(r))
	if err != nil {
		return 0, 0, fmt.Errorf("record calls: %w", err)
	}
	defer func() { _ = stream.Close() }()
	for first := true; stream.Receive(); first = false {
		if first {
			begun()
		}
		m := stream.Msg()
		dropped += int(m.GetDropped())
		for _, call := range m.GetCalls() {
			line, err := protojson.Marshal(&weirv1.RecordCallsResponse{Function: m.GetFunction(), Module: m.GetModule(), Config: m.GetConfig(), Calls: []*weirv1.RecordedCall{call}})
			if err != nil {
				return calls, dropped, err
			}
			if _, err := to.Write(append(line, '\n')); err != nil {
				return calls, dropped, err
			}
			if calls++; calls == most {
				return calls, dropped, nil
			}
		}
	}
	return calls, dropped, stream.Err()
}

func (a *app) debugReplay() *cobra.Command {
	var module string
	cmd := &cobra.Command{
		Use: "replay FILE --module MODULE.wasm", Short: "Replay recorded calls against a local module",
		Long: `Replay recorded calls in a local sandbox with their original clock, state and random
seed, and report the calls whose results differ from the recording. MODULE can be the
recorded module or a fixed version of it.

The exit code is 1 if any result differs.`,
		Example: "  weir debug replay ann.calls --module clicks.wasm",
		Args:    names("FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if a.env.Local.Replay == nil {
				return errNotBuiltIn(cmd)
			}
			if module == "" {
				return usageError(errors.New("--module is required"), "specify the module file, such as --module clicks.wasm")
			}
			calls, other := 0, 0
			err := a.env.Local.Replay(cmd.Context(), args[0], module, func(r Replayed) {
				calls++
				said := "as recorded"
				if r.Differs != "" {
					other++
					said = "differs: " + r.Differs
				}
				fmt.Fprintf(a.env.Stdout, "%d  %s  %d rows or timers  %s\n", calls, r.Time.UTC().Format(time.RFC3339Nano), r.Causes, said)
				for _, line := range r.Logs {
					fmt.Fprintf(a.env.Stdout, "   %s\n", line)
				}
				if r.Died != "" {
					fmt.Fprintf(a.env.Stdout, "   %s\n", r.Died)
				}
			})
			if err != nil {
				return err
			}
			if other > 0 {
				return fail(ExitFailure, fmt.Errorf("%d of %d calls differ from the recording", other, calls), "this is expected if you have changed the module")
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&module, "module", "", "module file to replay the calls against")
	return cmd
}
