package sqlfile_test

import (
	"testing"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

func TestALimitPrecedesAModelUnlessItDependsOnThePrediction(t *testing.T) {
	const script = members + `CREATE MODEL m INPUT (s STRING) OUTPUT (p STRING) WITH ('provider' = 'openai', 'endpoint' = 'https://example.com/v1/chat/completions', 'model' = 'm');
SELECT id AS k, UPPER(p) FROM ML_PREDICT(TABLE t, MODEL m, DESCRIPTOR(s)) `
	for clauses, want := range map[string]int64{"LIMIT 2": 2, "WHERE g = 1 ORDER BY k DESC LIMIT 2 OFFSET 1": 3, "WHERE p = 'x' LIMIT 2": 0, "ORDER BY p LIMIT 2": 0} {
		compiled, problems := sqlfile.ParseOnce("p", script+clauses, nil)
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		var got int64
		compiled.Plans[0].Walk(func(r *query.Relation) {
			isModel := func(r *query.Relation) bool { _, ok := r.Op.(*query.Predict); return ok }
			if limit, ok := r.Op.(*query.Rank); ok && !r.Contains(isModel) {
				got = limit.Last
			}
		})
		if got != want {
			t.Errorf("%s: the input of the model is limited to %d rows, want %d", clauses, got, want)
		}
	}
	if _, err := jobGraph(script+"LIMIT 2", nil); err != nil {
		t.Errorf("in streaming mode: %v", err)
	}
}
