package onnx

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/manifest"
)

var (
	le                = binary.LittleEndian
	errInvalidRequest = errors.New("invalid request for a prediction")
)

// Request is a function's request for a prediction. See abi/README.md, section 11.
type Request struct {
	Model []byte // an entry of the function's models

	rows, textCount int
	numbers, texts  []byte
}

// ParseRequest returns a view of its argument.
func ParseRequest(b []byte) (r Request, err error) {
	if len(b) < 8 || uint64(le.Uint32(b[4:]))*8 > uint64(len(b)-8) {
		return r, errInvalidRequest
	}
	end := 8 + 8*int(le.Uint32(b[4:]))
	r.rows, r.numbers, r.texts, r.textCount = int(le.Uint32(b)), b[8:end], b[end:], -1
	for rest := r.texts; r.textCount < 0 || len(rest) > 0; r.textCount++ {
		if len(rest) < 4 || uint64(le.Uint32(rest)) > uint64(len(rest)-4) {
			return r, errInvalidRequest
		}
		rest = rest[4+le.Uint32(rest):]
	}
	r.Model = r.nextText()
	return r, nil
}

func (r *Request) nextText() (text []byte) {
	end := 4 + le.Uint32(r.texts)
	text, r.texts = r.texts[4:end], r.texts[end:]
	return text
}

// Output returns the index of an output. The name can be empty if the model has only one.
func (m *Model) Output(name string) (int, error) {
	outputs := m.Signature.Outputs
	if name == "" && len(outputs) == 1 {
		return 0, nil
	}
	if i := slices.IndexFunc(outputs, func(t manifest.Tensor) bool { return t.Name == name }); i >= 0 {
		return i, nil
	}
	var names []string
	for _, t := range outputs {
		names = append(names, "#"+t.Name)
	}
	return 0, fmt.Errorf("select an output by adding one of these to the file's name: %s", strings.Join(names, ", "))
}

// Predictor applies a model to the requests of a function. It is not safe for concurrent use.
type Predictor struct {
	evaluator      *Evaluator
	numbers, texts int // of a row
}

// NewPredictor returns a predictor, whose memory Bytes includes.
func (m *Model) NewPredictor() *Predictor {
	p := &Predictor{evaluator: m.NewEvaluator(nil)}
	for _, t := range m.inputs {
		if t.element == stringType {
			p.texts += t.size
		} else {
			p.numbers += t.size
		}
	}
	return p
}

var predictionTypes = map[string]uint32{
	"float32": abi.PredictionFloat, "float64": abi.PredictionFloat, "int64": abi.PredictionInteger, "bool": abi.PredictionBoolean, "utf8": abi.PredictionText,
}

// Predict overwrites a buffer with the response to a request. It calls proceed after each run, and stops if that fails.
func (p *Predictor) Predict(to []byte, r Request, output int, proceed func() error) ([]byte, error) {
	e, model := p.evaluator, p.evaluator.model
	fail := func(format string, args ...any) ([]byte, error) {
		return fmt.Appendf(le.AppendUint64(to[:0], abi.PredictionError), "model %s: %s", r.Model, fmt.Sprintf(format, args...)), nil
	}
	if numbers := len(r.numbers) / 8; numbers != r.rows*p.numbers || r.textCount != r.rows*p.texts {
		return fail("expected %d numbers and %d strings, got %d and %d", r.rows*p.numbers, r.rows*p.texts, numbers, r.textCount)
	}
	t := model.outputs[output]
	to = le.AppendUint32(le.AppendUint32(to[:0], predictionTypes[model.Signature.Outputs[output].Type]), uint32(r.rows*t.size))
	for left := r.rows; left > 0; left -= e.run.rows {
		run := e.begin(min(left, model.RunRows()))
		for row := range run.rows {
			p.load(&r, row)
		}
		for _, step := range model.steps {
			step(run)
		}
		for row := range run.rows {
			switch {
			case run.errors[row] != "":
				return fail("%s", run.errors[row])
			case len(to)+8*t.size+e.textBytes(t, row) > abi.MaxPredictionBytes:
				return fail("the results exceed %d MiB; predict fewer rows at a time", abi.MaxPredictionBytes>>20)
			}
			to = p.appendRow(to, t, row)
		}
		if err := proceed(); err != nil {
			return to, err
		}
	}
	return to, nil
}

// load moves the next row of a request into the model's inputs.
func (p *Predictor) load(r *Request, row int) {
	e := p.evaluator
	for _, t := range e.model.inputs {
		to := e.run.row(t, row)
		for i := range to {
			if t.element == stringType {
				to[i] = e.number(r.nextText())
				continue
			}
			x := math.Float64frombits(le.Uint64(r.numbers))
			switch r.numbers = r.numbers[8:]; {
			case t.element == float32Type:
				x = float64(float32(x))
			case t.element == float64Type:
			case x != math.Trunc(x) || !t.element.holds(x) || t.element == boolType && x != 0 && x != 1:
				e.run.fail(row, fmt.Sprintf("the value %v does not fit an input of type %s", x, elementNames[t.element]))
				x = 0
			}
			to[i] = x
		}
	}
}

func (p *Predictor) appendRow(to []byte, t *tensor, row int) []byte {
	for _, x := range p.evaluator.run.row(t, row) {
		switch {
		case t.element == stringType:
			text := strings.ToValidUTF8(p.evaluator.text(x), "\uFFFD")
			to = append(le.AppendUint32(to, uint32(len(text))), text...)
		case t.element.isFloat():
			to = le.AppendUint64(to, math.Float64bits(x))
		default: // an integer has no negative zero
			to = le.AppendUint64(to, math.Float64bits(float64(int64(x))))
		}
	}
	return to
}
