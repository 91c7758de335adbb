package sqlfile_test

import (
	"testing"
	"time"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

func TestAScriptSetsWhenItsPipelineSleeps(t *testing.T) {
	const text = `CREATE TABLE a (n BIGINT) WITH ('connector' = 'topic', 'topic' = 'a', 'format' = 'json');
CREATE TABLE b (n BIGINT) WITH ('connector' = 'topic', 'topic' = 'b', 'format' = 'json');
INSERT INTO b SELECT n FROM a;`
	for set, want := range map[string]time.Duration{"": 0, "SET 'pipeline.sleep' = 'never';": pipelinespec.NoLimit, "SET 'pipeline.sleep' = '2 min';": 2 * time.Minute} {
		script, problems := sqlfile.Parse("p", set+text, nil)
		if len(problems) > 0 || script.File.SleepAfter != want {
			t.Errorf("%s: %v, %v, want %s", set, script, problems, want)
		}
	}
	for _, value := range []string{"soon", "10 ms", ""} {
		if _, problems := sqlfile.Parse("p", "SET 'pipeline.sleep' = '"+value+"';"+text, nil); len(problems) != 1 || problems[0].Hint != "use never, or a duration of at least 1 s" {
			t.Errorf("%q: %v", value, problems)
		}
	}
}
