package deploy

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/planversion"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestAutomaticOptionsChangeOnlyOnRequest(t *testing.T) {
	const text = `SET 'pipeline.name' = 'p';
CREATE TABLE a (id INT, f DOUBLE, d DATE) WITH ('connector' = 'topic', 'topic' = 'a', 'format' = 'changelog-json');
CREATE TABLE o (id INT, f DOUBLE, d DATE) WITH ('connector' = 'topic', 'topic' = 'o', 'format' = 'changelog-json');
INSERT INTO o SELECT * FROM a;`
	for topic, option := range map[string]string{"'a'": "flexible_dates", "'o'": "non_finite_strings"} {
		enabled := strings.Replace(text, topic, topic+", '"+option+"' = 'true'", 1)
		stale := func(before *jobgraph.Graph, text string) bool {
			return revise(t, before, text, planversion.V3).outcomes[0].stale
		}
		fresh, released := revise(t, nil, text, planversion.V3).Graph, revise(t, nil, text, planversion.V2).Graph
		replanned := revise(t, released, text, planversion.V3).Graph
		got := []bool{stale(fresh, enabled), stale(released, text), stale(replanned, text), stale(replanned, enabled), stale(fresh, strings.Replace(enabled, "true", "false", 1))}
		if want := []bool{false, false, false, true, true}; !slices.Equal(got, want) {
			t.Errorf("%s: the edits leave stale results: got %v, want %v", option, got, want)
		}
	}
}
