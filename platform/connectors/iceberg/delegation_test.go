package iceberg

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob/bucket"
	"github.com/weirstream/weir/platform/store/blob/s3test"
)

func TestTheCatalogSignsS3Requests(t *testing.T) {
	storage := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, r.Header.Get("Authorization"))
	}))
	t.Cleanup(storage.Close)
	signer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var in struct{ Region, Method, URI string }
		if err := json.NewDecoder(r.Body).Decode(&in); err != nil || r.URL.Path != "/v1/aws/s3/sign" || r.Header.Get("Authorization") != "Bearer catalog" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		_ = json.NewEncoder(w).Encode(object{"uri": in.URI, "headers": object{"authorization": []string{in.Region + " " + in.Method + " " + in.URI}}})
	}))
	t.Cleanup(signer.Close)
	for token, want := range map[string]string{"catalog": "eu-west-1 GET " + storage.URL + "/b/k", "wrong": ""} {
		s := sinkOf(t, Config{
			Catalog: &Catalog{Address: signer.URL, Table: "a.b", Token: token, Delegation: RemoteSigning, Client: signer.Client()},
			Bucket: func(name string, _ map[string]string) (*bucket.Files, error) {
				return bucket.OpenFiles(name, bucket.Access{Endpoint: storage.URL, Region: "eu-west-1", Anonymous: true}, bucket.Limits{Attempts: 1})
			},
		}, "id:int64", "")
		s.files.lend(map[string]string{"s3.remote-signing-enabled": "true"})
		if got, err := s.files.read(t.Context(), "s3://b/k"); string(got) != want || errors.Is(err, connector.ErrPermanent) != (want == "") {
			t.Errorf("token %s: %q, %v", token, got, err)
		}
	}
}

func TestGoogleAndAzureLocationsUseVendedCredentials(t *testing.T) {
	t.Setenv("STORAGE_EMULATOR_HOST", "")
	p := &places{limits: bucket.Limits{Attempts: 1, Dial: func(_ context.Context, _, address string) (net.Conn, error) {
		return nil, errors.New("would connect to " + address)
	}}}
	for location, host := range map[string]string{"gs://b/k": "storage.googleapis.com:443", "abfss://c@acc.dfs.core.windows.net/k": "acc.blob.core.windows.net:443"} {
		p.lend(nil)
		if _, err := p.read(t.Context(), location); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), "credentials from the catalog") {
			t.Errorf("%s without credentials: %v", location, err)
		}
		p.lend(map[string]string{"gcs.oauth2.token": "t", "adls.sas-token.acc.dfs.core.windows.net": "sig=s"})
		if _, err := p.read(t.Context(), location); err == nil || !strings.Contains(err.Error(), "would connect to "+host) {
			t.Errorf("%s: %v", location, err)
		}
	}
}

func TestVendedCredentialsAreRenewedWithinAFile(t *testing.T) {
	var generation, renewedReads atomic.Int32 // only the credentials of the current generation are valid
	address, _ := url.Parse(s3test.New(t).URL(s3test.Bucket, ""))
	address, _ = url.Parse(address.Query().Get("endpoint"))
	proxy := httputil.NewSingleHostReverseProxy(address)
	storage := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.Header.Get("Authorization"), fmt.Sprintf("Credential=key-%d/", generation.Load())) {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		renewedReads.Add(generation.Load())
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(storage.Close)
	cfg := newServer(t, "s3://"+s3test.Bucket).behind(func(_ *http.Request, _ string, send func() (*http.Response, error)) (*http.Response, error) {
		response, err := send()
		if err != nil {
			return nil, err
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		return respond(response.StatusCode, strings.Replace(string(body), `"config":{}`, fmt.Sprintf(`"config":{"s3.access-key-id":"key-%d"}`, generation.Load()), 1))
	})
	cfg.Bucket = func(name string, lent map[string]string) (*bucket.Files, error) {
		return bucket.OpenFiles(name, bucket.Access{Endpoint: storage.URL, Region: "us-east-1", KeyID: lent["s3.access-key-id"], Secret: "secret"}, bucket.Limits{Attempts: 1})
	}
	const columns = "payload:binary"    // strings would be in one dictionary page
	lines := make([]string, 3*readRows) // one file of several pages and blocks
	for i := range lines {
		payload := make([]byte, 256)
		rand.Read(payload)
		lines[i] = fmt.Sprintf(`{"payload":%q}`, base64.StdEncoding.EncodeToString(payload))
	}
	commitRows(t, sinkOf(t, cfg, columns, ""), 1, lines...)
	r, err := openReader(t, SourceConfig{Config: cfg}, columns, nil)
	if err != nil {
		t.Fatal(err)
	}
	first, err := r.Next(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer first.Batch.Release()
	// Backpressure holds the reader until its credentials have expired.
	generation.Add(1)
	r.(*reader).loadedAt = time.Now().Add(-time.Hour)
	if rest, err := drain(t, r); err != nil || first.Batch.Len()+len(rest) != len(lines) || renewedReads.Load() == 0 {
		t.Errorf("read %d and %d of %d rows, with %d requests after the renewal: %v", first.Batch.Len(), len(rest), len(lines), renewedReads.Load(), err)
	}
}
