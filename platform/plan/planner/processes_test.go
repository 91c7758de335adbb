package planner

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// The code of a process can change between a row and its retraction, so the results must be stored.
func TestTheResultsOfAProcessAreStoredForRetractions(t *testing.T) {
	for _, c := range []struct {
		query  string
		stored bool
	}{
		{"SELECT fee(d, k, v) FROM appended", false},
		{"SELECT SUM(fee(d, k, v)) FROM appended", false},
		{"SELECT fee(d, k, v) FROM updated", true},
		{"SELECT d FROM updated WHERE fee(d, k, v) > 1", true},
		{"SELECT MAX(fee(d, 'DE', v)) FROM updated", true},
		{"SELECT fee(d, 'DE', v) FROM updated GROUP BY fee(d, 'DE', v)", true},
		{"SELECT fee(MAX(d), k, 1) FROM appended GROUP BY k", true},
		{"SELECT MAX(fee(a.d, 'DE', b.v)) FROM updated a JOIN appended b ON a.v = b.v", true},
	} {
		script, problems := sqlfile.Parse("p", fmt.Sprintf(`CREATE TABLE appended (k STRING, v INT, d DECIMAL(10, 2)) WITH ('connector' = 'topic', 'topic' = 'a', 'format' = 'json');
CREATE TABLE updated (k STRING PRIMARY KEY NOT ENFORCED, v INT, d DECIMAL(10, 2)) WITH ('connector' = 'topic', 'topic' = 'u', 'format' = 'json');
CREATE TABLE out (v DECIMAL(38, 2)) WITH ('connector' = 'topic', 'topic' = 'out', 'format' = 'changelog-json');
CREATE %s WITH ('process.url' = 'http://127.0.0.1:8000', 'process.token' = '${secret:token}');
INSERT INTO out %s`, feeOf, c.query), nil)
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		w := world(t, "").(oneModule)
		w.manifest.Process = &manifest.Process{URL: "http://127.0.0.1:8000", Token: "local", Local: true}
		p, problems := Make(script.File, w)
		if len(problems) > 0 {
			if !strings.Contains(c.query, "JOIN") || !strings.Contains(problems[0].Error(), "its code can change") {
				t.Errorf("%s: %v", c.query, problems)
			}
			continue
		}
		stored := false
		for _, o := range p.Graph.Operators() {
			stored = stored || strings.HasPrefix(o.ID, rememberedPrefix)
		}
		if stored != c.stored {
			t.Errorf("%s: the results are stored: %v", c.query, stored)
		}
	}
}
