package frontend_test

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/plan/frontend"
)

func TestEachQuestionIsAskedWithWhatWasSaidBefore(t *testing.T) {
	for text, want := range map[string][]string{
		"SET 'a' = 'b'; SELECT 1":  {"SET 'a' = 'b'; SELECT 1"},
		"SELECT 'é';\nSELECT 2;\n": {"SELECT 'é'", "          ;\nSELECT 2"},
		"CREATE VIEW v AS SELECT 1; DESCRIBE v; SET 'a' = 'b'; SELECT * FROM v": {
			"CREATE VIEW v AS SELECT 1; DESCRIBE v", "CREATE VIEW v AS SELECT 1;           ; SET 'a' = 'b'; SELECT * FROM v"},
		"SELECT 1; SELECT FROM": {"SELECT 1; SELECT FROM"},
	} {
		if got := frontend.Questions(text); !slices.Equal(got, want) {
			t.Errorf("%q\ngives %q\nwant  %q", text, got, want)
		}
	}
}
