package e2e

import (
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
)

func TestGraphExamplesAgreeWithNetworkX(t *testing.T) {
	testseed.SkipUnlessFull(t)
	const dir = "../../../examples/19-graphs"
	byNode := func(csv string) map[string]float64 {
		values := map[string]float64{}
		for line := range strings.FieldsSeq(csv) {
			node, text, _ := strings.Cut(line, ",")
			value, err := strconv.ParseFloat(text, 64)
			if _, twice := values[node]; twice || err != nil {
				t.Fatalf("invalid or repeated row %q", line)
			}
			values[node] = value
		}
		return values
	}
	for name, tolerance := range map[string]float64{"components": 0, "shortest_paths": 0, "pagerank": 1e-4, "label_propagation": 0, "triangles": 0} {
		expected, err := os.ReadFile(filepath.Join(dir, "testdata", name+".csv"))
		if err != nil {
			t.Fatal(err)
		}
		out, err := Setup{Binary: built.binary}.Weir(t.Context(), nil, "run", filepath.Join(dir, name+".sql"), "--input", "edges="+dir+"/testdata/edges.csv", "--output", "-")
		if err != nil {
			t.Fatal(err)
		}
		got, want := byNode(out), byNode(string(expected))
		if len(got) != len(want) {
			t.Errorf("%s: %d nodes, want %d", name, len(got), len(want))
		}
		for node, value := range want {
			if have, ok := got[node]; !ok || math.Abs(have-value) > tolerance*value {
				t.Errorf("%s: node %s has %v, want %v", name, node, have, value)
			}
		}
	}
}
