package webhook

import (
	"net/http"
	"testing"
	"time"
)

var signedAt = time.Unix(1614265330, 0)

// The first two are the published examples of Standard Webhooks and GitHub. OpenSSL computed the third.
var examples = []struct {
	style, secret, body string
	header              http.Header
}{
	{"standard", "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", `{"test": 2432232314}`, http.Header{
		headerID: {"msg_p5jXN8AQM9LWM0D4loKWxJek"}, headerTimestamp: {"1614265330"}, headerSignature: {"v1,b2xk v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="}}},
	{"github", "It's a Secret to Everybody", "Hello, World!", http.Header{
		"X-Hub-Signature-256": {"sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17"}}},
	{"stripe", "whsec_test", `{"id":"evt_1"}`, http.Header{
		"Stripe-Signature": {"t=1614265330,v1=00,v1=347e9afe3d74ec4c5cbefd270edc9246513ae3da7b375223e302560fbd4146eb,v0=00"}}},
	{"standard", "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", `{"test": 2432232314}`, http.Header{
		"Svix-Id": {"msg_p5jXN8AQM9LWM0D4loKWxJek"}, "Svix-Timestamp": {"1614265330"}, "Svix-Signature": {"v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="}}},
}

func TestSignatures(t *testing.T) {
	for _, e := range examples {
		key, err := NewKey(e.style, e.secret)
		if err != nil {
			t.Fatal(err)
		}
		for _, age := range []time.Duration{0, tolerance, tolerance + time.Second, -tolerance - time.Second} {
			if _, err := key.Verify(e.header, []byte(e.body), signedAt.Add(age)); (err == nil) != (age.Abs() <= tolerance || e.style == "github") {
				t.Errorf("%s at the age of %s: %v", e.style, age, err)
			}
		}
		if _, err := key.Verify(e.header, []byte(e.body+" "), signedAt); err == nil {
			t.Errorf("%s accepts a modified body", e.style)
		}
		if _, err := NewKey(e.style, "\n"); err == nil {
			t.Errorf("%s accepts an empty secret", e.style)
		}
	}
}

func FuzzSignatureHeaders(f *testing.F) {
	f.Add("")
	f.Add("t=1614265330,v1= v1, sha256=")
	f.Fuzz(func(t *testing.T, value string) {
		for _, e := range examples {
			key, _ := NewKey(e.style, e.secret)
			for name := range e.header {
				header := e.header.Clone()
				header.Set(name, value)
				if _, err := key.Verify(header, []byte("unsigned"), signedAt); err == nil {
					t.Errorf("%s accepts %v", e.style, header)
				}
			}
		}
	})
}

func TestOnlyGitHubsFormsAreUnwrapped(t *testing.T) {
	const form = "payload=%7B%22a%22%3A%22b+c%2B%22%7D"
	for _, c := range [][3]string{{"github", form, `{"a":"b c+"}`}, {"github", `{"a":"%7B"}`, `{"a":"%7B"}`}, {"stripe", form, form}} {
		key, err := NewKey(c[0], "secret")
		if got, _ := key.Unwrap([]byte(c[1])); err != nil || string(got) != c[2] {
			t.Errorf("%s, %s: got %s, %v", c[0], c[1], got, err)
		}
	}
}
