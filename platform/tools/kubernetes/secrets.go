package kubernetes

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/secrets"
)

// Secrets names the Secrets of a Helm release. An empty name is skipped.
type Secrets struct {
	Namespace              string
	Tokens, Key, NATS, TLS string
	// TLSHosts are the host names and IP addresses of the certificate in TLS.
	TLSHosts []string
	// NATSTLS and NATSHosts are the same for the installed NATS cluster.
	NATSTLS   string
	NATSHosts []string
}

// Initialize fills the Secrets that are empty with random values, and returns their names. The chart renders empty
// Secrets when it cannot read the existing ones (ADR 117).
func (s Secrets) Initialize(ctx context.Context, api *API) (filled []string, err error) {
	certificate, err := newCertificate(s.TLSHosts)
	natsCertificate, natsErr := newCertificate(s.NATSHosts)
	if err := errors.Join(err, natsErr); err != nil {
		return nil, fmt.Errorf("generate a certificate: %w", err)
	}
	for _, one := range []struct {
		name      string
		values    map[string]string
		immutable bool
	}{{s.Tokens, newTokens(), false}, {s.Key, newKey(), true}, {s.NATS, newNATSLogin(), false}, {s.TLS, certificate, false}, {s.NATSTLS, natsCertificate, false}} {
		if one.name == "" {
			continue
		}
		empty, err := api.initializeSecret(ctx, s.Namespace, one.name, one.values, one.immutable)
		if err != nil {
			return filled, fmt.Errorf("initialize Secret %s: %w", one.name, err)
		}
		if empty {
			filled = append(filled, one.name)
		}
	}
	return filled, nil
}

// initializeSecret stores values in a Secret if it is empty. It applies existing values again to become their field
// manager. Otherwise, they would be removed when the tool that created them switches to server-side apply.
func (a *API) initializeSecret(ctx context.Context, namespace, name string, values map[string]string, immutable bool) (empty bool, err error) {
	path := fmt.Sprintf("/api/v1/namespaces/%s/secrets/%s", namespace, name)
	secret := struct {
		Metadata metadata
		Data     map[string][]byte
	}{Data: map[string][]byte{}}
	if err := a.do(ctx, http.MethodGet, path, "", nil, &secret); err != nil {
		return false, err
	}
	if empty = len(secret.Data) == 0; empty {
		for key, value := range values {
			secret.Data[key] = []byte(value)
		}
	}
	// The version makes the request fail if someone else has filled the Secret in the meantime.
	object := map[string]any{"apiVersion": "v1", "kind": "Secret", "data": secret.Data, "metadata": map[string]string{"name": name, "resourceVersion": secret.Metadata.ResourceVersion}}
	if immutable {
		object["immutable"] = true // kubectl replace would erase the values
	}
	return empty, a.do(ctx, http.MethodPatch, path+"?fieldManager=weir", applyPatch, object, nil)
}

func newTokens() map[string]string {
	values := map[string]string{}
	for _, role := range []string{"admin", "worker", "read"} {
		values[role] = auth.NewToken().Reveal()
		values["tokens"] += role + " " + values[role] + "\n"
	}
	return values
}

func newKey() map[string]string {
	var key [secrets.KeyBytes]byte
	rand.Read(key[:]) // never fails
	return map[string]string{"secrets.key": base64.StdEncoding.EncodeToString(key[:])}
}

func newNATSLogin() map[string]string {
	password := "p" + rand.Text() // NATS parses a value that starts with a digit as a number
	return map[string]string{"password": password, "login": "weir:" + password}
}
