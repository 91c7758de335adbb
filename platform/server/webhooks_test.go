package server

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// webhook creates a topic and a secret that are named after the style, and returns the ID of their token.
func (s *secured) webhook(style, secret string) string {
	s.manage("TopicService/CreateTopic", `{"name":"`+style+`","partitions":4}`)
	s.manage("SecretService/SetSecret", fmt.Sprintf(`{"name":%q,"value":%q}`, style, base64.StdEncoding.EncodeToString([]byte(secret))))
	return s.token(&weirv1.TokenScope{Publish: []string{style}, Webhook: &weirv1.TokenWebhook{Style: style, Secret: style}}).GetToken().GetId()
}

func TestSignedWebhooksAreStoredOnce(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	id := s.webhook("github", "It's a Secret to Everybody") // the example in GitHub's documentation
	const body, header, signature = "Hello, World!", "X-Hub-Signature-256", "sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17"
	line := "POST /v1/webhooks/" + id
	s.expect(401, "", line, body)
	s.expect(401, "", line, "modified", header, signature)
	for _, unsigned := range []string{"a", "b", "c"} {
		s.expect(200, "", line+"?key="+unsigned, body, header, signature, "X-GitHub-Delivery", unsigned, "Idempotency-Key", unsigned)
	}
	if got := s.expect(200, s.admin, "GET /v1/topics/github/records", ""); strings.Count(got, `"sequence"`) != 1 || !strings.Contains(got, body) {
		t.Errorf("the topic contains %s", got)
	}
	s.manage("TokenService/RevokeToken", `{"id":"`+id+`"}`)
	s.expect(401, "", line, body, header, signature)

	s.deploy("CREATE TABLE hook (k STRING, id BIGINT) WITH ('connector' = 'http', 'signing_secret' = '${secret:standard}', 'url' = '"+
		s.URL()+"/v1/webhooks/"+s.webhook("standard", "whsec_c2VjcmV0")+"'); INSERT INTO hook SELECT * FROM events;", false)
	s.publish(ann1)
	if got := s.expect(200, s.admin, "GET /v1/topics/standard/records?follow&limit=1", ""); !strings.Contains(got, ann1) {
		t.Errorf("the sink sent %s", got)
	}
}

func TestCORSAdmitsOnlyListedOrigins(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	for _, c := range []struct {
		line, origin, token string
		status              int
		allowed             string
	}{
		{"OPTIONS /v1/topics/events/batch", pageOrigin, "", 204, pageOrigin},
		{"POST /v1/topics/events/batch", pageOrigin, s.admin, 200, pageOrigin},
		{"POST /v1/topics/events/batch", pageOrigin, "", 401, pageOrigin},
		{"OPTIONS /v1/topics/events/batch", pageOrigin + ".example.org", "", 204, ""},
		{"POST /v1/topics/events/batch", "null", s.admin, 403, ""},
		{"GET /metrics", pageOrigin, s.admin, 200, ""},
	} {
		r := s.open(c.line, `{"value":1}`, "Origin", c.origin, "Sec-Fetch-Site", "cross-site", "Authorization", "Bearer "+c.token,
			"Access-Control-Request-Method", "POST", "Access-Control-Request-Headers", "authorization,content-type")
		s.check(r.Body.Close())
		if allowed := r.Header.Get("Access-Control-Allow-Origin"); r.StatusCode != c.status || allowed != c.allowed {
			t.Errorf("%s from %s: status %d, allowed origin %q", c.line, c.origin, r.StatusCode, allowed)
		}
	}
}
