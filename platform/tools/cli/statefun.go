package cli

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/statefunfile"
)

// playgroundPartitions are those of the topics that stand for StateFun's playground,
// where a topic is a queue: its records have no keys to keep an order by.
const playgroundPartitions = 1

func (a *app) statefunCommand() *cobra.Command {
	return group("statefun", "Run Flink StateFun applications",
		`Run an application written for Flink Stateful Functions (StateFun). Its remote
function services run unchanged, and its module.yaml is converted to a pipeline.`,
		a.statefunApply(), a.statefunConvert())
}

func (a *app) statefunApply() *cobra.Command {
	var (
		name   string
		allow  bool
		noWait bool
		o      outputFormat
	)
	cmd := &cobra.Command{
		Use: "apply FILE", Short: "Create or update a pipeline from a StateFun module.yaml",
		Long: `Create or update a pipeline from the module.yaml of a StateFun application. The
supported components are function endpoints, Kafka and Weir ingresses and egresses,
Kinesis ingresses, and the playground ingress and egress. Topics for the playground
components are created automatically. Any other component is rejected with an error
that names it. To print the pipeline file instead, use weir statefun convert.

An update that would drop state is rejected unless you pass --allow-dropped-state.
Changing the endpoint of a function type preserves its state.`,
		Example: "  weir statefun apply module.yaml\n  weir statefun apply module.yaml --pipeline greeter",
		Args:    names("FILE"),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			converted, err := a.convertModule(args[0], name)
			if err != nil {
				return err
			}
			for _, topic := range converted.Topics {
				if err := a.playgroundTopic(cmd.Context(), c, topic); err != nil {
					return err
				}
			}
			p := a.startProgress(waiting("applying " + args[0]))
			r, err := c.pipelines.ApplyPipeline(cmd.Context(), connect.NewRequest(&weirv1.ApplyPipelineRequest{
				Namespace: a.namespace, File: converted.Text, AllowDroppedState: allow,
			}))
			p.end()
			made := "pipeline file of " + args[0] // weir statefun convert prints it
			if err != nil {
				return a.refusedFile(made, []byte(converted.Text), fmt.Errorf("apply %s: %w", args[0], err))
			}
			a.printProblems(made, []byte(converted.Text), r.Msg.GetWarnings(), warning)
			if !noWait {
				defer a.awaitTakeover(cmd.Context(), c, r.Msg.GetPipeline())
			}
			if o == formatJSON {
				return printJSON(a.env.Stdout, r.Msg)
			}
			got := r.Msg.GetPipeline()
			if r.Msg.GetUnchanged() {
				a.confirm("pipeline %s is unchanged: revision %d, %s", got.GetName(), got.GetRevision(), got.GetState())
				return nil
			}
			if d := r.Msg.GetDiff(); d.GetExists() && !a.quiet {
				if err := a.printDiff(d); err != nil {
					return err
				}
			}
			a.confirm("applied pipeline %s: revision %d, %s", got.GetName(), got.GetRevision(), got.GetDesired())
			return nil
		}),
	}
	cmd.Flags().StringVar(&name, "pipeline", "", "pipeline name (default: the name of the file's directory)")
	noWaitFlag(cmd, &noWait)
	cmd.Flags().BoolVar(&allow, "allow-dropped-state", false, "apply the change even if it drops state")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func (a *app) statefunConvert() *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use: "convert FILE", Short: "Convert a StateFun module.yaml to a pipeline file",
		Long:    "Print the pipeline file that weir statefun apply would apply, so that you can edit it.",
		Example: "  weir statefun convert module.yaml --pipeline greeter > pipeline.yaml",
		Args:    names("FILE"),
		RunE: func(_ *cobra.Command, args []string) error {
			converted, err := a.convertModule(args[0], name)
			if err != nil {
				return err
			}
			_, err = fmt.Fprint(a.env.Stdout, converted.Text)
			return err
		},
	}
	cmd.Flags().StringVar(&name, "pipeline", "", "pipeline name (default: the name of the file's directory)")
	return cmd
}

// convertModule reads a module.yaml and prints what there is to say of it.
func (a *app) convertModule(path, name string) (*statefunfile.Converted, error) {
	text, err := a.readFile(path, statefunfile.MaxFileBytes)
	if err != nil {
		return nil, fmt.Errorf("read module: %w", err)
	}
	if name == "" {
		absolute, err := filepath.Abs(path)
		if err != nil || path == "-" {
			return nil, usageError(errors.New("a pipeline name is required"), "specify one with --pipeline NAME")
		}
		if name = filepath.Base(filepath.Dir(absolute)); !pipelinespec.ValidName(name) {
			return nil, usageError(fmt.Errorf("directory name %q is not a valid pipeline name", name), "specify one with --pipeline NAME")
		}
	}
	converted, problems := statefunfile.Convert(text, name)
	if len(problems) > 0 {
		return nil, &FileError{File: path, Problems: wireProblems(problems)}
	}
	a.printProblems(path, text, wireProblems(converted.Warnings), warning)
	return converted, nil
}

func wireProblems(problems []pipelinespec.Problem) []*weirv1.Problem {
	var out []*weirv1.Problem
	for _, p := range problems {
		out = append(out, &weirv1.Problem{Message: p.Message, Hint: p.Hint, Line: uint32(p.Pos.Line), Column: uint32(p.Pos.Column)})
	}
	return out
}

// playgroundTopic creates a topic unless it is there.
func (a *app) playgroundTopic(ctx context.Context, c *clients, topic string) error {
	_, err := c.topics.CreateTopic(ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Namespace: a.namespace, Name: topic, Partitions: playgroundPartitions}))
	if err != nil && connect.CodeOf(err) != connect.CodeAlreadyExists {
		return fmt.Errorf("cannot create topic %s: %w", topic, err)
	}
	if err == nil {
		a.confirm("created topic %s with one partition to preserve record order", topic)
	}
	return nil
}
