package local

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/oauth/oauthtest"
)

func TestAModelAuthenticatesWithOAuth(t *testing.T) {
	t.Setenv("WEIR_SECRET_CLIENT", oauthtest.ClientSecret)
	issuer := oauthtest.New(t)
	server := httptest.NewServer(issuer.Protect(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"choices":[{"message":{"content":%q}}]}`, r.Header.Get("Authorization"))
	}))
	defer server.Close()
	script := strings.Replace(modelScript(server.URL, "SELECT content FROM ML_PREDICT(TABLE reviews, MODEL shout, DESCRIPTOR(text)) WHERE id = 4"),
		"'api-key' = '${secret:model-key}'",
		fmt.Sprintf("'oauth.token-url' = '%s', 'oauth.ca' = '%s', 'oauth.client-id' = '%s', 'oauth.client-secret' = '${secret:client}', 'oauth.scope' = '%s', 'oauth.audience' = '%s'",
			issuer.URL, issuer.CA, oauthtest.ClientID, oauthtest.Scope, oauthtest.Audience), 1)
	got, err := run(t, script, map[string]string{"": reviews})
	// The server has accepted the token and quotes it. The altered prediction is not a result.
	if letters := got[""]; err != nil || len(got["result"]) != 0 || len(letters) != 1 || !strings.Contains(letters[0], "the prediction contains the secret oauth-token") {
		t.Errorf("got %q, %v; want a dead letter", got, err)
	}
	for _, c := range []struct{ old, new, want string }{
		{"${secret:client}", "literal", "client_secret is a secret"},
		{"'oauth.client-id' = 'weir'", "'oauth.client-id' = ''", "requires a token URL, a client ID and a client secret"},
		{"'model' = 'chat'", "'model' = 'chat', 'api-key' = '${secret:client}'", "cannot be combined with an API key"},
		{"'model' = 'chat'", "'model' = 'chat', 'oauth.tokenurl' = ''", "oauth.token-url"},
	} {
		if _, err := run(t, strings.Replace(script, c.old, c.new, 1), map[string]string{"": ""}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("with %q: got %v, want %q", c.new, err, c.want)
		}
	}
}

// OpenAI's reasoning models reject a request that contains max_tokens.
func TestMaxCompletionTokensReplacesMaxTokens(t *testing.T) {
	t.Setenv("WEIR_SECRET_MODEL_KEY", "sk-0123456789")
	model := &modelServer{}
	server := httptest.NewServer(model)
	script := modelScript(server.URL, "SELECT content FROM ML_PREDICT(TABLE reviews, MODEL shout, DESCRIPTOR(text)) WHERE id = 4")
	_, err := run(t, strings.Replace(script, "'max-tokens'", "'max-completion-tokens'", 1), map[string]string{"": reviews})
	server.Close()
	if err != nil || len(model.requests) != 1 || !strings.Contains(model.requests[0], `"max_completion_tokens":9,`) || strings.Contains(model.requests[0], "max_tokens") {
		t.Errorf("requests: %q, %v", model.requests, err)
	}
}
