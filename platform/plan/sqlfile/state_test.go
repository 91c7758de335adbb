package sqlfile

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// asked records which state a script reads.
type asked struct{ pipeline, operator, at string }

func (*asked) Columns(string) ([]query.Field, bool, error) { return nil, false, nil }
func (*asked) Names() []string                             { return nil }
func (*asked) View(string) ([]query.Field, []string, bool, error) {
	return nil, nil, false, nil
}

func (a *asked) State(pipeline, operator, at string) ([]query.Field, error) {
	a.pipeline, a.operator, a.at = pipeline, operator, at
	return []query.Field{{Name: "key", Type: sqltype.String()}}, nil
}

func TestStateIsReadAsOfACheckpointOrASavepoint(t *testing.T) {
	for sql, want := range map[string]asked{
		"SELECT key FROM STATE('sales', 'counter')":                                  {"sales", "counter", ""},
		"SELECT key FROM STATE('sales', 'counter') FOR SYSTEM_TIME AS OF 's3' AS s":  {"sales", "counter", "s3"},
		"SELECT key FROM STATE('sales', 'counter') FOR SYSTEM_TIME AS OF 17":         {"sales", "counter", "17"},
		"SELECT key FROM STATE('sales', 'counter', 17) WHERE key = 'a' ORDER BY key": {"sales", "counter", "17"},
	} {
		got := &asked{}
		if _, problems := ParseOnce("q", sql, got); len(problems) > 0 || *got != want {
			t.Errorf("%s reads %+v: %v", sql, *got, problems)
		}
	}
	if _, problems := ParseOnce("q", "SELECT key FROM STATE('sales', 'counter') FOR SYSTEM_TIME AS OF NOW()", &asked{}); len(problems) == 0 || !strings.Contains(problems[0].Hint, "FOR SYSTEM_TIME AS OF with a checkpoint number") {
		t.Errorf("a time is taken: %v", problems)
	}
}
