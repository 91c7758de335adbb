package sqlfile_test

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/sqlfile"
)

var update = flag.Bool("update", false, "rewrite the files in testdata/plans")

// optionsDigest matches the name of a table with an OPTIONS hint. Its suffix can depend on the path of the tables.
var optionsDigest = regexp.MustCompile(`(Scan \w+)_[0-9a-f]{8}\b`)

func allCases(t *testing.T) []aCase {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(casesDir, "*", "*.case"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("found %d cases: %v", len(paths), err)
	}
	cases := make([]aCase, len(paths))
	for i, path := range paths {
		cases[i] = readCase(t, casesDir, path)
	}
	return cases
}

// plannedModes returns the modes in which a case returns rows. Batch mode is included only if the query can
// contain a join, or has no streaming plan.
func (c *aCase) plannedModes(t *testing.T) (modes []string) {
	t.Helper()
	for _, mode := range []string{"streaming", "batch"} {
		if c.answers[mode] == "" || len(modes) > 0 && !strings.Contains(c.sql, "JOIN") {
			continue
		}
		if refused, _, _ := expected(t, c.answers[mode]); refused == "" {
			modes = append(modes, mode)
		}
	}
	return modes
}

// planTrees returns the optimized plans of a case in each mode in which they differ.
func (c *aCase) planTrees(t *testing.T, title string) (trees string) {
	t.Helper()
	previous := ""
	for _, mode := range c.plannedModes(t) {
		script, problems := sqlfile.Parse("test", c.script(t, mode, 1), nil)
		if len(problems) > 0 {
			continue // TestCases reports whether that is an error
		}
		tree := ""
		for _, plan := range script.Plans {
			tree += optionsDigest.ReplaceAllString(plan.Tree(), "$1")
		}
		if shape := strings.ReplaceAll(tree, " *\n", "\n"); shape != previous {
			trees += fmt.Sprintf("# %s (%s)\n%s", title, mode, tree)
			previous = shape
		}
	}
	return trees
}

// The plans are in testdata/plans, one file per directory of cases. A change can cost the next edit of a pipeline its state.
func TestGoldenPlans(t *testing.T) {
	plans := map[string]string{}
	for _, c := range allCases(t) {
		topic, name, _ := strings.Cut(c.name, "/")
		plans[topic] += c.planTrees(t, name)
	}
	maps.DeleteFunc(plans, func(_, trees string) bool { return trees == "" })
	for topic, got := range plans {
		path := filepath.Join("testdata", "plans", topic+".txt")
		if *update {
			if err := os.WriteFile(path, []byte(got), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for plan := range strings.SplitSeq("\n"+got, "\n# ") {
			if !strings.Contains(string(want)+"# ", "# "+strings.TrimSuffix(plan, "\n")+"\n# ") && plan != "" {
				t.Errorf("%s does not contain this plan; if it is intended, run the test with -update:\n# %s", path, plan)
			}
		}
	}
}
