package rpc_test

import (
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func TestARecordPostedOverPlainHTTPIsStoredOnce(t *testing.T) {
	g := shop(t)
	deploy, reader, elsewhere := g.token(catalog.RoleDeploy, "team", 0), g.token(catalog.RoleRead, "team", 0), g.token(catalog.RoleDeploy, "default", 0)
	client := trusting()
	client.Transport = bearer{deploy, client.Transport}
	_, err := g.topics.Create(t.Context(), &weirv1.CreateTopicRequest{Namespace: "team", Name: "hooks", Partitions: 4})
	must(t, err)
	post := func(path, token, body string, headers ...string) (int, string) {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, g.url+"/v1/topics/"+path, strings.NewReader(body))
		must(t, err)
		for i := 0; i < len(headers); i += 2 {
			r.Header.Set(headers[i], headers[i+1])
		}
		if token != "" {
			r.Header.Set("Authorization", "Bearer "+token)
		}
		a, err := trusting().Do(r)
		must(t, err)
		defer a.Body.Close()
		text, err := io.ReadAll(a.Body)
		must(t, err)
		return a.StatusCode, string(text)
	}
	const stored, again = `{"stored":1,"duplicate":false}` + "\n", `{"stored":1,"duplicate":true}` + "\n"
	for _, c := range []struct {
		name, path, token, body string
		headers                 []string
		status                  int
		want                    string
	}{
		{"a record", "hooks?tags=a;b&namespace=team&share=100%", deploy, `{"n":1}`, []string{"Idempotency-Key", "a", "X-Event", "push", "Cookie", "private", "X-API-Key", "private", "X-Gitlab-Token", "private"}, 200, stored},
		{"the same again", "hooks?namespace=team", deploy, `{"n":1}`, []string{"Idempotency-Key", "a"}, 200, again},
		{"another", "hooks?namespace=team", deploy, `{"n":2}`, []string{"Idempotency-Key", "b"}, 200, stored},
		{"one known by another header", "hooks?namespace=team&id_header=x-delivery", deploy, `{"n":3}`, []string{"X-Delivery", "c"}, 200, stored},
		{"that one again", "hooks?namespace=team&id_header=x-delivery", deploy, `{"n":3}`, []string{"X-Delivery", "c"}, 200, again},
		{"one without the header", "hooks?namespace=team&id_header=x-delivery", deploy, `{"n":3}`, nil, 400, "is missing header x-delivery"},
		{"one without a key", "hooks?namespace=team", deploy, ``, nil, 200, stored},
		{"a long key", "hooks?namespace=team", deploy, ``, []string{"Idempotency-Key", strings.Repeat("k", 257)}, 400, "257 bytes long, but the limit is 256"},
		{"no such topic", "hoks?namespace=team", deploy, ``, nil, 404, "hoks"},
		{"too large", "hooks?namespace=team", deploy, strings.Repeat("x", 9<<20), nil, 413, "limit"},
		{"nobody", "hooks?namespace=team", "", ``, nil, 401, ""},
		{"a reader", "hooks?namespace=team", reader, ``, nil, 403, "publishing to a topic requires deploy"},
		{"another namespace's", "hooks?namespace=team", elsewhere, ``, nil, 403, "is restricted to namespace default"},
	} {
		if status, text := post(c.path, c.token, c.body, c.headers...); status != c.status || !strings.Contains(text, c.want) {
			t.Errorf("%s: status %d: %s", c.name, status, text)
		}
	}
	var wg sync.WaitGroup // like a sender that retries after a timeout
	answers := make([]string, 8)
	for i := range answers {
		wg.Go(func() { _, answers[i] = post("hooks?namespace=team", deploy, `{"n":4}`, "Idempotency-Key", "d") })
	}
	wg.Wait()
	if n := strings.Count(strings.Join(answers, ""), stored); n != 1 {
		t.Errorf("%d of 8 requests are told that they were the first: %q", n, answers)
	}
	g.dial(client)
	got := map[string]int{}
	for _, r := range g.read(t, &weirv1.ReadRequest{Namespace: "team", Topic: "hooks", From: &weirv1.ReadRequest_Start{Start: true}, UntilEnd: true}) {
		got[string(r.GetValue())]++
		if string(r.GetValue()) == `{"n":1}` && (string(r.GetHeaders()["X-Event"]) != "push" || r.GetHeaders()["Cookie"] != nil || r.GetHeaders()["X-Api-Key"] != nil || r.GetHeaders()["X-Gitlab-Token"] != nil || r.GetHeaders()["Authorization"] != nil) {
			t.Errorf("headers %q", r.GetHeaders())
		}
	}
	if len(got) != 5 || got[`{"n":1}`] != 1 || got[`{"n":2}`] != 1 || got[`{"n":3}`] != 1 || got[`{"n":4}`] != 1 || got[``] != 1 {
		t.Errorf("the topic holds %v", got)
	}
}
