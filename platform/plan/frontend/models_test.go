package frontend

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/function/predict"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestChangingAModelsOptionsKeepsItsWaitingRows(t *testing.T) {
	const script = `CREATE TABLE reviews (body STRING) WITH ('connector' = 'topic', 'topic' = 'reviews', 'format' = 'json');
CREATE TABLE labels (label STRING) WITH ('connector' = 'topic', 'topic' = 'labels', 'format' = 'json');
CREATE MODEL m INPUT (text STRING) OUTPUT (label STRING) WITH ('provider' = 'openai', 'endpoint' = 'https://a.test/chat/completions', 'model' = 'small');
INSERT INTO labels SELECT label FROM ML_PREDICT(TABLE reviews, MODEL m, DESCRIPTOR(body));`
	plan := func(text string, before *jobgraph.Graph) (graph *jobgraph.Graph, id string) {
		s, problems := sqlfile.Parse("p", text, nil)
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		p, problems := planner.Make(s.File, revisedWorld{before: before})
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		for _, o := range p.Graph.Operators() {
			if o.Kind == predict.Kind {
				id = o.ID
			}
		}
		return p.Graph, id
	}
	before, want := plan(script, nil)
	edited := strings.NewReplacer("a.test", "b.test", "'small'", "'large', 'system-prompt' = '', 'temperature' = '0'").Replace(script)
	if _, got := plan(edited, before); got != want || got == "" {
		t.Errorf("the operator's ID changed from %q to %q", want, got)
	}

	// Without the second column, the operator continues with its previous layout.
	wide := strings.NewReplacer("(body STRING)", "(body STRING, author STRING)", "SELECT label", "SELECT label || author").Replace(script)
	before, want = plan(wide, nil)
	after, got := plan(edited, before)
	if _, o, _ := after.Operator(got); got != want || !strings.Contains(string(o.Config), "b.test") || !strings.Contains(string(o.Config), "large") {
		t.Errorf("operator %s continues as %s with %s", want, got, o.Config)
	}
}
