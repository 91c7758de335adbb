package deploy

import (
	"fmt"
	"strings"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

func TestABackfillWithAModelRequiresConsent(t *testing.T) {
	const (
		tables = `SET 'pipeline.name' = 'p';
CREATE TABLE s (text STRING) WITH ('connector' = 'topic', 'topic' = 's');
CREATE MODEL m INPUT (text STRING) OUTPUT (label STRING) WITH ('provider' = 'openai', 'endpoint' = 'https://a.test/chat/completions', 'model' = 'small');
CREATE MATERIALIZED VIEW v AS `
		plain     = tables + "SELECT text AS label FROM s;"
		predicted = tables + "SELECT label FROM ML_PREDICT(TABLE s, MODEL m, DESCRIPTOR(text));"
	)
	for _, e := range []revision{{plain, predicted, "does not wait"}, {predicted, plain, "does not wait"}, {plain, plain, ""}} {
		was := revise(t, nil, e.old).Graph
		view := revise(t, was, e.now).outcomes[0]
		for _, accepted := range []bool{false, true} {
			b := rebuildThatAccepts(accepted)
			err := new(Service).checkPendingWork(t.Context(), b, view)
			if (err != nil) != (e.want != "" && !accepted) || !strings.Contains(fmt.Sprint(err, b.warnings), e.want) {
				t.Errorf("from %s\nto %s\ngot the error %v and the warnings %v, want %q", e.old, e.now, err, b.warnings, e.want)
			}
		}
	}
}

func TestABackfillWithTheTimersOrEndpointsOfAKeyedFunctionRequiresConsent(t *testing.T) {
	const (
		function  = `{"abi":{"major":1,"minor":5},"functions":[{"name":"f","inputs":[{"name":"in","columns":"id:int32","key":["id"]}]%s}]}`
		timers    = `,"timers":[{"name":"t","kind":"event"}]`
		endpoints = `,"endpoints":["e"]`
		appended  = "INSERT INTO o SELECT id FROM a"
		view      = "CREATE MATERIALIZED VIEW v AS SELECT id FROM a"
	)
	module := strings.Repeat("1", 64)
	for _, c := range []struct{ declared, query, want string }{
		{"", appended, ""},
		{timers, view, ""},
		{timers, appended, "the timers of"},
		{endpoints, view, "the requests of"},
		{endpoints + timers, appended, "the requests of"},
	} {
		ctx, err := pipelines.WithLocalModules(t.Context(), []*weirv1.LocalModule{{Name: "m", Digest: module, ManifestJson: fmt.Sprintf(function, c.declared)}})
		if err != nil {
			t.Fatal(err)
		}
		without := resultsOf(revise(t, nil, timedTables+c.query).Graph)[0]
		with := *without
		with.upstream = append(with.upstream, &jobgraph.Operator{ID: "f", Kind: udf.Kind, Config: fmt.Appendf(nil, `{"module":%q,"function":"f"}`, module)})
		s := &Service{Service: &pipelines.Service{}}
		for _, o := range []outcome{{result: &with, previous: without}, {result: without, previous: &with}} {
			if err := s.checkPendingWork(ctx, rebuildThatAccepts(false), o); (err != nil) != (c.want != "") || !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("%s with %q: got the error %v, want %q", c.query, c.declared, err, c.want)
			}
			b := rebuildThatAccepts(true)
			if err := s.checkPendingWork(ctx, b, o); err != nil || len(b.warnings) > 1 || !strings.Contains(fmt.Sprint(b.warnings), c.want) {
				t.Errorf("%s with %q and consent: got %v and the warnings %v, want one with %q", c.query, c.declared, err, b.warnings, c.want)
			}
		}
	}
}

func rebuildThatAccepts(losses bool) *rebuild {
	return &rebuild{comparison: &comparison{plan: &plan{planOptions: planOptions{acceptsLoss: losses}}}}
}
