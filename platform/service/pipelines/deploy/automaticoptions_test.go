package deploy

import (
	"bytes"
	"slices"
	"strings"
	"testing"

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
			return revise(t, before, text).outcomes[0].stale
		}
		fresh, without := revise(t, nil, text).Graph, revise(t, nil, text).Graph
		for _, o := range without.Operators() { // as an earlier release has planned it
			o.Config = bytes.ReplaceAll(bytes.ReplaceAll(o.Config, []byte(`"`+option+`":"true",`), nil), []byte(`"`+option+`":true,`), nil)
		}
		replanned := revise(t, without, text).Graph
		got := []bool{stale(fresh, enabled), stale(without, text), stale(replanned, text), stale(replanned, enabled), stale(fresh, strings.Replace(enabled, "true", "false", 1))}
		if want := []bool{false, false, false, true, true}; !slices.Equal(got, want) {
			t.Errorf("%s: the edits leave stale results: got %v, want %v", option, got, want)
		}
	}
}
