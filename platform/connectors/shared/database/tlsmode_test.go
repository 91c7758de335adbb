package database

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/record/connector"
)

func TestTheDefaultTLSModeVerifiesAllHostsExceptLoopback(t *testing.T) {
	u := URL{Example: "postgres://db:5432/shop"}
	spec := connector.Spec{Fields: slices.Concat(u.Fields(), u.HostFields())}
	modeOf := func(options map[string]string) string {
		text, _ := json.Marshal(options)
		v, err := spec.Read(text)
		if err != nil {
			t.Fatal(err)
		}
		switch s, err := u.Read(spec, v); {
		case err != nil:
			return err.Error()
		case s.TLS == nil:
			return tlsDisable
		case s.PlainToo:
			return tlsPrefer
		case s.TLS.InsecureSkipVerify:
			return tlsRequire
		}
		return tlsVerify
	}
	for _, c := range []struct{ options, mode string }{
		{`{"url":"postgres://db/shop"}`, tlsVerify},
		{`{"url":"jdbc:postgres://10.0.0.1:5/shop?target_session_attrs=any"}`, tlsVerify},
		{`{"url":"postgres://localhost,db/shop"}`, tlsVerify},
		{`{"url":"postgres://localhost.example.com/shop"}`, tlsVerify},
		{`{"url":"postgres://localhost/shop","hostname":"db"}`, tlsVerify},
		{`{"url":"postgres://LocalHost,127.0.0.2:1,[::1]/shop"}`, tlsPrefer},
		{`{"hostname":"::1","database":"shop"}`, tlsPrefer},
		{`{"url":"postgres://db/shop?sslmode=require"}`, tlsRequire},
		{`{"url":"postgres://db/shop","sslmode":"disable"}`, tlsDisable},
	} {
		options := map[string]string{"username": "u"}
		json.Unmarshal([]byte(c.options), &options)
		if got := modeOf(options); got != c.mode {
			t.Errorf("%s: got %s, want %s", c.options, got, c.mode)
		}
	}
	if got := modeOf(map[string]string{"url": "postgres://u@localhost/shop", "ca": "${secret:ca}"}); got != tlsVerify {
		t.Errorf("with a CA on loopback: %s", got)
	}
}
