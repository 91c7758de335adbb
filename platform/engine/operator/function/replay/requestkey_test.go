package replay

import (
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
)

func TestARequestKeyDependsOnTheTargetButNotOnTheContent(t *testing.T) {
	key := func(id string, step int, path, body string) string {
		r := &Request{Request: endpoint.Request{Endpoint: "pay", Method: "POST", Path: path, Body: []byte(body), Headers: map[string]string{"Date": body}}}
		s := newStep(r, r.digest())
		return (&Journal{ID: []byte(id), Steps: []*Step{s, s}, KeysByTarget: true}).RequestKey(step, &r.Request)
	}
	first := key("a", 0, "/charges?at=1", "12:00")
	if repeated := key("a", 0, "/charges?at=2", "12:01"); repeated != first {
		t.Errorf("the repeated request has the key %s, want %s", repeated, first)
	}
	for i, other := range []string{key("b", 0, "/charges", "12:00"), key("a", 1, "/charges", "12:00"), key("a", 0, "/refunds", "12:00")} {
		if other == first {
			t.Errorf("request %d has the key of another one", i)
		}
	}
}
