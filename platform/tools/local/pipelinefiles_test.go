package local

import (
	"slices"
	"strings"
	"testing"
)

func TestAPipelineFileDoesNotSubtractAnUnmatchedDelete(t *testing.T) {
	const file = `pipeline: p
sources: {in: {topic: in, format: debezium-json, columns: "id:int32,k:utf8,amount:int32"}}
operators:
  slim: {kind: project, input: in, config: {columns: [k, amount]}}
  sums: {kind: aggregate, input: slim, key: [k], config: {emit: changelog, aggregates: [{fn: sum, column: amount, as: total}]}}
  copy: {kind: project, input: in, config: {columns: [id]}}
sinks:
  sums: {topic: sums, input: sums, format: changelog-json}
  copy: {topic: copy, input: copy, format: changelog-json}
`
	const changes = `{"op":"c","after":{"id":1,"k":"a","amount":10}}
{"op":"c","after":{"id":2,"k":"a","amount":20}}
{"op":"c","after":{"id":3,"k":"a","amount":300}}
{"op":"d","before":{"id":99,"k":"a","amount":10}}
{"op":"d","before":{"id":2,"k":"a","amount":20}}
`
	for settings, want := range map[string]string{"": `"total":310`, "check_retractions: false\n": `"total":300`} {
		out, _ := run(t, file+settings, map[string]string{"in": changes}) // a dead letter is an error
		if sums := out["sums"]; len(sums) == 0 || !strings.Contains(sums[len(sums)-1], want) || len(out["copy"]) != 5 {
			t.Errorf("%q: got %q, want %s and a copy of all changes", settings, out, want)
		}
	}
}

func TestTheArithmeticOfAPipelineFileIsExact(t *testing.T) {
	const file = `pipeline: p
sources: {in: {topic: in, format: json, columns: "k:utf8,n:int32,at:timestamp", event_time: at}}
operators:
  spread: {kind: window, input: in, key: [k], config: {window: tumbling, size: 1h, time: at, aggregates: [{fn: var_pop, column: n, as: v}]}}
  pairs: {kind: join, inputs: [in, in], key: [k], config: {right_prefix: r_, where: "n * r_n * 1000000000 < 0"}}
sinks:
  spread: {topic: spread, input: spread, format: json}
  pairs: {topic: pairs, input: pairs, format: json}
`
	out, _ := run(t, file, map[string]string{"in": `{"k":"a","n":1,"at":"2026-01-01T00:00:00Z"}` + "\n" + `{"k":"a","n":2,"at":"2026-01-01T00:00:01Z"}` + "\n"})
	if !slices.ContainsFunc(out["spread"], func(row string) bool { return strings.Contains(row, `"v":0.25`) }) || len(out["pairs"]) > 0 {
		t.Errorf("got %q, want the variance 0.25 and no pairs", out)
	}
}
