package endpoint

import (
	"regexp"
	"testing"
)

func TestEscapedSecretsAreRedacted(t *testing.T) {
	c := &Client{secrets: []*regexp.Regexp{secretPattern("sk-A/b+c é\n1")}}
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
