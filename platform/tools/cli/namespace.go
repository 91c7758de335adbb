package cli

import (
	"fmt"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func (a *app) namespaceCommand() *cobra.Command {
	return group("namespace", "Manage namespaces and their limits",
		`A namespace isolates a set of topics, modules and pipelines. Names are unique within a
namespace. Select a namespace with --namespace or WEIR_NAMESPACE. The namespace
"default" always exists.`,
		a.namespaceCreate(), a.namespaceList(), a.namespaceLimit(), a.namespaceDelete())
}

func (a *app) namespaceCreate() *cobra.Command {
	return &cobra.Command{
		Use: "create NAME", Short: "Create a namespace",
		Long:    "Create an empty namespace. To use it, pass --namespace NAME to other commands.",
		Example: "  weir namespace create team-a\n  weir topic create flights --namespace team-a",
		Args:    names("NAME"),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			if _, err := c.system.CreateNamespace(cmd.Context(), connect.NewRequest(&weirv1.CreateNamespaceRequest{Name: args[0]})); err != nil {
				return fmt.Errorf("cannot create namespace %q: %w", args[0], err)
			}
			a.confirm("created namespace %s; select it with --namespace %s", args[0], args[0])
			return nil
		}),
	}
}

func (a *app) namespaceList() *cobra.Command {
	var o outputFormat
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List namespaces with their usage and limits",
		Long: `List namespaces with their numbers of topics, modules and pipelines, the slots that
their active pipelines require, and the total size of their modules. If a limit is
set, the value is shown as USED/LIMIT.

MEMORY and CPU show only the limits for functions. These limits apply per worker; the
worker metrics report the actual usage. TOPIC-BYTES is the total of the topics' size
limits; weir topic list shows the stored sizes.`,
		Example: "  weir namespace list\n  weir namespace list -o json | jq -r '.[].name'",
		Args:    names(),
		RunE: a.call(func(cmd *cobra.Command, c *clients, _ []string) error {
			r, err := c.system.ListNamespaces(cmd.Context(), connect.NewRequest(&weirv1.ListNamespacesRequest{}))
			if err != nil {
				return fmt.Errorf("list namespaces: %w", err)
			}
			if o == formatJSON {
				return printJSONList(a.env.Stdout, r.Msg.GetNamespaces())
			}
			t := newTable("NAME", ">TOPICS", ">MODULES", ">PIPELINES", ">SLOTS", ">BYTES", ">MEMORY", ">CPU", "CREATED", ">TOPIC-BYTES")
			for _, n := range r.Msg.GetNamespaces() {
				used, limit := n.GetUsed(), n.GetLimits()
				t.row(n.GetName(), fmt.Sprint(n.GetTopics()), ofLimit(n.GetModules(), limit.GetModules(), count), ofLimit(n.GetPipelines(), limit.GetPipelines(), count),
					ofLimit(used.GetSlots(), limit.GetSlots(), count), ofLimit(used.GetModuleBytes(), limit.GetModuleBytes(), size), orDash(limit.GetGuestMemory(), size), orDash(limit.GetCpuMillicores(), cpus), moment(n.GetCreated()),
					ofLimit(used.GetTopicBytes(), limit.GetTopicBytes(), size))
			}
			return t.print(a.env.Stdout, a.out())
		}),
	}
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func (a *app) namespaceDelete() *cobra.Command {
	return &cobra.Command{
		Use: "delete NAME", Aliases: []string{"rm"}, Short: "Delete an empty namespace",
		Long:              "Delete a namespace. You cannot delete the default namespace, or a namespace that\ncontains topics, modules or pipelines.",
		Example:           "  weir namespace delete team-a",
		Args:              names("NAME"),
		ValidArgsFunction: a.completeName(namespaceNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			if _, err := c.system.DeleteNamespace(cmd.Context(), connect.NewRequest(&weirv1.DeleteNamespaceRequest{Name: args[0]})); err != nil {
				return fmt.Errorf("cannot delete namespace %q: %w", args[0], err)
			}
			a.confirm("deleted namespace %s", args[0])
			return nil
		}),
	}
}
