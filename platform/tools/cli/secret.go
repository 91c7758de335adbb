package cli

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"
	"golang.org/x/term"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth/secrets"
)

func (a *app) secretCommand() *cobra.Command {
	return group("secret", "Manage secrets for connectors",
		`A secret is a confidential value, such as a password or an API key, that a source or
sink requires. Reference it as ${secret:NAME} in the connector options of a pipeline
in the same namespace; the value is substituted in memory when a task starts. Secrets
are stored encrypted, and no command displays their values.`,
		a.secretSet(), a.secretList(), a.secretDelete())
}

func (a *app) secretSet() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use: "set NAME", Short: "Set a secret from standard input or a file",
		Long: `Set a secret from standard input or a file. In a terminal, the command prompts for the
value. One trailing line break is removed. The value must be a string between 4 bytes
and 4 KiB long.

Running pipelines keep the old value until their tasks restart. To apply the new
value, run weir pipeline stop and then weir pipeline resume.`,
		Example: "  weir secret set db-password < password.txt\n  weir secret set api-key --file key.txt --namespace team-a\n" +
			"  weir secret set db-password        # prompts for the value",
		Args:              names("NAME"),
		ValidArgsFunction: a.completeName(secretNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			value, err := a.secretValue(args[0], file)
			if err != nil {
				return err
			}
			if _, err := c.secrets.SetSecret(cmd.Context(), connect.NewRequest(&weirv1.SetSecretRequest{Namespace: a.namespace, Name: args[0], Value: value})); err != nil {
				return fmt.Errorf("cannot set secret %q: %w", args[0], err)
			}
			a.confirm("set secret %s; reference it in a pipeline as ${secret:%s}", args[0], args[0])
			return nil
		}),
	}
	cmd.Flags().StringVar(&file, "file", "-", "file that contains the value, or - for standard input")
	return cmd
}

// secretValue reads a value; at a terminal it asks, and does not show what is typed.
func (a *app) secretValue(name, file string) ([]byte, error) {
	if in, ok := a.env.Stdin.(*os.File); file == "-" && ok && term.IsTerminal(int(in.Fd())) {
		fmt.Fprintf(a.env.Stderr, "value of %s: ", name)
		value, err := term.ReadPassword(int(in.Fd()))
		fmt.Fprintln(a.env.Stderr)
		return value, err
	}
	from := a.env.Stdin
	if file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		from = f
	}
	const lineBreak = 2 // bytes, at most
	value, err := io.ReadAll(io.LimitReader(from, secrets.MaxValueBytes+lineBreak+1))
	if err != nil {
		return nil, fmt.Errorf("cannot read the value: %w", err)
	}
	value = bytes.TrimSuffix(value, []byte("\n"))
	return bytes.TrimSuffix(value, []byte("\r")), nil
}

func (a *app) secretList() *cobra.Command {
	var o outputFormat
	cmd := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "List secrets, without their values",
		Long:    "List the names of the secrets in the namespace, and when each was created and updated.",
		Example: "  weir secret list\n  weir secret list -o json | jq -r '.[].name'",
		Args:    names(),
		RunE: a.call(func(cmd *cobra.Command, c *clients, _ []string) error {
			r, err := c.secrets.ListSecrets(cmd.Context(), connect.NewRequest(&weirv1.ListSecretsRequest{Namespace: a.namespace}))
			if err != nil {
				return fmt.Errorf("list secrets: %w", err)
			}
			if o == formatJSON {
				return printJSONList(a.env.Stdout, r.Msg.GetSecrets())
			}
			t := newTable("NAME", "CREATED", "UPDATED")
			for _, s := range r.Msg.GetSecrets() {
				t.row(s.GetName(), moment(s.GetCreated()), moment(s.GetSet()))
			}
			return t.print(a.env.Stdout, a.out())
		}),
	}
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func (a *app) secretDelete() *cobra.Command {
	var cascade bool
	cmd := &cobra.Command{
		Use: "delete NAME", Aliases: []string{"rm"}, Short: "Delete a secret",
		Long:              "Delete a secret that no pipeline or persistent definition uses. With --cascade, running\npipelines that use it continue until their tasks restart, and then fail.",
		Example:           "  weir secret delete db-password",
		Args:              names("NAME"),
		ValidArgsFunction: a.completeName(secretNames),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			if _, err := c.secrets.DeleteSecret(cmd.Context(), connect.NewRequest(&weirv1.DeleteSecretRequest{Namespace: a.namespace, Name: args[0], Cascade: cascade})); err != nil {
				return fmt.Errorf("cannot delete secret %q: %w", args[0], err)
			}
			a.confirm("deleted secret %s", args[0])
			return nil
		}),
	}
	cmd.Flags().BoolVar(&cascade, "cascade", false, "delete the secret even if it is in use")
	return cmd
}

func secretNames(ctx context.Context, c *clients, namespace string) ([]string, error) {
	r, err := c.secrets.ListSecrets(ctx, connect.NewRequest(&weirv1.ListSecretsRequest{Namespace: namespace}))
	if err != nil {
		return nil, err
	}
	var found []string
	for _, s := range r.Msg.GetSecrets() {
		found = append(found, s.GetName())
	}
	return found, nil
}
