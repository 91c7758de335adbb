package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/weirstream/weir/platform/record/format/textfile"
)

// Names of fields in a case's input that are not the record's own.
const (
	inputField     = "@input"
	watermarkField = "@watermark"
	clockField     = "@clock"
	endField       = "@end"
	responseField  = "@response"
)

// testSteps reads a case's input, file by file in the order of their names.
func (a *app) testSteps(c testCase) ([]TestStep, error) {
	var steps []TestStep
	for _, source := range sortedKeys(c.inputs) {
		in, err := a.open(c.inputs[source])
		if err != nil {
			return nil, err
		}
		more, err := readSteps(in, source, c.inputs[source])
		if err = errors.Join(err, in.Close()); err != nil {
			return nil, err
		}
		steps = append(steps, more...)
	}
	return steps, nil
}

func readSteps(in io.Reader, source, file string) ([]TestStep, error) {
	o := textfile.Options{Format: "json"}
	if textfile.FormatOf(file) == "csv" {
		o = textfile.Options{Format: "csv", Header: textfile.WithHeader}
	}
	text, err := textfile.New(in, o)
	if err != nil {
		return nil, err
	}
	var steps []TestStep
	for {
		rec, err := text.Next()
		if errors.Is(err, io.EOF) {
			return steps, nil
		}
		if err = errors.Join(err, rec.Err); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		step := TestStep{Source: source, File: file, LineNumber: int(rec.Number)}
		record := rec.Value
		if o.Format == "csv" {
			step.Header = text.Said().Header
		} else if record = bytes.TrimSpace(record); bytes.Contains(record, []byte(`"@`)) {
			if err := step.directive(record); err != nil {
				return nil, fail(ExitRefused, fmt.Errorf("%s:%d: %w", file, rec.Number, err), "see: weir test --help")
			}
		}
		if step.Watermark.IsZero() && step.Clock.IsZero() && step.End.IsZero() && step.Response == nil {
			step.Record = bytes.Clone(record)
		}
		steps = append(steps, step)
	}
}

// directive reads the fields that begin with @.
func (s *TestStep) directive(line []byte) error {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(line, &fields); err != nil {
		return nil //nolint:nilerr // not JSON: a record all the same, which the pipeline's format judges
	}
	if raw, ok := fields[inputField]; ok {
		if err := json.Unmarshal(raw, &s.Source); err != nil {
			return fmt.Errorf("%s must be a string", inputField)
		}
	}
	if s.Response = fields[responseField]; s.Response != nil && len(fields) > 1 {
		return fmt.Errorf("expected an object with the single field %q", responseField)
	}
	for name, to := range map[string]*time.Time{watermarkField: &s.Watermark, clockField: &s.Clock, endField: &s.End} {
		raw, ok := fields[name]
		if !ok {
			continue
		}
		if err := json.Unmarshal(raw, to); err != nil || to.IsZero() || len(fields) > 1 {
			return fmt.Errorf("expected an object with the single field %q, set to an RFC 3339 time", name)
		}
	}
	return nil
}
