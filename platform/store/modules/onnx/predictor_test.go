package onnx

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/platform/store/modules/onnx/onnxtest"
)

func request(rows int, values ...any) []byte {
	var numbers []byte
	texts := []byte("\x01\x00\x00\x00m")
	for _, value := range values {
		switch value := value.(type) {
		case string:
			texts = append(le.AppendUint32(texts, uint32(len(value))), value...)
		case bool:
			numbers = le.AppendUint64(numbers, math.Float64bits(truth(value)))
		case float64:
			numbers = le.AppendUint64(numbers, math.Float64bits(value))
		default:
			numbers = le.AppendUint64(numbers, math.Float64bits(math.NaN()))
		}
	}
	return append(append(le.AppendUint32(le.AppendUint32(nil, uint32(rows)), uint32(len(numbers)/8)), numbers...), texts...)
}

// predict returns the values of a response, or its error.
func predict(p *Predictor, encoded []byte, output int) (values []any, _ error) {
	r, err := ParseRequest(encoded)
	if err != nil {
		return nil, err
	}
	response, err := p.Predict(nil, r, output, func() error { return nil })
	for kind, body := le.Uint32(response), response[8:]; len(body) > 0; {
		switch kind {
		case abi.PredictionError:
			return nil, errors.New(string(body))
		case abi.PredictionText:
			values, body = append(values, string(body[4:4+le.Uint32(body)])), body[4+le.Uint32(body):]
		case abi.PredictionBoolean:
			values, body = append(values, le.Uint64(body) != 0), body[8:]
		default:
			values, body = append(values, math.Float64frombits(le.Uint64(body))), body[8:]
		}
	}
	if count := int(le.Uint32(response[4:])); count != len(values) {
		panic(fmt.Sprintf("the response has %d values, but its header says %d", len(values), count))
	}
	return values, err
}

func TestAFunctionGetsThePredictionsOfSQL(t *testing.T) {
	for _, path := range recordedModels(t) {
		t.Run(filepath.Base(path), func(t *testing.T) {
			var recorded []recordedRow
			m, err := Parse(read(t, path))
			if err := errors.Join(err, json.Unmarshal(read(t, strings.TrimSuffix(path, "onnx")+"json"), &recorded)); err != nil {
				t.Fatal(err)
			}
			rows, features := make([][]any, 2*m.RunRows()+1), []any{}
			for i := range rows {
				for _, values := range recorded[i%len(recorded)].Inputs {
					rows[i], features = append(rows[i], values), append(features, values...)
				}
			}
			results, err := evaluate(m, listsOf(m.Signature.Inputs), listsOf(m.Signature.Outputs), len(rows), rows...)
			if err != nil {
				t.Fatal(err)
			}
			p := m.NewPredictor()
			for output := range m.Signature.Outputs {
				var want []any
				for _, result := range results {
					want = append(want, result.([]any)[output].([]any)...)
				}
				if got, err := predict(p, request(len(rows), features...), output); fmt.Sprint(got) != fmt.Sprint(want) {
					t.Errorf("output %d: got %v and %v, want %v", output, got, err, want)
				}
			}
		})
	}
}

func TestAPredictionRejectsValuesThatDoNotFit(t *testing.T) {
	m, err := Parse(onnxtest.Model(onnxtest.Input("n", onnxtest.Int64, 2), onnxtest.Output("same"), onnxtest.Node("", "Identity", []string{"n"}, []string{"same"}, nil)))
	if err != nil {
		t.Fatal(err)
	}
	p := m.NewPredictor()
	for want, encoded := range map[string][]byte{
		"[1 -2] <nil>": request(1, 1.0, -2.0),
		"[] <nil>":     request(0),
		"expected 2 numbers and 0 strings, got 4 and 0": request(1, 1.0, 2.0, 3.0, 4.0),
		"got 2 and 1":                  request(1, 1.0, 2.0, "DE"),
		"the value 1.5 does not fit":   request(1, 1.0, 1.5),
		"the value NaN does not fit":   request(2, 1.0, 2.0, nil, 1.0),
		"the value 1e+16 does not fit": request(1, 1e16, 1.0),
		"invalid request":              request(1, 1.0, 2.0)[:26],
	} {
		if got := fmt.Sprint(predict(p, encoded, 0)); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func FuzzPredict(f *testing.F) {
	m, err := Parse(onnxtest.Classifier())
	if err != nil {
		f.Fatal(err)
	}
	p := m.NewPredictor()
	f.Add(request(2, 1.0, "DE", -20.0, "US"))
	f.Fuzz(func(t *testing.T, encoded []byte) {
		r, err := ParseRequest(encoded)
		if err != nil {
			return
		}
		labels, err := predict(p, encoded, 0)
		if scores, _ := predict(p, encoded, 1); err == nil && (len(labels) != r.rows || len(scores) != 2*len(labels)) {
			t.Errorf("got the labels %v and the scores %v", labels, scores)
		}
	})
}

// The expected values are those of ONNX Runtime.
func TestANormalizerSkipsMissingValuesInItsMaximum(t *testing.T) {
	node := onnxtest.Node("ai.onnx.ml", "Normalizer", []string{"x"}, []string{"y"}, nil) // the default norm is MAX
	m, err := Parse(onnxtest.Model(onnxtest.Input("x", onnxtest.Float32, 3), node, onnxtest.Output("y")))
	if err != nil {
		t.Fatal(err)
	}
	if got, err := predict(m.NewPredictor(), request(1, 1.0, nil, 4.0), 0); fmt.Sprint(got) != "[0.25 NaN 1]" {
		t.Errorf("got %v, %v", got, err)
	}
}
