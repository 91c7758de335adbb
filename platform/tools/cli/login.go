package cli

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/protocol/signin"
)

// signInLimit is how long weir login waits for the user to sign in.
const signInLimit = 10 * time.Minute

// signInFlags are the server's flags for an identity provider.
func signInFlags(cmd *cobra.Command, o *signin.Options, secretFile *string) {
	f := cmd.Flags()
	f.StringVar(&o.Issuer, "oidc-issuer", "", "issuer URL of the OpenID Connect provider for weir login and the console, such as https://login.example.com")
	f.StringVar(&o.ClientID, "oidc-client", "", "OpenID Connect client ID; register URL/login/callback as its redirect URI")
	f.StringVar(secretFile, "oidc-secret-file", "", "file that contains the client secret, if the client has one")
	f.StringSliceVar(&o.Roles, "oidc-role", nil, "comma-separated role mappings, GROUP=ROLE or GROUP=ROLE@NAMESPACE; the first match applies, and * matches every user")
	f.StringVar(&o.Claim, "oidc-groups", "groups", "token claim that contains the user's groups, such as realm_access.roles")
	f.StringSliceVar(&o.Scopes, "oidc-scope", nil, "scopes to request in addition to openid, email and profile, such as groups")
	f.DurationVar(&o.Lasts, "oidc-session", signin.DefaultLasts, "lifetime of a login session")
	f.StringVar(&o.PublicURL, "public-url", "", "external URL of this server, if it runs behind a reverse proxy")
}

func readSecret(file string, to *string) error {
	if file == "" {
		return nil
	}
	b, err := os.ReadFile(file)
	if err != nil {
		return usageError(fmt.Errorf("--oidc-secret-file: %w", err), "specify a file that contains only the client secret")
	}
	*to = strings.TrimSpace(string(b))
	return nil
}

func (a *app) loginCommand() *cobra.Command {
	var byHand bool
	cmd := &cobra.Command{
		Use: "login", Short: "Sign in to a server through its identity provider",
		Long: `Sign in to a server in the browser, through its OpenID Connect provider. Other
commands then authenticate as you until the session expires (after 12 hours by
default) or you run weir logout. --token and WEIR_TOKEN take precedence over the
session.

The session token is stored in a file that only you can read.`,
		Example: "  weir login --server https://weir.example.com\n  weir login --no-browser        # open the URL on any machine, then paste the code",
		Args:    names(),
		RunE: a.call(func(cmd *cobra.Command, c *clients, _ []string) error {
			ctx, cancel := context.WithTimeout(cmd.Context(), signInLimit)
			defer cancel()
			var how signin.ProviderInfo
			if err := c.getJSON(ctx, "/how", &how); err != nil {
				return err
			}
			verifier := rand.Text() + rand.Text()
			code, err := a.signInCode(ctx, how, signin.ChallengeOf(verifier), byHand)
			if err != nil {
				return err
			}
			got, err := c.redeem(ctx, code, verifier)
			if err != nil {
				return err
			}
			all, err := readSessions()
			if err != nil {
				return err
			}
			all[c.url] = *got
			if err := all.write(time.Now()); err != nil {
				return fmt.Errorf("cannot save the session: %w", err)
			}
			where := "all namespaces"
			if got.Namespace != "" {
				where = "namespace " + got.Namespace
			}
			a.confirm("signed in as %s: %s, %s, until %s", got.Name, got.Role, where, got.Expires.Local().Format(time.DateTime))
			return nil
		}),
	}
	cmd.Flags().BoolVar(&byHand, "no-browser", false, "print the login URL and prompt for the code instead of opening a browser")
	return cmd
}

func (a *app) logoutCommand() *cobra.Command {
	return &cobra.Command{
		Use: "logout", Short: "Sign out of a server",
		Long: `Sign out of a server: revoke the session token from weir login and delete the local
copy. Tokens from weir token create are not affected.`,
		Example: "  weir logout --server https://weir.example.com",
		Args:    names(),
		RunE: a.call(func(cmd *cobra.Command, c *clients, _ []string) error {
			all, err := readSessions()
			if err != nil {
				return err
			}
			session, there := all[c.url]
			if !there {
				return fail(ExitNotFound, fmt.Errorf("you are not signed in to %s", c.url), "specify the same server URL that you passed to weir login")
			}
			r, err := http.NewRequestWithContext(cmd.Context(), http.MethodPost, c.url+auth.SignInPath+"/end", nil)
			if err != nil {
				return err
			}
			r.Header.Set("Authorization", "Bearer "+session.Token)
			answer, err := (&http.Client{Transport: c.http.Transport.(*bearer).next}).Do(r)
			if err != nil {
				return err
			}
			_ = answer.Body.Close()
			if answer.StatusCode != http.StatusNoContent && answer.StatusCode != http.StatusUnauthorized { // that session has already ended
				return fmt.Errorf("sign-out failed: the server returned %s", answer.Status)
			}
			delete(all, c.url)
			if err := all.write(time.Now()); err != nil {
				return err
			}
			a.confirm("signed out of %s", c.url)
			return nil
		}),
	}
}

// getJSON fetches one of the sign-in pages, which require no token.
func (c *clients) getJSON(ctx context.Context, path string, to any) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, c.url+auth.SignInPath+path, nil)
	if err != nil {
		return err
	}
	answer, err := c.http.Do(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode == http.StatusNotFound {
		return fail(ExitUsage, fmt.Errorf("%s has no identity provider configured", c.url), "ask your administrator to create a token (weir token create) or to start the server with --oidc-issuer")
	}
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("sign-in failed: the server returned %s", answer.Status)
	}
	return json.NewDecoder(io.LimitReader(answer.Body, maxNoticeBytes)).Decode(to)
}

// redeem exchanges a code for a token.
func (c *clients) redeem(ctx context.Context, code, verifier string) (*signin.Issued, error) {
	form := url.Values{"code": {code}, "verifier": {verifier}}.Encode()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url+auth.SignInPath+"/token", strings.NewReader(form))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	answer, err := c.http.Do(r)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(io.LimitReader(answer.Body, maxNoticeBytes))
	if err != nil {
		return nil, err
	}
	if answer.StatusCode != http.StatusOK {
		return nil, fail(ExitDenied, fmt.Errorf("sign in: %s", strings.TrimSpace(string(text))), "run weir login again")
	}
	got := &signin.Issued{}
	return got, json.Unmarshal(text, got)
}

// signInCode lets the user sign in, and returns the resulting code.
func (a *app) signInCode(ctx context.Context, how signin.ProviderInfo, challenge string, byHand bool) (string, error) {
	ask := url.Values{"challenge": {challenge}, "port": {"0"}}
	if byHand {
		fmt.Fprintf(a.env.Stderr, "Open this URL in a browser and sign in to %s:\n\n  %s?%s\n\nCode: ", how.Provider, how.URL, ask.Encode())
		line, err := bufio.NewReader(a.env.Stdin).ReadString('\n')
		if line = strings.TrimSpace(line); line == "" {
			return "", errors.Join(errors.New("no code was entered"), err)
		}
		return line, nil
	}
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return "", fmt.Errorf("error while waiting for the browser sign-in: %w", err)
	}
	state := rand.Text()
	ask.Set("state", state)
	ask.Set("port", strconv.Itoa(l.Addr().(*net.TCPAddr).Port))
	codes := make(chan string, 1)
	server := &http.Server{ReadHeaderTimeout: dialTimeout, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		if r.URL.Query().Get("state") != state {
			http.Error(w, "This request does not match a pending sign-in.", http.StatusBadRequest)
			return
		}
		select {
		case codes <- r.URL.Query().Get("code"):
		default: // the page was reloaded
		}
		fmt.Fprintln(w, "You are signed in. You can close this page and return to the terminal.")
	})}
	go func() { _ = server.Serve(l) }() // it ends with Shutdown
	defer func() { _ = server.Shutdown(context.WithoutCancel(ctx)) }()
	address := how.URL + "?" + ask.Encode()
	fmt.Fprintf(a.env.Stderr, "Sign in to %s in your browser. If the browser does not open, go to:\n\n  %s\n\n", how.Provider, address)
	openBrowser(ctx, address)
	select {
	case code := <-codes:
		return code, nil
	case <-ctx.Done():
		return "", fail(ExitFailure, errors.New("the sign-in was not completed"), "run weir login again")
	}
}

// openBrowser ignores failures, because the URL has also been printed.
func openBrowser(ctx context.Context, address string) {
	command := map[string][]string{"darwin": {"open"}, "windows": {"rundll32", "url.dll,FileProtocolHandler"}}[runtime.GOOS]
	if command == nil {
		command = []string{"xdg-open"}
	}
	c := exec.CommandContext(ctx, command[0], append(command[1:], address)...)
	if c.Start() == nil {
		go func() { _ = c.Wait() }()
	}
}
