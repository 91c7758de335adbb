package local

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/store/modules/onnx/onnxtest"
)

func TestPredictWithALocalModel(t *testing.T) {
	dir := t.TempDir()
	for name, model := range map[string][]byte{"linear.onnx": onnxtest.Linear(1, 10), "risk.onnx": onnxtest.Classifier()} {
		if err := os.WriteFile(filepath.Join(dir, name), model, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const declarations = `CREATE TABLE payments (id INT, amount DECIMAL(6, 2), country STRING, pair ARRAY<DOUBLE>) WITH ('connector' = 'topic', 'topic' = 'payments');
CREATE MODEL linear INPUT (a FLOAT, b FLOAT) OUTPUT (score DOUBLE) WITH ('provider' = 'onnx', 'model' = 'DIR/linear.onnx');
CREATE MODEL vector INPUT (features ARRAY<FLOAT>) OUTPUT (id FLOAT) WITH ('provider' = 'onnx', 'model' = 'DIR/linear.onnx');
CREATE MODEL risk INPUT (country STRING, amount FLOAT) OUTPUT (label STRING, scores MAP<STRING, FLOAT>) WITH ('provider' = 'ONNX', 'model' = 'DIR/risk.onnx');
`
	const payments = `{"id":1,"amount":-2.5,"country":"US","pair":[1,2]}
{"id":2,"amount":-4,"country":"DE","pair":null}
{"id":3,"amount":1,"country":"FR","pair":[1]}
{"id":4,"amount":2,"country":null,"pair":[3,4]}
`
	for query, want := range map[string]string{
		"SELECT score FROM ML_PREDICT(TABLE payments, MODEL linear, DESCRIPTOR(id, amount))":                            `{"score":-24} {"score":-38} {"score":13} {"score":24}`,
		"SELECT id0 FROM ML_PREDICT(TABLE payments, MODEL vector, DESCRIPTOR(pair))":                                    `{"id0":21} {"id0":null} {"id0":43} dead letter`,
		"SELECT id0 FROM ML_PREDICT(TABLE payments, MODEL vector, DESCRIPTOR(pair)) WHERE id <> 3 AND id0 > 30":         `{"id0":43}`,
		"SELECT label, scores['high'] AS high FROM ML_PREDICT(TABLE payments, MODEL risk, DESCRIPTOR(country, amount))": `{"label":"high","high":7.5} {"label":"low","high":-4} {"label":null,"high":null} dead letter`,
		"SET 'execution.runtime-mode' = 'streaming'; CREATE VIEW totals AS SELECT COUNT(*) AS n, SUM(id) AS total FROM payments;" +
			"SELECT score FROM ML_PREDICT(TABLE totals, MODEL linear, DESCRIPTOR(n, total)) WHERE score > 100": `"score":104`,
		"SELECT * FROM ML_PREDICT(TABLE payments, MODEL linear, DESCRIPTOR(id))":          "model linear takes 2 columns, but DESCRIPTOR lists 1",
		"SELECT * FROM ML_PREDICT(TABLE payments, MODEL linear, DESCRIPTOR(id, country))": "input b of model linear has type FLOAT, but column country has type STRING",
		"CREATE MODEL short INPUT (a FLOAT) OUTPUT (y FLOAT) WITH ('provider' = 'onnx', 'model' = 'DIR/linear.onnx');" +
			"SELECT y FROM ML_PREDICT(TABLE payments, MODEL short, DESCRIPTOR(id))": "model short: input features takes 2 values, but there are 1 columns",
		"CREATE FUNCTION f(a INT) RETURNS INT LANGUAGE WASM AS 'DIR/linear.onnx#predict'; SELECT f(id) FROM payments": "module linear is an ONNX model",
	} {
		got := runScript(t, strings.ReplaceAll(declarations+query, "DIR", dir), map[string]Input{"": lines(payments)})
		if i := slices.Index(got, "dead letter"); i >= 0 {
			got = append(slices.Delete(got, i, i+1), "dead letter")
		}
		if all := strings.Join(got, " "); all != want && (strings.HasPrefix(want, "{") || !strings.Contains(all, want)) {
			t.Errorf("%s:\ngot  %s\nwant %s", query, all, want)
		}
	}
}
