package pipelinefile

import (
	"reflect"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
)

func TestEndpointFields(t *testing.T) {
	f, problems := Parse([]byte(`pipeline: p
endpoints:
  risk:
    url: https://risk.test/v1
    headers: {X-Version: 2}
    timeout: 2s
    concurrency: 8
    rate_limit: 90/m
    retry: {attempts: 3, timeout: 1m}
    tls: {ca: a, certificate: b, certificate_key: c}
    oauth: {token_url: d, client_id: e, client_secret: f, scope: g h, audience: i, ca: j}
    unredacted_secrets: [k, l]
`))
	want := endpoint.Config{
		URL: "https://risk.test/v1", Headers: map[string]string{"X-Version": "2"}, TimeoutMs: 2000, Concurrency: 8, RateLimit: 1.5,
		Attempts: 3, RetryTimeoutMs: 60_000, CA: "a", Certificate: "b", CertificateKey: "c", UnredactedSecrets: []string{"k", "l"},
		OAuth: endpoint.OAuth{TokenURL: "d", ClientID: "e", ClientSecret: "f", Scope: "g h", Audience: "i", CA: "j"},
	}
	if len(problems) > 0 || !reflect.DeepEqual(f.Endpoints[0].Config, want) {
		t.Errorf("got %+v, %v", f.Endpoints, problems)
	}
}

func TestInvalidEndpoints(t *testing.T) {
	for definition, want := range map[string]string{
		"{timeout: 1s}":                   "missing the 'url' field",
		"{url: u, timeout: 0s}":           "invalid duration",
		"{url: u, rate_limit: 5/day}":     "invalid rate limit",
		"{url: u, rate_limit: 0}":         "invalid rate limit",
		"{url: u, headers: {A: 1, a: 2}}": "duplicate header",
		"{url: u, oauth: {}}":             "missing the 'token_url' field",
		"{url: u, retries: 3}":            `unknown field "retries"`,
	} {
		_, problems := Parse([]byte("pipeline: p\nendpoints:\n  risk: " + definition + "\n"))
		if len(problems) != 1 || !strings.Contains(problems[0].Message, want) {
			t.Errorf("%s: got %v, want %q", definition, problems, want)
		}
	}
}

func FuzzParseRateLimit(f *testing.F) {
	f.Add("600/m")
	f.Fuzz(func(t *testing.T, text string) {
		if rate, ok := pipelinespec.ParseRateLimit(text); ok != (rate > 0) {
			t.Fatalf("%q: rate %v, valid %t", text, rate, ok)
		}
	})
}
