package cli

import (
	"fmt"
	"time"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

var roles = []string{"admin", "deploy", "read", "app", "worker"}

func (a *app) tokenCommand() *cobra.Command {
	return group("token", "Manage API tokens",
		`A server requires a token from other users, and with --auth on for every call. A token
has a role, applies to one namespace or to all, and can have an expiration time.

  read    view everything: lists, status, logs and the records of topics
  deploy  read, plus manage topics, modules and pipelines, and publish records
  admin   deploy, plus manage namespaces and tokens
  app     use only the listed topics, views and functions
  worker  join the cluster as a worker, with no other access

Pass a token to other commands with --token or WEIR_TOKEN.`,
		a.tokenCreate(), a.tokenList(), a.tokenRevoke(), a.tokenLocal())
}

func (a *app) tokenCreate() *cobra.Command {
	var role, label string
	var ttl time.Duration
	var scope scopeFlags
	cmd := &cobra.Command{
		Use: "create --role ROLE", Short: "Create a token",
		Long: `Create a token and print it to standard output. The token is shown only once, because
the server stores only its hash.

If --namespace or WEIR_NAMESPACE is set, the token is limited to that namespace.
Otherwise, it is valid in all namespaces, or in the default one if its role is app.`,
		Example: "  weir token create --role read --namespace team-a --ttl 720h\n  weir token create --role deploy --label ci > ci.token\n  weir token create --role worker\n" +
			"  weir token create --role app --publish orders --read order_status --call shop/cart",
		Args: names(),
		RunE: a.call(func(cmd *cobra.Command, c *clients, _ []string) error {
			if role == "" {
				return usageError(fmt.Errorf("--role is required"), "use admin, deploy, read, app or worker; for their permissions, see: weir token --help")
			}
			if ttl < 0 {
				return usageError(fmt.Errorf("--ttl must not be negative, got %s", ttl), "use a duration such as --ttl 720h, or omit the flag for a token that never expires")
			}
			request := &weirv1.CreateTokenRequest{Role: role, Namespace: a.namespaceGiven(cmd), TtlMs: ttl.Milliseconds(), Label: label}
			if err := scope.apply(cmd, request); err != nil {
				return err
			}
			r, err := c.tokens.CreateToken(cmd.Context(), connect.NewRequest(request))
			if err != nil {
				return fmt.Errorf("create token: %w", err)
			}
			fmt.Fprintln(a.env.Stdout, r.Msg.GetBearer())
			t := r.Msg.GetToken()
			a.confirm("created token %s: %s, %s, %s; it will not be shown again", t.GetId(), roleText(t), reach(t), goodUntil(t))
			return nil
		}),
	}
	cmd.Flags().StringVar(&role, "role", "", "role of the token: admin, deploy, read, app or worker (required)")
	cmd.Flags().DurationVar(&ttl, "ttl", 0, "lifetime of the token, such as 720h (default: never expires)")
	cmd.Flags().StringVar(&label, "label", "", "description, shown by weir token list")
	scope.register(cmd)
	must(cmd.RegisterFlagCompletionFunc("role", cobra.FixedCompletions(roles, cobra.ShellCompDirectiveNoFileComp)))
	return cmd
}

// namespaceGiven is the namespace if somebody named one; the default of other commands is none here.
func (a *app) namespaceGiven(cmd *cobra.Command) string {
	if cmd.Flags().Changed("namespace") || a.env.Getenv("WEIR_NAMESPACE") != "" {
		return a.namespace
	}
	return ""
}

func reach(t *weirv1.Token) string {
	if t.GetNamespace() == "" {
		return "all namespaces"
	}
	return "namespace " + t.GetNamespace()
}

func goodUntil(t *weirv1.Token) string {
	if t.GetExpires() == nil {
		return "never expires"
	}
	return "until " + moment(t.GetExpires())
}

func (a *app) tokenList() *cobra.Command {
	var o outputFormat
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List tokens",
		Long: `List the IDs, roles and labels of tokens. The tokens themselves are never shown.
Revoked and expired tokens remain in the list for a limited time.`,
		Example: "  weir token list\n  weir token list -o json | jq -r '.[].id'",
		Args:    names(),
		RunE: a.call(func(cmd *cobra.Command, c *clients, _ []string) error {
			r, err := c.tokens.ListTokens(cmd.Context(), connect.NewRequest(&weirv1.ListTokensRequest{}))
			if err != nil {
				return fmt.Errorf("list tokens: %w", err)
			}
			if o == formatJSON {
				return printJSONList(a.env.Stdout, r.Msg.GetTokens())
			}
			t := newTable("ID", "ROLE", "NAMESPACE", "CREATED", "EXPIRES", "REVOKED", "LABEL")
			for _, k := range r.Msg.GetTokens() {
				t.row(k.GetId(), roleText(k), orDefault(k.GetNamespace(), "(all)"), moment(k.GetCreated()), moment(k.GetExpires()), moment(k.GetRevoked()), k.GetLabel())
			}
			return t.print(a.env.Stdout, a.out())
		}),
	}
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func (a *app) tokenRevoke() *cobra.Command {
	return &cobra.Command{
		Use: "revoke ID", Short: "Revoke a token",
		Long: `Revoke a token by its ID, which is the part of the token between the two underscores.
New calls with the token are rejected immediately, and open streams are closed at
their next message.`,
		Example: "  weir token revoke k3v7q2mfxa",
		Args:    names("ID"),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			if _, err := c.tokens.RevokeToken(cmd.Context(), connect.NewRequest(&weirv1.RevokeTokenRequest{Id: args[0]})); err != nil {
				return fmt.Errorf("cannot revoke token %q: %w", args[0], err)
			}
			a.confirm("revoked token %s", args[0])
			return nil
		}),
	}
}
