package kubernetes

import (
	"fmt"
	"net/http"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func (f *fixture) putTopic(name, spec string) {
	f.t.Helper()
	f.cluster.Apply(f.t, f.namespace, fmt.Sprintf("{apiVersion: %s/v1, kind: Topic, metadata: {name: %s}, spec: {%s}}", group, name, spec))
}

// topic returns a topic of the default namespace, or nil.
func (f *fixture) topic(name string) *weirv1.Topic {
	f.t.Helper()
	r, err := f.Topics.GetTopic(f.t.Context(), connect.NewRequest(&weirv1.GetTopicRequest{Name: name}))
	if connect.CodeOf(err) == connect.CodeNotFound {
		return nil
	}
	Must(f.t, err)
	return r.Msg.GetTopic()
}

func TestATopicOutlivesItsResourceByDefault(t *testing.T) {
	f := newFixture(t)
	f.putTopic("orders", "name: new_orders, partitions: 3, layout: records, maxAge: 2d, maxBytes: 5Mi")
	f.expect("topics/orders", "ready", true, "")
	if o := f.topic("new_orders"); o.GetPartitions() != 3 || o.GetLayout() != weirv1.Layout_LAYOUT_RECORDS || o.GetMaxAgeMs() != 172_800_000 || o.GetMaxBytes() != 5_242_880 {
		t.Errorf("created %v", o)
	}
	f.putTopic("orders", "name: new_orders, partitions: 4")
	f.expect("topics/orders", stateRefused, false, "cannot change the partitions of topic new_orders from 3 to 4")
	f.putTopic("orders", "name: new_orders, maxAge: 90m")
	f.expect("topics/orders", "ready", true, "")
	f.remove("topics/orders")
	if o := f.topic("new_orders"); o.GetMaxAgeMs() != 5_400_000 || o.GetMaxBytes() != 0 {
		t.Errorf("after the update and the deletion of the resource, the topic is %v", o)
	}
}

func TestAResourceDeletesOnlyItsOwnUnusedTopic(t *testing.T) {
	f := newFixture(t)
	f.putTopic("events", "maxAge: 1s, deletionPolicy: Delete")
	f.expect("topics/events", stateConflict, false, adoptAnnotation)
	f.remove("topics/events")
	if o := f.topic("events"); o == nil || o.GetMaxAgeMs() != 0 {
		t.Fatalf("the foreign topic is now %v", o)
	}

	f.putTopic("out", "deletionPolicy: Delete")
	f.put("copy", copyFile, "suspend: true")
	f.expect("topics/out", "ready", true, "")
	Must(t, f.cluster.api.do(t.Context(), http.MethodDelete, f.path("topics/out"), "", nil, nil))
	f.expect("topics/out", stateDeleting, false, "used by pipeline copy")
	f.remove("pipelines/copy")
	if f.pass(); f.topic("out") != nil || f.cluster.Get(t, f.path("topics/out"), nil) {
		t.Error("the unused topic or its resource remains")
	}
}
