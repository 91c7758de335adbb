package planner_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/plan/pipelinefile"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
)

const awaitingPipeline = `pipeline: p
namespace: team
module: m
endpoints:
  risk: {url: "https://risk.test", headers: {Authorization: "Bearer ${secret:nothing}"}}
sources:
  in: {topic: in, format: json, columns: "user:utf8"}
operators:
  first: {function: score, input: in}
  second: {function: score, input: first}
sinks:
  out: {topic: out, input: second}
`

func planAwaiting(t *testing.T, text string) (*planner.Plan, []pipelinespec.Problem) {
	t.Helper()
	m, err := manifest.Parse([]byte(`{"abi":{"major":1,"minor":4},"functions":[{"name":"score","endpoints":["risk"],
 "inputs":[{"name":"in","columns":"user:utf8","key":["user"]}],"outputs":[{"name":"out","columns":"user:utf8"}]},
 {"name":"unkeyed","endpoints":["risk"],"inputs":[{"name":"in","columns":"user:utf8"}],"outputs":[{"name":"out","columns":"user:utf8"}]}]}`))
	if err != nil {
		t.Fatal(err)
	}
	f, problems := pipelinefile.Parse([]byte(text))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	return planner.Make(f, &file{topics: []string{"in", "out"}, modules: map[string]*manifest.Manifest{"m": m}})
}

func TestOperatorsShareAnEndpoint(t *testing.T) {
	plan, problems := planAwaiting(t, awaitingPipeline)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	_, op, _ := plan.Graph.Operator("second")
	var c udf.Config
	if err := json.Unmarshal(op.Config, &c); err != nil {
		t.Fatal(err)
	}
	if e := c.Endpoints["risk"]; e.Operators != 2 || e.Headers["Authorization"] != "Bearer ${secret:team/nothing}" || !udf.Awaits(op) {
		t.Errorf("endpoint %+v, states %v", e, op.State)
	}
}

func TestAnUnkeyedFunctionAwaitsInOneTask(t *testing.T) {
	plan, problems := planAwaiting(t, "parallelism: 4\n"+strings.Replace(awaitingPipeline, "score, input: first", "unkeyed, input: first", 1))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	id, op, _ := plan.Graph.Operator("second")
	if stage := plan.Graph.Stages[id]; stage.Parallelism != 1 || !udf.Awaits(op) || len(stage.Operators) != 2 {
		t.Errorf("the function and the sink must share one task: %+v", stage)
	}
}

func TestRemoteFunctionsUseAnEndpoint(t *testing.T) {
	const text = `pipeline: p
endpoints: {fn: {url: "https://fn.test", aws: {service: lambda, region: eu-west-1}}}
functions:
  remote: [{types: a/*, endpoint: fn, path: "/{function.name}"}]
`
	plan, problems := planAwaiting(t, text)
	if len(problems) > 0 || len(plan.Warnings) > 0 {
		t.Fatal(problems)
	}
	if graph, _ := json.Marshal(plan.Graph); !strings.Contains(string(graph), `"service":"lambda"`) {
		t.Errorf("graph %s", graph)
	}
	for _, c := range [][3]string{{"endpoint: fn", "endpoint: other", "does not declare"}, {"function.name", "name", "only supported placeholder"}} {
		if _, problems := planAwaiting(t, strings.Replace(text, c[0], c[1], 1)); len(problems) == 0 || !strings.Contains(problems[0].Message, c[2]) {
			t.Errorf("%s for %s: %v", c[1], c[0], problems)
		}
	}
}

func TestEndpointProblems(t *testing.T) {
	for _, c := range [][3]string{
		{"  risk:", "  other:", "uses endpoint risk, which the pipeline does not declare"},
		{"secret:nothing", "secret:missing", `secret "missing" not found`},
		{"secret:nothing", "secret:other/nothing", "invalid secret name"},
		{"https://", "https://me:password@", "must not contain credentials"},
		{"https://", "", "must start with http:// or https://"},
		{"headers:", "tls: {certificate: a, certificate_key: b}, headers:", "certificate_key is a secret"},
		{"headers:", "tls: {ca: a}, headers:", "ca option contains no certificate"},
		{"headers:", "aws: {service: lambda, access_key: a, secret_key: b}, headers:", "secret_key is a secret"},
		{"headers:", "aws: {service: lambda, access_key: a}, headers:", "must be set together"},
		{"score, input: in", "unkeyed, parallelism: 2, input: in", "runs in one task"},
		{"Authorization", "Author ization", "invalid header name"},
	} {
		if _, problems := planAwaiting(t, strings.Replace(awaitingPipeline, c[0], c[1], 1)); len(problems) == 0 || !strings.Contains(problems[0].Message, c[2]) {
			t.Errorf("%s for %s: %v", c[1], c[0], problems)
		}
	}
}
