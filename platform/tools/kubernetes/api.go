// Package kubernetes reconciles Pipeline and Topic resources with a Weir cluster, and scales its workers to
// the slots that the running pipelines require.
//
// It calls the Kubernetes REST API directly, because the official client is larger than the rest of
// the CLI. It uses only Weir's public API.
package kubernetes

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// account is the directory that contains a pod's service account credentials.
const account = "/var/run/secrets/kubernetes.io/serviceaccount"

const (
	callLimit    = 20 * time.Second
	maxAnswer    = 64 << 20
	maxErrorText = 4 << 10
	mergePatch   = "application/merge-patch+json"
	applyPatch   = "application/apply-patch+yaml"
)

// API is a Kubernetes API server.
type API struct {
	url   string
	http  *http.Client
	token func() string // read on every call, because the token rotates within an hour
}

// InCluster returns the API server of the cluster in which this process runs.
func InCluster() (*API, error) {
	host, port := os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT")
	authority, err := os.ReadFile(filepath.Join(account, "ca.crt"))
	if host == "" || err != nil {
		return nil, errors.Join(errors.New("not running in a Kubernetes pod, or the pod has no service account"), err)
	}
	return NewAPI("https://"+net.JoinHostPort(host, port), filepath.Join(account, "token"), authority)
}

// NewAPI returns a client for the API server at an address. Without a token file it sends no
// credentials, as for kubectl proxy. Without CA certificates it uses the system's trust store.
func NewAPI(url, tokenFile string, authorities []byte) (*API, error) {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	if len(authorities) > 0 {
		pool := x509.NewCertPool()
		if !pool.AppendCertsFromPEM(authorities) {
			return nil, errors.New("the CA certificates of the Kubernetes API server are not valid PEM")
		}
		transport.TLSClientConfig = &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}
	}
	return &API{url: strings.TrimRight(url, "/"), http: &http.Client{Transport: transport}, token: func() string {
		b, _ := os.ReadFile(tokenFile) // the server reports a missing token
		return strings.TrimSpace(string(b))
	}}, nil
}

// refusal is an error response from the API server.
type refusal struct {
	status int
	text   string
}

func (r *refusal) Error() string {
	return fmt.Sprintf("the Kubernetes API returned %d: %s", r.status, r.text)
}

func isStatus(err error, status int) bool {
	var r *refusal
	return errors.As(err, &r) && r.status == status
}

func (a *API) ask(ctx context.Context, method, path, kind string, body any) (*http.Response, error) {
	var text io.Reader
	if body != nil {
		b, err := json.Marshal(body)
		if err != nil {
			return nil, err
		}
		text = bytes.NewReader(b)
	}
	r, err := http.NewRequestWithContext(ctx, method, a.url+path, text)
	if err != nil {
		return nil, err
	}
	if kind != "" {
		r.Header.Set("Content-Type", kind)
	}
	if t := a.token(); t != "" {
		r.Header.Set("Authorization", "Bearer "+t)
	}
	answer, err := a.http.Do(r)
	if err != nil {
		return nil, err
	}
	if answer.StatusCode/100 == 2 {
		return answer, nil
	}
	defer answer.Body.Close()
	said, _ := io.ReadAll(io.LimitReader(answer.Body, maxErrorText)) // the status is sufficient
	var status struct{ Message string }
	if json.Unmarshal(said, &status) == nil && status.Message != "" {
		said = []byte(status.Message)
	}
	return nil, &refusal{answer.StatusCode, strings.TrimSpace(string(said))}
}

// do sends a request, and decodes the response into out unless out is nil.
func (a *API) do(ctx context.Context, method, path, kind string, body, out any) error {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	answer, err := a.ask(ctx, method, path, kind, body)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if out == nil {
		return nil
	}
	return json.NewDecoder(io.LimitReader(answer.Body, maxAnswer)).Decode(out)
}

// awaitChange returns when one of the lists has changed since its version, or after the timeout.
func (a *API) awaitChange(ctx context.Context, versions map[string]string, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var watches sync.WaitGroup
	for path, version := range versions {
		watches.Go(func() {
			answer, err := a.ask(ctx, http.MethodGet, path+"?watch=true&resourceVersion="+version, "", nil)
			if err != nil {
				return // the list is polled instead
			}
			defer answer.Body.Close()
			if json.NewDecoder(answer.Body).Decode(new(json.RawMessage)) == nil {
				cancel()
			}
		})
	}
	<-ctx.Done()
	watches.Wait()
}
