package deploy

import (
	"testing"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
)

func TestATopicPatternThatMatchesTheSinkIsRejected(t *testing.T) {
	for options, want := range map[string]int{
		"'brokers' = 'a:1', 'topic' = 'in-copy'": 1, "'brokers' = 'b:1', 'topic' = 'in-copy'": 0, "'brokers' = 'a:1', 'topic' = 'main-copy'": 0,
	} {
		const table = " (id INT) WITH ('connector' = 'kafka', 'format' = 'json', "
		script := "SET 'pipeline.name' = 'p'; CREATE TABLE i" + table + "'brokers' = 'a:1', 'topic-pattern' = 'in-.*');" +
			"CREATE TABLE o" + table + options + "); INSERT INTO o SELECT * FROM i;"
		p := &plan{definition: &definition{compiled: &pipelinespec.Pipeline{}}, Plan: revise(t, nil, script).Plan}
		if _, err := p.rejectNew(resultsOf(p.Graph), topicLoops); (err != nil) != (want > 0) {
			t.Errorf("%s: got %v, want %d problems", options, err, want)
		}
		p.oldGraph = p.Graph
		if got, err := p.rejectNew(resultsOf(p.Graph), topicLoops); err != nil || len(got) != want {
			t.Errorf("%s: a stored pipeline has the warnings %v and the error %v, want %d warnings", options, got, err, want)
		}
	}
}
