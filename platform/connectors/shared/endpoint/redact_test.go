package endpoint

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func TestEscapedSecretsAreRedacted(t *testing.T) {
	c := &connection{secrets: secretsOf(Config{}, map[string]string{"key": "sk-A/b+c é\n1"})}
	for text, want := range map[string]string{
		"<sk-A/b+c é\n1>":                  "<[redacted]>",
		`<sk-A\/b+c \u00e9\n1>`:            "<[redacted]>",
		`<sk-A/b\u002Bc \u00E9\u000A1>`:    "<[redacted]>",
		`<sk-A\\\/b\\u002bc \\u00e9\\n1>`:  "<[redacted]>",
		"<sk-A%2Fb%2bc+%C3%A9%0A1>":        "<[redacted]>",
		"\xff<sk-a/b+c é\n1> is different": "\xff<sk-a/b+c é\n1> is different",
	} {
		if got := c.redact(text); got != want {
			t.Errorf("redact(%q) = %q, want %q", text, got, want)
		}
	}
}

func TestOnlyCredentialsAreRemovedFromSuccessfulResponses(t *testing.T) {
	const origin = "https://api.test"
	for _, c := range []struct {
		url, header, name, value string // @ stands for the reference
		unredacted, credential   bool
	}{
		{url: "https://@/v1", name: "auth-host", value: "a1b2c3d4e5.execute-api.test"},
		{url: "https://@.shop.test", name: "shop", value: "acme-outlet"},
		{url: "@", name: "base", value: "https://acme.crm.test/"},
		{url: "https://@?v=1", name: "host", value: "acme.crm.test:8443"},
		{header: "X-Account: @", name: "account", value: "AcmeProduction-2024", unredacted: true},
		{url: origin + "/Accounts/@", name: "sid", value: "AC5f0e3b7a9c1d42e8b6a07c3f91d2e845", unredacted: true},

		{url: origin + "/Accounts/@", name: "sid", value: "AC5f0e3b7a9c1d42e8b6a07c3f91d2e845", credential: true},
		{url: "@", name: "base", value: "https://hooks.test/correct/horse", credential: true},
		{url: "https://@/", name: "host", value: "k3j5h7g9f1d2s4a6q8w0e.lambda-url.test", credential: true},
		{url: "https://@.shop.test/@", name: "shop", value: "acme-outlet", credential: true},
		{url: "https://@.shop.test", header: "X-Shop: @", name: "shop", value: "acme-outlet", credential: true},
		{url: origin + "/accounts/@/", name: "risk", value: "correct-horse", credential: true},
		{url: origin + "/?p=@", name: "risk", value: "correct-horse", credential: true},
		{header: "X-Risk: @", name: "risk", value: "correct-horse", credential: true},
		{header: "Authorization: Bearer @", name: "risk", value: "correct-horse", credential: true},
		{header: "X-Api-Key: @", name: "risk", value: "correct-horse", credential: true},
		{header: "X-Risk: @", name: "risk-password", value: "correct-horse", credential: true},
		{header: "X-Risk: @", name: "risk", value: "correct!horse", credential: true},
		{url: origin + "/?api_key=@", name: "risk", value: "correct-horse", credential: true},
		{url: origin + "/?appid=@", name: "weather", value: "3f2b8c1e-9d4a-4e7b-a1c5-6f0d2e8b7a93", credential: true},
		{url: origin + "/bot@/", name: "bot", value: "1234:AAHdqTcvCHvGWJxfSeofS", credential: true},
		{url: "@", name: "base", value: origin + "/v1?k=horse", credential: true},
		{url: origin + "/@", header: "X-Token: @", name: "both", value: "correct-horse", credential: true},
	} {
		refer := strings.NewReplacer("@", "${secret:default/"+c.name+"}").Replace
		config := Config{URL: origin}
		if c.url != "" {
			config.URL = refer(c.url)
		}
		if name, value, ok := strings.Cut(c.header, ": "); ok {
			config.Headers = map[string]string{name: refer(value)}
		}
		if c.unredacted {
			config.UnredactedSecrets = []string{c.name}
		}
		var warnings []string
		client, err := Open("api", config, 1, Env{
			Secret: func(string, string) (string, error) { return c.value + "\n", nil },
			Warn:   func(warning string) { warnings = append(warnings, warning) },
		}, func(string) {})
		if err != nil {
			t.Fatal(err)
		}
		client.current.Load().http.Transport = inProcess(func(w http.ResponseWriter, r *http.Request) {
			if w.Header().Set("Link", c.value); r.Method == http.MethodDelete {
				w.WriteHeader(http.StatusNotFound)
			}
			fmt.Fprintf(w, "<%s>", c.value)
		})
		want, marker, wantWarnings := c.value, "", 0
		if c.credential {
			want, marker, wantWarnings = "[redacted]", c.name, 1
		}
		for range 2 {
			if got, err := client.Do(t.Context(), get(""), ""); err != nil || string(got.Body) != "<"+want+">" || got.Headers["link"] != want || got.Headers[RedactedHeader] != marker {
				t.Errorf("%+v: got %q with %v, %v", c, got.Body, got.Headers, err)
			}
		}
		if len(warnings) != wantWarnings || c.credential && (!strings.Contains(warnings[0], c.name) || strings.Contains(warnings[0], c.value)) {
			t.Errorf("%+v: warnings %q", c, warnings)
		}
		if got, _ := client.Do(t.Context(), &Request{Method: http.MethodDelete}, ""); string(got.Body) != "<[redacted]>" {
			t.Errorf("%+v: the error response is %q", c, got.Body)
		}
	}
}
