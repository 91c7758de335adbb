// Package spool is an example of an exactly-once sink: it writes each transaction to a file of JSON lines.
package spool

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
)

// Connector describes the connector.
var Connector = connector.Connector{
	Name: "spool",
	Doc:  "Writes each transaction to a file in a directory.",
	Sink: &connector.SinkKind{Spec: spec, About: about, Open: open},
}

var spec = connector.Spec{
	Kind:   "spool sink",
	Doc:    "Writes one file of JSON lines per task and checkpoint.",
	Fields: []connector.Field{{Name: "directory", Type: connector.Text, Role: connector.RoleLocation, Required: true, Doc: "The output directory."}},
}

func about(connector.Values, *schema.Schema) (connector.SinkTraits, error) {
	return connector.SinkTraits{Takes: []connector.Mode{connector.Append}, Guarantees: []connector.Guarantee{connector.ExactlyOnce}}, nil
}

func open(_ context.Context, env connector.Env, v connector.Values, columns *schema.Schema, _ connector.SinkPlan) (connector.Sink, error) {
	s := &sink{files: env.Files, dir: v.Text("directory"), columns: columns}
	return s, s.files.MkdirAll(s.dir)
}

type sink struct {
	files   connector.Files // enforces the limits of the namespace
	dir     string
	columns *schema.Schema
}

// Open starts the writer of one task.
func (s *sink) Open(_ context.Context, id connector.WriterID) (connector.Writer, error) {
	return &writer{id: id, encoder: jsonformat.NewEncoder(s.columns)}, nil
}

// Publish writes a committed transaction. The file's name and content depend only on the transaction, so repeating the
// call after a crash changes nothing.
func (s *sink) Publish(_ context.Context, t connector.Transaction) error {
	if len(t.Chunks) == 0 {
		return nil
	}
	f, temp, err := s.files.CreateTemp(s.dir, ".")
	if err != nil {
		return err
	}
	_, err = f.Write(bytes.Join(t.Chunks, nil))
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, s.files.Remove(temp))
	}
	if err := s.files.Rename(temp, filepath.Join(s.dir, fmt.Sprintf("%s-%d.jsonl", t.Writer, t.Checkpoint))); err != nil {
		return err
	}
	return s.files.SyncDir(s.dir)
}

// Close does nothing.
func (*sink) Close() error { return nil }

type writer struct {
	connector.DirectWriter // provides the methods that have nothing to do
	id                     connector.WriterID
	encoder                format.Encoder
	lines                  []byte
}

// Write buffers rows until the next checkpoint.
func (w *writer) Write(b *batch.Batch) error {
	for i := range b.Len() {
		w.lines = append(w.encoder.Append(w.lines, b.Columns, b.Row(i)), '\n')
	}
	return nil
}

// Buffered lets Weir limit the writer's memory.
func (w *writer) Buffered() int { return len(w.lines) }

// Prepare returns the buffered rows, which Weir stores in the checkpoint.
func (w *writer) Prepare(_ context.Context, checkpoint uint64) (connector.Transaction, error) {
	t := connector.Transaction{Writer: w.id, Checkpoint: checkpoint}
	if len(w.lines) > 0 {
		t.Chunks, w.lines = [][]byte{w.lines}, nil
	}
	return t, nil
}
