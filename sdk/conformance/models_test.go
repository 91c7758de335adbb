package conformance_test

import (
	"bytes"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/store/modules/onnx/onnxtest"
	"github.com/weirstream/weir/platform/tools/local"
	"github.com/weirstream/weir/platform/tools/modulefile"
)

func TestMistakesWithModelsAreReported(t *testing.T) {
	script(t, "python.wasm", modulefile.InterpreterVariable, "")
	if _, err := exec.LookPath("python3"); err != nil {
		skip(t, "python3 is missing")
	}
	// The slow model takes minutes for 100,000 rows.
	slow := [][]byte{onnxtest.Input("x", onnxtest.Float32, 1), onnxtest.Node("", "Concat", slices.Repeat([]string{"x"}, 500), []string{"0"}, onnxtest.Attributes{"axis": 1})}
	for i := range 1000 {
		slow = append(slow, onnxtest.Node("", "Tanh", []string{fmt.Sprint(i)}, []string{fmt.Sprint(i + 1)}, nil))
	}
	slow = append(slow, onnxtest.Node("", "ReduceMax", []string{"1000"}, []string{"y"}, nil), onnxtest.Output("y"))
	for _, c := range []struct {
		model, call, want string
		sandboxOnly       bool
	}{
		{"missing.onnx", "m.predict([1])", "missing.onnx", false},
		{"conv.onnx", "m.predict([1])", `"Conv"`, false},
		{"risk.onnx", "m.predict([1])", "#label, #scores", false},
		{"risk.onnx#label", "m.predict([1])", "ValueError: model risk.onnx#label: expected 1 numbers and 1 strings, got 1 and 0", false},
		{"risk.onnx#label", `weir.Model("risk.onnx#scores").predict([1, "DE"])`, "does not declare the model", false},
		{"slow.onnx", "m._evaluate(100_000, [0.5] * 100_000)", "call_timeout", true},
	} {
		dir := t.TempDir()
		put(t, filepath.Join(dir, "assets/risk.onnx"), onnxtest.Classifier())
		put(t, filepath.Join(dir, "assets/conv.onnx"), onnxtest.Model(onnxtest.Node("", "Conv", nil, nil, nil)))
		put(t, filepath.Join(dir, "assets/slow.onnx"), onnxtest.Model(slow...))
		module := filepath.Join(dir, "score.py")
		put(t, module, fmt.Appendf(nil, `import dataclasses, weir
Row = dataclasses.make_dataclass("Row", [("amount", float)])
m = weir.Model(%q)
@weir.map
def predict(row: Row) -> Row:
    return Row(%s[0])
`, c.model, c.call))
		texts := [][]byte{bytes.ReplaceAll(read(t, "cases/predict/pipeline.yaml"), []byte("MODULE"), []byte(module))}
		if !c.sandboxOnly {
			texts = append(texts, withProcess("pipeline.yaml", texts[0]))
		}
		for _, text := range texts {
			var got strings.Builder
			put(t, filepath.Join(dir, "pipeline.yaml"), text)
			err := local.Run(t.Context(), local.Options{
				Pipeline: filepath.Join(dir, "pipeline.yaml"),
				Inputs: map[string]local.Input{"": func() (io.ReadCloser, error) {
					return io.NopCloser(strings.NewReader(`{"amount":1,"country":"DE"}`)), nil
				}},
				Write: func(_ string, line []byte) error { got.Write(line); return nil },
			})
			if fmt.Fprint(&got, err); !strings.Contains(got.String(), c.want) {
				t.Errorf("%s of %s: got %s, want %s", c.call, c.model, &got, c.want)
			}
		}
	}
}
