// Package printer is a sink that writes one line per row to standard output.
package printer

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
	"github.com/weirstream/weir/platform/record/format"
	formats "github.com/weirstream/weir/platform/record/format/all"
)

// Connector describes the connector.
var Connector = connector.Connector{
	Name: "print",
	Doc:  "Writes rows to the server's standard output.",
	Sink: &connector.SinkKind{Spec: spec, About: about, Open: open},
}

var spec = connector.Spec{
	Kind: "print sink",
	Doc:  "Writes one line per row. For a changelog, each line starts with +I, -U, +U or -D.",
	Fields: []connector.Field{
		{Name: "format", Type: connector.Text, Role: connector.RoleEncoding, Doc: "The output format.", Default: "json",
			Choices: []connector.Choice{{Name: "json", Doc: "a JSON object"}, {Name: "csv", Doc: "comma-separated fields"}}},
		{Name: "prefix", Also: []string{"print-identifier"}, Type: connector.Text, Role: connector.RoleTuning, Doc: "A prefix for every line."},
		formatoptions.NonFiniteField,
	},
}

func about(v connector.Values, rows *schema.Schema) (connector.SinkTraits, error) {
	traits := connector.SinkTraits{Takes: []connector.Mode{connector.Retract, connector.Append}, Guarantees: []connector.Guarantee{connector.AtLeastOnce}}
	if rows == nil {
		return traits, nil
	}
	_, err := formats.NewEncoder(v.Text("format"), rows, format.Options{})
	return traits, err
}

func open(_ context.Context, env connector.Env, v connector.Values, rows *schema.Schema, plan connector.SinkPlan) (connector.Sink, error) {
	s := &sink{out: env.Stdout, changes: plan.Mode == connector.Retract, prefix: v.Text("prefix"), newEncoder: func() (format.Encoder, error) {
		return formats.NewEncoder(v.Text("format"), rows, format.Options{NonFinite: v.Flag(formatoptions.NonFinite)})
	}}
	if s.out == nil {
		s.out = os.Stdout
	}
	if s.prefix != "" {
		s.prefix += " "
	}
	_, err := s.newEncoder()
	return s, err
}

type sink struct {
	connector.DirectSink
	out        io.Writer
	changes    bool
	prefix     string
	newEncoder func() (format.Encoder, error)
}

// Open starts a writer.
func (s *sink) Open(context.Context, connector.WriterID) (connector.Writer, error) {
	e, err := s.newEncoder()
	return &writer{sink: s, encoder: e}, err
}

type writer struct {
	connector.DirectWriter
	*sink
	encoder format.Encoder
	lines   []byte
}

// kinds are the prefixes of rows, by change kind.
var kinds = [...]string{batch.Insert: "+I ", batch.UpdateBefore: "-U ", batch.UpdateAfter: "+U ", batch.Delete: "-D "}

// Write writes complete lines with one call, so that the output of several tasks does not interleave.
func (w *writer) Write(b *batch.Batch) error {
	w.lines = w.lines[:0]
	for i := range b.Len() {
		row := b.Row(i)
		w.lines = append(w.lines, w.prefix...)
		if w.changes || b.Kinds != nil {
			w.lines = append(w.lines, kinds[b.Kind(row)]...)
		}
		w.lines = append(w.encoder.Append(w.lines, b.Columns, row), '\n')
	}
	if _, err := w.out.Write(w.lines); err != nil {
		return fmt.Errorf("print: %w", err)
	}
	return nil
}

// Close does nothing.
func (w *writer) Close() error { return nil }
