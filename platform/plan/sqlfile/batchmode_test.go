package sqlfile_test

import (
	"slices"
	"strings"
	"testing"
)

func TestBatchOperatorsRequireBoundedInput(t *testing.T) {
	const script = `SET 'execution.runtime-mode' = 'batch';
CREATE TABLE a (id BIGINT) WITH ('connector' = 'datagen', 'number-of-rows' = '10');
CREATE TABLE b (id BIGINT, v BIGINT) WITH ('connector' = 'datagen', 'number-of-rows' = '20');
SELECT a.id, SUM(b.v) AS total FROM a LEFT JOIN b ON a.id = b.id GROUP BY a.id`
	for name, c := range map[string]struct{ sql, want string }{
		"bounded":   {script, "hash_aggregate hash_join partial_aggregate"},
		"unbounded": {strings.Replace(script, ", 'number-of-rows' = '20'", "", 1), "equijoin group"},
	} {
		var kinds []string
		for _, op := range graphOf(t, c.sql, 1).Operators() {
			if !slices.Contains([]string{"source", "calc", "sink"}, op.Kind) {
				kinds = append(kinds, op.Kind)
			}
		}
		slices.Sort(kinds)
		if got := strings.Join(kinds, " "); got != c.want {
			t.Errorf("%s: got operators %q, want %q", name, got, c.want)
		}
	}
}
