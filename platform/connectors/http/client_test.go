package http

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/connectors/shared/oauth/oauthtest"
	"github.com/weirstream/weir/platform/record/connector"
)

// protectedAPI serves a handler with the issuer's certificate, and returns the options that reach it.
func protectedAPI(t *testing.T, issuer *oauthtest.Server, handler http.HandlerFunc) string {
	server := httptest.NewTLSServer(issuer.Protect(handler))
	t.Cleanup(server.Close)
	return fmt.Sprintf(`"url":%q,"ca":%q,"token_url":%q,"token_ca":%[2]q,"client_id":%[4]q,"client_secret":%q,"scope":%q,"audience":%q`,
		server.URL, issuer.CA, issuer.URL, oauthtest.ClientID, oauthtest.ClientSecret, oauthtest.Scope, oauthtest.Audience)
}

func TestASinkReplacesARevokedToken(t *testing.T) {
	issuer, bodies := oauthtest.New(t), make(chan string, 8)
	v, err := spec.Read(json.RawMessage("{" + protectedAPI(t, issuer, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if bodies <- string(body); string(body) == "bad" { // the message ends within the token
			http.Error(w, strings.Repeat("x", maxReason-len("Bearer access-t"))+r.Header.Get("Authorization"), http.StatusBadRequest)
		}
		issuer.Revoke()
	}) + "}"))
	if err != nil {
		t.Fatal(err)
	}
	s, err := open(t.Context(), connector.Env{Dial: new(net.Dialer).DialContext}, v, rowSchema, connector.SinkPlan{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for _, body := range []string{"a", "b", "bad"} {
		rejected, err := s.(*sink).request(t.Context(), []byte(body), body)
		if err != nil || (rejected != nil) != (body == "bad") || rejected != nil && strings.Contains(rejected.Error(), "access") {
			t.Fatalf("%s: %v, %v", body, rejected, err)
		}
		if got := <-bodies; got != body || len(bodies) > 0 {
			t.Errorf("the server received %q and %d more, want %q", got, len(bodies), body)
		}
	}
}

func TestASourceReplacesARevokedToken(t *testing.T) {
	issuer := oauthtest.New(t)
	s, err := sourceOf(t, `"poll_interval":"100ms",`+protectedAPI(t, issuer, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"n":%d,"s":"a"}`, issuer.Issued.Load())
		issuer.Revoke()
	}))
	if err != nil {
		t.Fatal(err)
	}
	if got, want := databasetest.Follow(t, s, nil).Take(2), []string{`+{"n":1,"s":"a"}`, `+{"n":2,"s":"a"}`}; !slices.Equal(got[:2], want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestInvalidOAuthOptions(t *testing.T) {
	const client = `"client_id":"a","client_secret":"b",`
	for options, field := range map[string]string{
		`"scope":"read"`: "token_url",
		`"token_url":"https://login.test","client_id":"a"`:                      "client_secret",
		client + `"token_url":"login.test"`:                                     "token_url",
		client + `"token_url":"https://login.test","token":"t"`:                 "token",
		client + `"token_url":"https://login.test","headers.authorization":"t"`: "headers.authorization",
		client + `"token_url":"https://login.test","token_ca":"none"`:           "token_ca",
	} {
		v, err := spec.Read(json.RawMessage(`{"url":"https://api.test/",` + options + `}`))
		if err == nil {
			_, err = about(v, nil)
		}
		if got, ok := errors.AsType[*connector.FieldError](err); !ok || got.Field != field {
			t.Errorf("%s: got %v, want an error in option %s", options, err, field)
		}
	}
}
