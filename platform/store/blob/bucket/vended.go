package bucket

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"golang.org/x/oauth2"
)

// This file opens buckets with the short-lived access that a table catalog delegates to its clients.

// OpenGCSFiles opens a Google Cloud Storage bucket with an OAuth 2.0 access token. The endpoint may be empty.
func OpenGCSFiles(bucket, endpoint, token string, limits Limits) (*Files, error) {
	limits = limits.normalize()
	base, err := googleBase(endpoint)
	if err != nil {
		return nil, fmt.Errorf("open gs://%s: %w", bucket, err)
	}
	g := &googleCloud{wire: wire{client: limits.client(), limits: limits}, base: *base, bucket: bucket, tokens: oauth2.StaticTokenSource(&oauth2.Token{AccessToken: token})}
	g.sign, g.judge = g.show, g.refusal
	return vended(g, "gs://"+bucket, limits), nil
}

// OpenAzureFiles opens an Azure container with a SAS token. The endpoint is the URL of the account's Blob service.
func OpenAzureFiles(container, endpoint, sas string, limits Limits) (*Files, error) {
	limits = limits.normalize()
	service, err := url.Parse(endpoint)
	if err != nil {
		return nil, fmt.Errorf("cannot open container %s: %w", container, err)
	}
	a := &azure{wire: wire{client: limits.client(), limits: limits}, container: containerURL(*service, container), identify: func(*http.Request) error { return nil }}
	a.container.RawQuery = strings.TrimPrefix(sas, "?")
	a.sign, a.judge = a.show, a.refusal
	return vended(a, "abfss://"+container+"@"+service.Host, limits), nil
}

func vended(c cloud, where string, limits Limits) *Files {
	return &Files{store: &Store{cloud: c, limits: limits, where: where, say: words{access: "check the credentials that the catalog vends", rights: "read and write"}}}
}

// SignWith makes an S3 bucket pass each request to sign instead of signing it. Call it before the first request.
func (f *Files) SignWith(sign func(r *http.Request, region string) error) {
	a := f.amazon
	a.keys = noAmazonKeys
	a.sign = func(r *http.Request, _ content) error {
		r.Header.Set("X-Amz-Content-Sha256", unsignedPayload)
		a.policy.setPayer(r.Header)
		return sign(r, a.region)
	}
}
