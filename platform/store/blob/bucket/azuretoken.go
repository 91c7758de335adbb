//go:build !light

package bucket

import (
	"net/http"
	"sync"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
)

const (
	azureScope = "https://storage.azure.com/.default"
	// renewBefore is how long before its expiration a token is renewed.
	renewBefore = 5 * time.Minute
)

// azureTokens caches the token of a credential, because the command-line credentials do not.
type azureTokens struct {
	credential azcore.TokenCredential

	mu    sync.Mutex
	token azcore.AccessToken
}

// azureBearer returns a function that authorizes requests with Azure's default credential chain.
func azureBearer(client *http.Client) (func(*http.Request) error, error) {
	credential, err := azidentity.NewDefaultAzureCredential(&azidentity.DefaultAzureCredentialOptions{
		ClientOptions:            azcore.ClientOptions{Transport: client},
		DisableInstanceDiscovery: true, // private clouds cannot reach the public discovery endpoint
	})
	if err != nil {
		return nil, err
	}
	return (&azureTokens{credential: credential}).authorize, nil
}

// authorize adds a bearer token to a request. If renewal fails, the old token is used until it expires.
func (t *azureTokens) authorize(r *http.Request) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Until(t.token.ExpiresOn) < renewBefore {
		token, err := t.credential.GetToken(r.Context(), policy.TokenRequestOptions{Scopes: []string{azureScope}})
		if err == nil {
			t.token = token
		} else if time.Until(t.token.ExpiresOn) <= 0 {
			return err
		}
	}
	r.Header.Set("Authorization", "Bearer "+t.token.Token)
	return nil
}
