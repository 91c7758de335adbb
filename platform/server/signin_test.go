package server

import (
	"encoding/json"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/protocol/signin"
	"github.com/weirstream/weir/platform/protocol/signin/signintest"
)

func TestASignInTokenIsValidUntilSignOut(t *testing.T) {
	t.Parallel()
	p := signintest.New(t, map[string]any{"email": "a@example.com", "groups": []string{"platform"}})
	s, err := launch(t.Context(), Options{
		DataDir: t.TempDir(), Listen: "127.0.0.1:0", Auth: auth.ModeOn, SignIn: signin.Options{Issuer: p.URL, ClientID: "weir", Roles: []string{"platform=admin"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	jar, _ := cookiejar.New(nil)
	browser := &http.Client{Jar: jar, CheckRedirect: func(r *http.Request, _ []*http.Request) error {
		if r.URL.Port() == "1" { // where the command line would listen
			return http.ErrUseLastResponse
		}
		return nil
	}}
	answer, err := browser.Get(s.URL() + "/login?port=1&challenge=" + signin.ChallengeOf("secret"))
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	back, err := answer.Location()
	if err != nil {
		t.Fatal(answer.Status, err)
	}
	given, err := http.PostForm(s.URL()+"/login/token", url.Values{"code": {back.Query().Get("code")}, "verifier": {"secret"}})
	if err != nil {
		t.Fatal(err)
	}
	defer given.Body.Close()
	var issued signin.Issued
	if err := json.NewDecoder(given.Body).Decode(&issued); err != nil {
		t.Fatal(given.Status, err)
	}
	tokens := weirv1connect.NewTokenServiceClient(http.DefaultClient, s.URL())
	list := func() (*connect.Response[weirv1.ListTokensResponse], error) {
		r := connect.NewRequest(&weirv1.ListTokensRequest{})
		r.Header().Set("Authorization", "Bearer "+issued.Token)
		return tokens.ListTokens(t.Context(), r)
	}
	all, err := list()
	if err != nil {
		t.Fatal(err)
	}
	found := false
	for _, one := range all.Msg.GetTokens() {
		found = found || one.GetLabel() == "signed in: a@example.com" && one.GetExpires() != nil && one.GetRole() == "admin"
	}
	if !found {
		t.Errorf("no token is named after who signed in: %v", all.Msg)
	}
	r, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, s.URL()+"/login/end", nil)
	r.Header.Set("Authorization", "Bearer "+issued.Token)
	ended, err := http.DefaultClient.Do(r)
	if err != nil || ended.StatusCode != http.StatusNoContent {
		t.Fatal(ended, err)
	}
	_ = ended.Body.Close()
	if _, err := list(); connect.CodeOf(err) != connect.CodeUnauthenticated {
		t.Errorf("after signing out: %v", err)
	}
}
