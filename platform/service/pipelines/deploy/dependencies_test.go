package deploy

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/registry"
)

func TestTheDependenciesOfResults(t *testing.T) {
	const (
		sinks = `CREATE TABLE keyed (k BIGINT, v DOUBLE, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'keyed');
CREATE TABLE changelog (k BIGINT, v DOUBLE) WITH ('connector' = 'topic', 'topic' = 'changelog', 'format' = 'changelog-json');
CREATE TABLE appended (k BIGINT, v DOUBLE) WITH ('connector' = 'topic', 'topic' = 'appended');`
		hourly = " FROM TABLE(TUMBLE(TABLE a, DESCRIPTOR(ts), INTERVAL '1' HOUR)) GROUP BY window_start, window_end"
		top    = " FROM (SELECT id, other, ROW_NUMBER() OVER (ORDER BY other) AS n FROM a2) WHERE n <= 3"
		ttl    = "SET 'table.exec.state.ttl' = '1 d';"
	)
	for _, c := range []struct {
		settings, insert, want string
		keysRepeat             bool
	}{
		{insert: "keyed SELECT a.id, SUM(b.id) FROM a JOIN b ON a.id = b.id GROUP BY a.id", keysRepeat: true},
		{insert: "keyed SELECT id, LAST_VALUE(other) FROM a2 GROUP BY id", want: registry.ArrivalOrder, keysRepeat: true},
		{insert: "keyed SELECT id, LAST_VALUE(other) FROM a2 GROUP BY id HAVING LAST_VALUE(other) > 1", want: registry.ArrivalOrder},
		{insert: "keyed SELECT LAST_VALUE(other), id FROM a2 GROUP BY id", want: registry.ArrivalOrder + ", " + registry.LastRowOfKey},
		{insert: "keyed SELECT n, id" + top, want: registry.ArrivalOrder + ", " + registry.LastRowOfKey, keysRepeat: true},
		{insert: "keyed SELECT id, other" + top, want: registry.ArrivalOrder + ", " + registry.LastRowOfKey},
		{insert: "changelog SELECT id, other" + top, want: registry.ArrivalOrder},
		{insert: "changelog SELECT id, other" + strings.Replace(top, "BY other", "BY other, id", 1)},
		{insert: "keyed SELECT id, RAND() FROM a", want: registry.ImpureFunction, keysRepeat: true},
		{insert: "keyed SELECT id, 1 FROM a WHERE RAND() > 0.5", want: registry.ImpureFunction},
		{insert: "keyed SELECT HOUR(window_start), SUM(id)" + hourly, want: registry.LateRows, keysRepeat: true},
		{insert: "keyed SELECT HOUR(window_start), COUNT(DISTINCT id)" + hourly, want: registry.LateRows, keysRepeat: true},
		{insert: "keyed SELECT SUM(id), 1" + hourly, want: registry.LateRows},
		{insert: "keyed SELECT HOUR(window_start), SUM(id)" + strings.Replace(hourly, "TUMBLE", "SESSION", 1), want: registry.LateRows},
		{settings: ttl, insert: "keyed SELECT id, COUNT(*) FROM a GROUP BY id", want: registry.StateTTL, keysRepeat: true},
		{settings: ttl, insert: "keyed SELECT a.id, 1 FROM a JOIN b ON a.id = b.id", want: registry.StateTTL},
		{insert: "keyed SELECT id, SUM(CAST(other AS DOUBLE)) FROM a2 GROUP BY id", keysRepeat: true},
		{insert: "changelog SELECT id, SUM(CAST(other AS DOUBLE)) FROM a2 GROUP BY id", want: registry.Rounding},
		{insert: "appended SELECT id, RAND() FROM a"},
		{insert: "appended SELECT HOUR(window_start), SUM(id)" + hourly},
		{insert: "appended SELECT id, SUM(id) OVER (ORDER BY ts) FROM a", want: registry.ArrivalOrder + ", " + registry.LateRows},
	} {
		r := resultsOf(revise(t, nil, c.settings+timedTables+sinks+"INSERT INTO "+c.insert).Graph)[0]
		_, keysRepeat := r.repeatsKeys()
		if got := strings.Join(r.dependencies(), ", "); got != c.want || keysRepeat != c.keysRepeat {
			t.Errorf("%s\ndepends on %q, repeats its keys: %t; want %q, %t", c.insert, got, keysRepeat, c.want, c.keysRepeat)
		}
	}
}
