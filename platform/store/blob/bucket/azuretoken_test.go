//go:build !light

package bucket

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Each case selects one credential, so that the chain never falls through to the metadata service.
func TestAzureTokensComeFromTheConfiguredIdentity(t *testing.T) {
	var server *httptest.Server
	server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response := map[string]any{"expires_in": 3600, "token_type": "Bearer"}
		switch {
		case strings.HasSuffix(r.URL.Path, "/openid-configuration"):
			base := server.URL + "/tenant"
			response = map[string]any{"token_endpoint": base + "/oauth2/v2.0/token", "authorization_endpoint": base + "/oauth2/v2.0/authorize", "issuer": base + "/v2.0"}
		case r.URL.Path == "/tenant/oauth2/v2.0/token" && strings.Contains(r.FormValue("scope"), azureScope):
			response["access_token"] = r.FormValue("client_id") + " " + r.FormValue("client_secret") + r.FormValue("client_assertion")
		case r.URL.Path == "/app" && r.Header.Get("X-Identity-Header") == "secret":
			response["access_token"] = "app " + r.FormValue("client_id")
		default:
			w.WriteHeader(http.StatusBadRequest)
		}
		_ = json.NewEncoder(w).Encode(response)
	}))
	t.Cleanup(server.Close)
	token := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(token, []byte("pod"), 0o600); err != nil {
		t.Fatal(err)
	}
	for credential, c := range map[string]struct {
		env  map[string]string
		want string
	}{
		"EnvironmentCredential":      {map[string]string{"AZURE_CLIENT_SECRET": "secret"}, "id secret"},
		"WorkloadIdentityCredential": {map[string]string{"AZURE_FEDERATED_TOKEN_FILE": token}, "id pod"},
		"ManagedIdentityCredential":  {map[string]string{"IDENTITY_ENDPOINT": server.URL + "/app", "IDENTITY_HEADER": "secret"}, "app id"},
	} {
		t.Run(credential, func(t *testing.T) {
			bareOfAzure(t)
			c.env["AZURE_TOKEN_CREDENTIALS"], c.env["AZURE_AUTHORITY_HOST"] = credential, server.URL
			c.env["AZURE_TENANT_ID"], c.env["AZURE_CLIENT_ID"] = "tenant", "id"
			for name, value := range c.env {
				t.Setenv(name, value)
			}
			authorize, err := azureBearer(&http.Client{Transport: onlyTo{server}})
			if err != nil {
				t.Fatal(err)
			}
			r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
			if err := authorize(r); err != nil || r.Header.Get("Authorization") != "Bearer "+c.want {
				t.Errorf("%q, want %q (%v)", r.Header.Get("Authorization"), c.want, err)
			}
		})
	}
}

// onlyTo rejects requests to any host but the test server.
type onlyTo struct{ server *httptest.Server }

func (o onlyTo) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Host != o.server.Listener.Addr().String() {
		return nil, os.ErrPermission
	}
	return o.server.Client().Transport.RoundTrip(r)
}
