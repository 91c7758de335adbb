package deploy

import (
	"testing"
)

func TestATopicPatternThatMatchesTheSinkCausesAWarning(t *testing.T) {
	for options, want := range map[string]int{
		"'brokers' = 'a:1', 'topic' = 'in-copy'": 1, "'brokers' = 'b:1', 'topic' = 'in-copy'": 0, "'brokers' = 'a:1', 'topic' = 'main-copy'": 0,
	} {
		const table = " (id INT) WITH ('connector' = 'kafka', 'format' = 'json', "
		script := "SET 'pipeline.name' = 'p'; CREATE TABLE i" + table + "'brokers' = 'a:1', 'topic-pattern' = 'in-.*');" +
			"CREATE TABLE o" + table + options + "); INSERT INTO o SELECT * FROM i;"
		p := revise(t, nil, script)
		if got := topicLoopWarnings(resultsOf(p.Graph)); len(got) != want {
			t.Errorf("%s: got the warnings %v, want %d", options, got, want)
		}
	}
}
