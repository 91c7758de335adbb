package udf

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/operatortest"
)

func TestSuspendedHandlersAreDescribed(t *testing.T) {
	r := openAwaiting(t, plan{function: "cached", inputs: []string{"n:int64,k:utf8"}})
	for range 3 {
		r.send(0, operatortest.Of(1, int64(21), "a"))
	}
	var got []string
	for _, e := range r.barrier() {
		if text, ok := DescribeQueue(e.State, e.Value); ok {
			got = append(got, text)
		}
	}
	want := `{"awaiting":["POST /token on endpoint api"],"started":"1970-01-01T00:00:00Z","queued":2,"module":"` + goModule + `"}`
	if !slices.Equal(got, []string{want}) {
		t.Errorf("got %q, want %q", got, want)
	}
}
