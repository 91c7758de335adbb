package cli

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/record/connector"
)

func (a *app) connectorCommand() *cobra.Command {
	return group("connector", "List, describe and test connectors",
		`A connector reads from an external system, writes to it or looks up rows in it. You
select and configure a connector in a pipeline file or in the WITH clause of a SQL
table.`,
		a.connectorList(), a.connectorInfo(), a.connectorTry())
}

func (a *app) connectorList() *cobra.Command {
	var o outputFormat
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List the available connectors",
		Long:    "List the connectors in this build, and show whether each one can be used as a source,\na sink or a lookup table.",
		Example: "  weir connector list\n  weir connector list -o json | jq -r '.[] | select(.sink) | .name'",
		Args:    names(),
		RunE: func(*cobra.Command, []string) error {
			if o == formatJSON {
				list := []connectorJSON{}
				for i := range a.env.Local.Connectors {
					list = append(list, connectorOf(&a.env.Local.Connectors[i], false))
				}
				return a.printAny(list)
			}
			yes := map[bool]string{true: "yes", false: "-"}
			t := newTable("NAME", "SOURCE", "SINK", "LOOKUP", "DESCRIPTION")
			for _, c := range a.env.Local.Connectors {
				t.row(c.Name, yes[c.Source != nil], yes[c.Sink != nil], yes[c.Lookup != nil], c.Doc)
			}
			return t.print(a.env.Stdout, a.out())
		},
	}
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func (a *app) connectorInfo() *cobra.Command {
	var o outputFormat
	cmd := &cobra.Command{
		Use: "info NAME", Short: "Describe a connector and its options",
		Long: "Describe a connector, its delivery guarantees and its options. Each option is listed\n" +
			"with its type, its default and its aliases, such as the Flink name.",
		Example: "  weir connector info kafka\n  weir connector info file -o json | jq -r '.sink.options[].name'",
		Args:    names("NAME"),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return a.connectorNames(), cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(_ *cobra.Command, args []string) error {
			all := a.env.Local.Connectors
			i := slices.IndexFunc(all, func(c connector.Connector) bool { return c.Name == args[0] || slices.Contains(c.Also, args[0]) })
			if i < 0 {
				hint := "run weir connector list to see the available connectors"
				if near := connector.Nearest(args[0], a.connectorNames()); near != "" {
					hint = "did you mean: weir connector info " + near
				}
				return fail(ExitNotFound, fmt.Errorf("unknown connector %q", args[0]), "%s", hint)
			}
			if o == formatJSON {
				return a.printAny(connectorOf(&all[i], true))
			}
			_, err := fmt.Fprint(a.env.Stdout, all[i].Help())
			return err
		},
	}
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func (a *app) connectorNames() []string {
	var all []string
	for _, c := range a.env.Local.Connectors {
		all = append(all, c.Name)
	}
	return all
}

// connectorJSON is the JSON form of a connector. Source and Sink are true if that side exists but its options are not
// listed.
type connectorJSON struct {
	Name    string   `json:"name"`
	Doc     string   `json:"doc"`
	Aliases []string `json:"aliases"`
	Source  any      `json:"source"`
	Sink    any      `json:"sink"`
	Lookup  bool     `json:"lookup"`
}

type halfJSON struct {
	Doc     string       `json:"doc"`
	Options []optionJSON `json:"options"`
}

type optionJSON struct {
	Name     string       `json:"name"`
	Aliases  []string     `json:"aliases"`
	Type     string       `json:"type"`
	Doc      string       `json:"doc"`
	Required bool         `json:"required"`
	Default  string       `json:"default"`
	Choices  []choiceJSON `json:"choices"`
}

type choiceJSON struct {
	Name string `json:"name"`
	Doc  string `json:"doc"`
}

func connectorOf(c *connector.Connector, options bool) connectorJSON {
	out := connectorJSON{Name: c.Name, Doc: c.Doc, Aliases: append([]string{}, c.Also...), Source: c.Source != nil, Sink: c.Sink != nil, Lookup: c.Lookup != nil}
	if options && c.Source != nil {
		out.Source = halfOf(c.Source.Spec)
	}
	if options && c.Sink != nil {
		out.Sink = halfOf(c.Sink.Spec)
	}
	return out
}

func halfOf(s connector.Spec) halfJSON {
	half := halfJSON{Doc: s.Doc, Options: []optionJSON{}}
	for _, f := range s.Fields {
		choices := []choiceJSON{}
		for _, c := range f.Choices {
			choices = append(choices, choiceJSON(c))
		}
		half.Options = append(half.Options, optionJSON{
			Name: strings.ReplaceAll(f.Name, connector.AnyName, "NAME"), Aliases: append([]string{}, f.Also...), Type: string(f.Type), Doc: f.Doc,
			Required: f.Required, Default: f.Default, Choices: choices,
		})
	}
	return half
}

// printAny writes a value as indented JSON.
func (a *app) printAny(v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return indent(a.env.Stdout, b)
}

func (a *app) connectorTry() *cobra.Command {
	var o outputFormat
	cmd := &cobra.Command{
		Use: "test FILE", Short: "Test the connections of a pipeline file or SQL script",
		Long: `Test the connection to every source, lookup table and sink of a pipeline file or SQL
script. The server makes the connections, using its secrets. Up to three records of
each source are shown. Nothing is written, and the pipeline is not applied.

If a connection fails, the command reports the cause, such as a wrong address, name,
password, privilege or type, and exits with code 1.`,
		Example: "  weir connector test pipeline.yaml\n  weir connector test orders.sql -o json | jq -r '.trials[] | select(.problem != \"\") | .operator'",
		Args:    names("FILE"),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			text, err := a.readPipeline(cmd.Context(), args[0])
			if err != nil {
				return fmt.Errorf("read pipeline: %w", err)
			}
			p := a.startProgress(waiting("connecting"))
			r, err := c.connectors.TryConnectors(cmd.Context(), connect.NewRequest(&weirv1.TryConnectorsRequest{Namespace: a.namespace, File: string(text)}))
			p.end()
			if err != nil {
				return a.refusedFile(args[0], text, fmt.Errorf("cannot test the connectors of %s: %w", args[0], err))
			}
			if len(r.Msg.GetProblems()) > 0 {
				a.printProblems(args[0], text, r.Msg.GetProblems(), refusal)
				return said(ExitRefused)
			}
			if o == formatJSON {
				err = printJSON(a.env.Stdout, r.Msg)
			} else {
				err = a.printTrials(r.Msg.GetTrials())
			}
			if err == nil && slices.ContainsFunc(r.Msg.GetTrials(), func(t *weirv1.ConnectorTrial) bool { return t.GetProblem() != "" }) {
				err = said(ExitFailure)
			}
			return err
		}),
	}
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func (a *app) printTrials(trials []*weirv1.ConnectorTrial) error {
	p := a.out()
	var b strings.Builder
	for _, t := range trials {
		fmt.Fprintf(&b, "%s %s: %s", t.GetRole(), p.bold(strings.TrimPrefix(t.GetOperator(), t.GetRole()+".")), strings.TrimSpace(t.GetConnector()+" "+t.GetTarget()))
		if t.GetProblem() == "" {
			fmt.Fprintf(&b, ": %s\n", p.green(t.GetResult()))
		} else {
			fmt.Fprintf(&b, "\n  %s %s\n", p.red("error:"), t.GetProblem())
		}
		if t.GetHint() != "" {
			fmt.Fprintf(&b, "  %s %s\n", p.bold("hint: "), t.GetHint())
		}
		for _, row := range t.GetRows() {
			b.WriteString("  " + row + "\n")
		}
	}
	if len(trials) == 0 {
		b.WriteString("the file uses no external systems\n")
	}
	_, err := a.env.Stdout.Write([]byte(b.String()))
	return err
}
