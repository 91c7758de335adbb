package credential

import (
	"strings"
	"testing"
)

func TestHeaders(t *testing.T) {
	for want, names := range map[bool]string{
		true: "Authorization Proxy-Authorization Cookie X-Api-Key x_apikey X-Amz-Security-Token X-Gitlab-Token Private-Token X-Webhook-Secret " +
			"Cf-Access-Client-Secret Cf-Access-Jwt-Assertion X-Password X-Telegram-Bot-Api-Secret-Token Ocp-Apim-Subscription-Key X-Auth X-Auth-Key " +
			"X-Functions-Key X-Amzn-Oidc-Data",
		false: "Content-Type Idempotency-Key X-Hub-Signature-256 Stripe-Signature Webhook-Id X-Author X-Partition-Key X-Session-Id Traceparent",
	} {
		for name := range strings.FieldsSeq(names) {
			if InHeader(name, "value") != want || InOption("headers."+name, "value", true) != want || InOption("headers."+name, "${secret:s}", true) {
				t.Errorf("%s: want %t", name, want)
			}
		}
	}
	if !InHeader("X-Upstream", "Bearer abc") {
		t.Error("a bearer token under another name is not recognized")
	}
}

var options = map[string]bool{
	"password=x": true, "properties.ssl.key.password=x": true, "oauth.client-secret=x": true, "aws.secret-key=x": true, "live.headers.X-Token-Id=x": true,
	"password=${secret:s}": false, "password=": false, "token_url=https://h/token": false, "max-tokens=5": false, "fields.token.kind=random": false,
	"endpoint.tokenizer.timeout=1s": false, "aws.access-key=AKIA": false, "key=id": false,

	"url=https://u:p@h/": true, "url=https://u:p@h/${secret:s}": true, "url=jdbc:mysql://h/d?user=u&password=p": true, "url=nats://u:p@a,nats://b": true,
	"url=https://h/?a=1&api_key=x": true, "url=https://h/?access%5Ftoken=x": true, "url=https://h/?key=0123456789abcdefghij": true,
	"url=https://0123456789abcdefghij@h/": true, "url=https://u:p{@h/": true,
	"url=https://u:${secret:s}@h/": false, "url=https://u:${secret:n/s}@h/": false, "url=https://h/?token=${secret:s}": false,
	"url=https://h/?page_token={after}": false, "url=https://h/?key=Oslo&max_tokens=5": false, "url=hdfs://user@h/": false, "url=https://h:1/a:b@c": false,
}

func TestOptions(t *testing.T) {
	for option, want := range options {
		if name, value, _ := strings.Cut(option, "="); InOption(name, value, false) != want {
			t.Errorf("%s: want %t", option, want)
		}
	}
}

func FuzzOptions(f *testing.F) {
	for option := range options {
		f.Add(option)
	}
	f.Fuzz(func(t *testing.T, option string) {
		if name, value, _ := strings.Cut(option, "="); InOption(name, value, true) && !InOption(name, value, false) {
			t.Error("declaring an option makes it a credential")
		}
	})
}
