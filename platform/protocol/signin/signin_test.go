package signin

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/protocol/signin/signintest"
)

// weir is a server at which users sign in. It records the users who received a token.
type weir struct {
	*httptest.Server
	given []User
	now   time.Time
}

func newWeir(t *testing.T, p *signintest.Provider, roles ...string) *weir {
	t.Helper()
	w := &weir{now: time.Now()}
	h, err := New(Options{Issuer: p.URL, ClientID: "weir", Roles: roles}, Deps{
		Issue: func(_ context.Context, who User, lasts time.Duration) (string, time.Time, error) {
			w.given = append(w.given, who)
			return "weir_token", w.now.Add(lasts), nil
		},
		End: func(_ context.Context, header string) error {
			if header != "Bearer weir_token" {
				return errors.New("no such token")
			}
			return nil
		},
		Key: func() string { return "key" }, Clock: func() time.Time { return w.now }, Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	w.Server = httptest.NewServer(h)
	t.Cleanup(w.Close)
	return w
}

// browser follows redirects like a real browser, except to the local port on which the CLI listens.
func browser(t *testing.T) *http.Client {
	t.Helper()
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	return &http.Client{Jar: jar, CheckRedirect: func(r *http.Request, _ []*http.Request) error {
		if r.URL.Port() == "1" {
			return http.ErrUseLastResponse
		}
		return nil
	}}
}

// closedResponse is a response whose body has been read and closed.
type closedResponse struct{ *http.Response }

func open(t *testing.T, b *http.Client, address string) (closedResponse, string) {
	t.Helper()
	answer, err := b.Get(address)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return closedResponse{answer}, string(text)
}

func TestTheConsoleGetsATokenWithTheFirstMatchingRole(t *testing.T) {
	for _, c := range []struct {
		claims map[string]any
		want   User
	}{
		{map[string]any{"email": "a@example.com", "name": "A", "groups": []string{"x", "payments", "platform"}}, User{"a@example.com", "deploy", "payments"}},
		{map[string]any{"preferred_username": "b", "groups": "platform"}, User{"b", "admin", ""}},
		{map[string]any{"groups": []any{1, nil}}, User{"1", "read", ""}},
	} {
		p := signintest.New(t, c.claims)
		w := newWeir(t, p, "payments=deploy@payments", "platform=admin", "*=read")
		answer, text := open(t, browser(t), w.URL+"/login?to=/console/p/1%3Fa")
		if answer.StatusCode != http.StatusOK || !strings.Contains(text, `'weir-token', "weir_token"`) || !strings.Contains(text, `replace("/console/p/1?a")`) {
			t.Fatalf("%s\n%s", answer.Status, text)
		}
		if len(w.given) != 1 || w.given[0] != c.want {
			t.Errorf("%v, want %v", w.given, c.want)
		}
	}
}

func TestAUserWithoutARoleIsRejectedWithTheReason(t *testing.T) {
	for want, claims := range map[string]map[string]any{
		"returned no groups in the groups claim":           {"email": "a<b>@example.com"},
		"not belong to any group that is mapped to a role": {"groups": []string{"others"}},
	} {
		w := newWeir(t, signintest.New(t, claims), "platform=admin")
		answer, text := open(t, browser(t), w.URL+"/login")
		if answer.StatusCode != http.StatusForbidden || !strings.Contains(text, want) || strings.Contains(text, "<b>@") || len(w.given) != 0 {
			t.Errorf("%s\n%s", answer.Status, text)
		}
	}
}

func TestOnlyTheCLICanRedeemItsCode(t *testing.T) {
	w := newWeir(t, signintest.New(t, map[string]any{"groups": []string{"platform"}}), "platform=admin")
	ask := url.Values{"challenge": {ChallengeOf("secret")}, "port": {"1"}, "state": {"mine"}}
	answer, _ := open(t, browser(t), w.URL+"/login?"+ask.Encode())
	back, err := answer.Location()
	if err != nil || back.Host != "127.0.0.1:1" || back.Query().Get("state") != "mine" {
		t.Fatalf("%s to %v: %v", answer.Status, back, err)
	}
	code := back.Query().Get("code")
	redeem := func(code, verifier string) (int, string) {
		answer, err := http.PostForm(w.URL+"/login/token", url.Values{"code": {code}, "verifier": {verifier}})
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		text, _ := io.ReadAll(answer.Body)
		return answer.StatusCode, string(text)
	}
	for _, wrong := range [][2]string{{code, "another"}, {code, ""}, {code[:len(code)-4] + "AAAA", "secret"}, {"", "secret"}} {
		if status, text := redeem(wrong[0], wrong[1]); status != http.StatusForbidden || len(w.given) != 0 {
			t.Errorf("%q: %d %s", wrong, status, text)
		}
	}
	if status, text := redeem(code, "secret"); status != http.StatusOK || !strings.Contains(text, `"token":"weir_token"`) || len(w.given) != 1 {
		t.Errorf("%d %s", status, text)
	}
	w.now = w.now.Add(grantLasts + 2*time.Second)
	if status, text := redeem(code, "secret"); status != http.StatusForbidden {
		t.Errorf("later: %d %s", status, text)
	}
	ask.Set("port", "0")
	if _, text := open(t, browser(t), w.URL+"/login?"+ask.Encode()); !strings.Contains(text, "Paste this code into the terminal") {
		t.Errorf("by hand: %s", text)
	}
}

func TestOnlyTheInitiatingBrowserCanCompleteASignIn(t *testing.T) {
	p := signintest.New(t, map[string]any{"groups": []string{"platform"}})
	w := newWeir(t, p, "platform=admin")
	b := browser(t)
	b.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	answer, _ := open(t, b, w.URL+"/login?to=https://elsewhere.example.com/")
	left, err := answer.Location()
	if err != nil {
		t.Fatal(err)
	}
	state := left.Query().Get("state")
	for what, try := range map[string]struct {
		by    *http.Client
		query string
	}{
		"another browser":       {browser(t), "?code=of-the-provider&state=" + state},
		"another state":         {b, "?code=of-the-provider&state=x"},
		"a code of another one": {b, "?code=x&state=" + state},
	} {
		if answer, text := open(t, try.by, w.URL+"/login/callback"+try.query); answer.StatusCode/100 != 4 || len(w.given) != 0 {
			t.Errorf("%s: %s\n%s", what, answer.Status, text)
		}
	}
	p.Refuse = "not <today>"
	if answer, text := open(t, browser(t), w.URL+"/login"); answer.StatusCode != http.StatusForbidden || !strings.Contains(text, "not &lt;today&gt;") {
		t.Errorf("refused: %s\n%s", answer.Status, text)
	}
	p.Refuse = ""
	if _, text := open(t, browser(t), w.URL+"/login?to=https://elsewhere.example.com/"); !strings.Contains(text, `replace("/console/")`) {
		t.Errorf("it leads elsewhere: %s", text)
	}
}

func TestGroupsAreReadFromTheClaimPath(t *testing.T) {
	claims := map[string]any{"realm_access": map[string]any{"roles": []any{"a", "b"}}, "https://example.com/groups": []any{"c"}}
	for path, want := range map[string]string{"realm_access.roles": "a b", "https://example.com/groups": "c", "realm_access.none": "", "none.roles": ""} {
		if got := strings.Join(groupsOf(claims, path), " "); got != want {
			t.Errorf("%s: %q, want %q", path, got, want)
		}
	}
}

func TestInvalidOptionsAreNamedInTheError(t *testing.T) {
	for want, o := range map[string]Options{
		"--oidc-issuer":                 {Issuer: "http://login.example.com", ClientID: "weir", Roles: []string{"*=read"}},
		"--oidc-client":                 {Issuer: "https://login.example.com", Roles: []string{"*=read"}},
		"--oidc-role is":                {Issuer: "https://login.example.com", ClientID: "weir"},
		"\"worker\" cannot be assigned": {Issuer: "https://login.example.com", ClientID: "weir", Roles: []string{"*=worker"}},
		"--public-url":                  {Issuer: "https://login.example.com", ClientID: "weir", Roles: []string{"*=read"}, PublicURL: "weir.example.com"},
	} {
		if _, err := New(o, Deps{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v, want %s", o, err, want)
		}
	}
}
