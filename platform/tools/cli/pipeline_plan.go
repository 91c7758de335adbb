package cli

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// formatDot is the Graphviz DOT format.
const formatDot outputFormat = "dot"

func (a *app) pipelinePlan() *cobra.Command {
	var o outputFormat
	cmd := &cobra.Command{
		Use: "plan NAME|FILE", Short: "Show the execution plan of a pipeline or file",
		Long: `Show the execution plan of a pipeline, or of a file that has not been applied. Each
operator is listed after its inputs, with its partitioning key, parallelism, keyed
state, state retention and output columns. Output that can contain retractions is
marked as a changelog. Use -o dot to render the plan with Graphviz.`,
		Example: `  weir pipeline plan revenue
  weir pipeline plan revenue.sql
  weir pipeline plan revenue -o dot | dot -Tsvg > revenue.svg`,
		Args:              names("NAME|FILE"),
		ValidArgsFunction: a.completeName(pipelineNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			graph, err := a.planOf(cmd, c, args[0])
			if err != nil {
				return err
			}
			switch o {
			case formatJSON:
				return printJSON(a.env.Stdout, &weirv1.GetPipelineResponse{Graph: graph})
			case formatDot:
				_, err := fmt.Fprint(a.env.Stdout, dotOf(graph))
				return err
			}
			labels := labelsOf(graph)
			t := newTable(labels.head("OPERATOR", "KIND", "TASKS", "INPUT", "STATE", "BOUNDED BY", "OUTPUT")...)
			for _, op := range graph {
				gives := op.GetColumns()
				if op.GetChanges() {
					gives = "changelog of " + gives
				}
				t.row(labels.row(op, op.GetOperator(), op.GetKind(), fmt.Sprint(op.GetParallelism()), dash(readsOf(op)), dash(strings.Join(op.GetState(), ", ")), dash(op.GetStateBound()), dash(gives))...)
			}
			return t.print(a.env.Stdout, a.out())
		}),
	}
	outputFlag(cmd, &o, formatTable, formatJSON, formatDot)
	return cmd
}

// planOf plans a file, or the applied file of a pipeline at its current parallelism.
func (a *app) planOf(cmd *cobra.Command, c *clients, name string) ([]*weirv1.GraphOperator, error) {
	if _, err := os.Stat(name); err == nil || name == "-" {
		text, err := a.readPipeline(cmd.Context(), name)
		if err != nil {
			return nil, fmt.Errorf("read pipeline: %w", err)
		}
		local, err := a.localModules(cmd.Context(), c, name, text)
		if err != nil {
			return nil, err
		}
		return a.validated(cmd, c, name, string(text), local)
	}
	r, err := c.pipelines.GetPipeline(cmd.Context(), connect.NewRequest(&weirv1.GetPipelineRequest{Namespace: a.namespace, Name: name}))
	if err != nil {
		return nil, fmt.Errorf("cannot get pipeline %q: %w", name, err)
	}
	graph := r.Msg.GetGraph()
	if planned, err := a.validated(cmd, c, name, r.Msg.GetFile(), nil); err == nil { // a module may have been deleted since
		changes := map[string]bool{}
		for _, op := range planned {
			changes[op.GetOperator()] = op.GetChanges()
		}
		for _, op := range graph {
			op.Changes = changes[op.GetOperator()]
		}
	}
	return graph, nil
}

func (a *app) validated(cmd *cobra.Command, c *clients, name, text string, local []*weirv1.LocalModule) ([]*weirv1.GraphOperator, error) {
	r, err := c.pipelines.ValidatePipeline(cmd.Context(), connect.NewRequest(&weirv1.ValidatePipelineRequest{Namespace: a.namespace, File: text, LocalModules: local}))
	if err != nil {
		return nil, a.refusedPipeline(cmd.Context(), c, name, []byte(text), fmt.Errorf("plan %s: %w", name, err))
	}
	if len(r.Msg.GetProblems()) > 0 {
		a.printProblems(name, []byte(text), r.Msg.GetProblems(), refusal)
		return nil, said(ExitRefused)
	}
	a.printProblems(name, []byte(text), r.Msg.GetWarnings(), warning)
	return r.Msg.GetGraph(), nil
}

// confirmStateBounds reports what bounds the state of each operator of a SQL pipeline.
func (a *app) confirmStateBounds(graph []*weirv1.GraphOperator) {
	unbounded := false
	for _, op := range graph {
		switch bound := op.GetStateBound(); {
		case op.GetLabel() == "" || bound == "":
		case bound == "nothing":
			a.confirm("%s: state is unbounded", op.GetLabel())
			unbounded = true
		default:
			a.confirm("%s: state bounded by %s", op.GetLabel(), bound)
		}
	}
	if unbounded {
		a.confirm("%s unbounded state grows with the input; SET 'table.exec.state.ttl' = '1 d' limits it, but applies to the whole pipeline, "+
			"so a total that is not updated for a day also restarts from zero; for one view, use WITH ('state.ttl' = '1 d')", a.errs().bold("hint: "))
	}
}

// confirmDependencies names the operators whose output does not follow from the input records alone.
func (a *app) confirmDependencies(graph []*weirv1.GraphOperator) {
	for _, op := range graph {
		if causes := op.GetDependsOn(); len(causes) > 0 {
			a.confirm("%s: results depend on %s", cmp.Or(op.GetLabel(), op.GetOperator()), strings.Join(causes, " and "))
		}
	}
}

// labeled is an operator in a plan or a status.
type labeled interface {
	GetLabel() string
	GetLine() uint32
}

// labelColumn is the last column of a table of operators. It is omitted if no operator has a label.
type labelColumn bool

func labelsOf[T labeled](operators []T) labelColumn {
	return labelColumn(slices.ContainsFunc(operators, func(op T) bool { return op.GetLabel() != "" }))
}

func (c labelColumn) head(names ...string) []string {
	if c {
		return append(names, "DESCRIPTION")
	}
	return names
}

func (c labelColumn) row(op labeled, cells ...string) []string {
	switch {
	case !bool(c):
		return cells
	case op.GetLine() == 0:
		return append(cells, dash(op.GetLabel()))
	}
	return append(cells, fmt.Sprintf("%s (line %d)", op.GetLabel(), op.GetLine()))
}

func readsOf(op *weirv1.GraphOperator) string {
	if op.GetTopic() != "" && len(op.GetInputs()) == 0 {
		return "topic " + op.GetTopic()
	}
	var out []string
	for _, in := range op.GetInputs() {
		out = append(out, in.GetOperator()+wayOf(in))
	}
	return strings.Join(out, ", ")
}

// wayOf describes the partitioning of an input. It is empty if rows stay in their task.
func wayOf(in *weirv1.GraphInput) string {
	switch {
	case len(in.GetKey()) > 0:
		return " by " + strings.Join(in.GetKey(), ", ")
	case in.GetPartitioning() == "chained" || in.GetPartitioning() == "forward":
		return ""
	}
	return " (" + in.GetPartitioning() + ")"
}

func dotOf(graph []*weirv1.GraphOperator) string {
	var b strings.Builder
	b.WriteString("digraph pipeline {\n  rankdir=LR;\n  node [shape=box];\n")
	for _, op := range graph {
		label := cmp.Or(op.GetLabel(), op.GetOperator())
		if op.GetKind() != label {
			label += "\n" + op.GetKind()
		}
		fmt.Fprintf(&b, "  %s [label=%s];\n", dotText(op.GetOperator()), dotText(label))
		for _, in := range op.GetInputs() {
			fmt.Fprintf(&b, "  %s -> %s [label=%s];\n", dotText(in.GetOperator()), dotText(op.GetOperator()), dotText(strings.TrimSpace(wayOf(in))))
		}
	}
	b.WriteString("}\n")
	return b.String()
}

// dotText escapes a string for Graphviz.
func dotText(s string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`).Replace(s) + `"`
}
