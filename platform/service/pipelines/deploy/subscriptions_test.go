package deploy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestSourcesThatShareASubscription(t *testing.T) {
	for _, c := range []struct{ kind, first, second, want string }{
		{"mqtt", `"url":"mqtt://b","topic":"x","client_id":"c"`, `"url":"mqtt://b:1883","topic":"y","client_id":"c"`, "disconnect each other"},
		{"mqtt", `"url":"mqtt://b","topic":"x","client_id":"c"`, `"url":"mqtt://b","topic":"x","client_id":"d"`, ""},
		{"mqtt", `"url":"mqtt://b","topic":"x","client_id":"c"`, `"url":"mqtt://other","topic":"x","client_id":"c"`, ""},
		{"mqtt", `"url":"mqtt://b","topic":"x"`, `"url":"mqtt://b","topic":"x"`, ""},
		{"mqtt", `"url":"mqtt://b","topic":"$share/g/x"`, `"url":"mqtt://b","topic":"$share/g/x"`, "would receive only some"},
		{"rabbitmq", `"url":"amqp://b","queue":"q"`, `"url":"amqp://b:5672/","queue":"q"`, "would receive only some"},
		{"rabbitmq", `"url":"amqp://b","queue":"q"`, `"url":"amqp://b/v","queue":"q"`, ""},
	} {
		var stage jobgraph.Stage
		for i, options := range []string{c.first, c.second} {
			stage.Operators = append(stage.Operators, jobgraph.Operator{ID: fmt.Sprint("s", i), Kind: source.Kind, Config: fmt.Appendf(nil, `{"connector":%q,"options":{%s}}`, c.kind, options)})
		}
		got := ""
		if found, err := claimSubscriptions(subscribersOf(&jobgraph.Graph{Stages: []jobgraph.Stage{stage}}), nil, map[string]string{}, true); err != nil {
			got = err.Error()
		} else if len(found) > 0 {
			got = found[0].Message
		}
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s and %s: got %q, want %q", c.first, c.second, got, c.want)
		}
	}
}

func TestPipelinesShareAQueueOnlyWithConsent(t *testing.T) {
	own := subscribersOf(&jobgraph.Graph{Stages: []jobgraph.Stage{{Operators: []jobgraph.Operator{
		{ID: "s", Kind: source.Kind, Config: []byte(`{"connector":"rabbitmq","options":{"url":"amqp://b","queue":"q"}}`)}}}}})
	for name, c := range map[string]struct {
		before             []subscriber
		accepted, rejected bool
	}{"new": {rejected: true}, "accepted": {accepted: true}, "already shared": {before: own}} {
		found, err := claimSubscriptions(own, c.before, map[string]string{own[0].Name: "pipeline other"}, c.accepted)
		if (err != nil) != c.rejected || (len(found) == 0) != c.rejected {
			t.Errorf("%s: got the warnings %v and the error %v", name, found, err)
		}
	}
}
