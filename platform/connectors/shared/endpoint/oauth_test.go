package endpoint

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/oauth/oauthtest"
	"github.com/weirstream/weir/platform/record/connector"
)

func oauthOf(issuer *oauthtest.Server) OAuth {
	return OAuth{TokenURL: issuer.URL, CA: issuer.CA, ClientID: oauthtest.ClientID, ClientSecret: "${secret:default/client}", Scope: oauthtest.Scope, Audience: oauthtest.Audience}
}

func TestARevokedTokenIsReplacedOnceAndNeverReturned(t *testing.T) {
	issuer := oauthtest.New(t)
	server := httptest.NewServer(issuer.Protect(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if string(body) == "forbidden" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		fmt.Fprintf(w, "%s, %s", body, r.Header.Get("Authorization"))
	}))
	defer server.Close()
	client := openClient(t, Config{URL: server.URL, OAuth: oauthOf(issuer), Attempts: 1}, 1, nil)
	post := func(body string, status int) {
		response, err := client.Do(t.Context(), &Request{Method: http.MethodPost, Body: []byte(body)}, "key")
		if stored, _ := json.Marshal(response); err != nil || response.Status != status || string(response.Body) != body+", Bearer [redacted]" || strings.Contains(string(stored), "access-token") {
			t.Errorf("%s: got %s with body %q, %v", body, stored, response.Body, err)
		}
	}
	for round := range int32(3) {
		var requests sync.WaitGroup
		for i := range 10 {
			requests.Go(func() { post(fmt.Sprint("row ", i), http.StatusOK) })
		}
		if requests.Wait(); issuer.Issued.Load() != round+1 {
			t.Errorf("round %d: %d tokens were issued", round, issuer.Issued.Load())
		}
		issuer.Revoke()
	}

	// Remote functions use the client as a transport.
	response, err := client.RoundTrip(httptest.NewRequest(http.MethodPost, "/", strings.NewReader("call")))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if body, _ := io.ReadAll(response.Body); response.StatusCode != http.StatusOK || !strings.HasPrefix(string(body), "call, ") {
		t.Errorf("as a transport: status %d, body %q", response.StatusCode, body)
	}

	if post("forbidden", http.StatusUnauthorized); issuer.Issued.Load() != 5 {
		t.Errorf("%d tokens were issued, want 5", issuer.Issued.Load())
	}
}

func TestOAuthMisconfigurationsFailTheJob(t *testing.T) {
	issuer := oauthtest.New(t)
	for want, change := range map[string]func(*OAuth){
		"status 401 invalid_client: wrong secret [redacted]": func(o *OAuth) { o.Scope = "admin" },
		"unknown authority": func(o *OAuth) { o.CA = "" },
	} {
		config := Config{URL: issuer.URL, OAuth: oauthOf(issuer)}
		change(&config.OAuth)
		if _, err := openClient(t, config, 1, nil).Do(t.Context(), get("/"), ""); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// Operator IDs and stored job graphs contain this encoding.
func TestUnsetAccessOptionsAreNotEncoded(t *testing.T) {
	if got, _ := json.Marshal(Config{URL: "u"}); string(got) != `{"url":"u"}` {
		t.Errorf("got %s", got)
	}
}
