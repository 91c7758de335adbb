package diagnose

import (
	"slices"
	"testing"
)

func TestMemoryIsReportedBeforeTheLimitIsReached(t *testing.T) {
	for m, want := range map[Memory][]Reason{
		{}:                               nil,
		{Used: 81, Limit: 100}:           nil,
		{Used: 90, Limit: 100}:           {NearMemoryLimit},
		{Used: 5, Limit: 100, OnDisk: 7}: {StateOnDisk},
	} {
		var got []Reason
		for _, c := range Explain(&Facts{Name: "p", Wanted: true, State: "running", Memory: m})[1:] {
			got = append(got, c.Kind)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%+v: got %v, want %v", m, got, want)
		}
	}
}
