// Package messagetest provides helpers for testing messaging connectors.
package messagetest

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/connectors/shared/messaging"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
	"github.com/weirstream/weir/platform/record/format"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
)

func envOf(dial connectortest.Dial) connector.Env {
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	return connector.Env{Dial: dial, Log: slog.New(slog.DiscardHandler)}
}

func read(t testing.TB, fields []connector.Field, options string) (connector.Spec, connector.Values) {
	t.Helper()
	spec := connector.Spec{Kind: "messages", Fields: fields}
	v, err := spec.Read(json.RawMessage("{" + options + "}"))
	if err != nil {
		t.Fatal(err)
	}
	return spec, v
}

// Source returns a source of JSON rows with databasetest.Schema. It connects through dial, or normally if dial is nil.
func Source(t testing.TB, r *messaging.SourceSpec, dial connectortest.Dial, options string) (*messaging.Source, error) {
	t.Helper()
	env := envOf(dial)
	spec, v := read(t, r.Fields, options)
	name, connect, err := r.Open(spec, env, v)
	return messaging.NewSource(messaging.SourceConfig{Name: name, Schema: databasetest.Schema, Log: env.Log, Connect: connect, NewDecoder: func() format.Decoder {
		d, err := jsonformat.NewDecoder(databasetest.Schema, format.Options{})
		if err != nil {
			t.Error(err)
		}
		return d
	}}), err
}

// Sink returns a sink for such rows. Key is the index of the routing column, or -1.
func Sink(t testing.TB, w *messaging.SinkSpec, dial connectortest.Dial, options string, key int) (*messaging.Sink, error) {
	t.Helper()
	env := envOf(dial)
	spec, v := read(t, w.Fields, options)
	name, connect, err := w.Open(spec, env, v)
	return messaging.NewSink(messaging.SinkConfig{Name: name, Log: env.Log, Connect: connect, Key: key, NewEncoder: func() format.Encoder { return jsonformat.NewEncoder(databasetest.Schema) }}), err
}

// Write sends n numbered rows and waits until the server has confirmed them.
func Write(t testing.TB, w connector.Writer, from, n int) {
	t.Helper()
	b := databasetest.Rows(from, n)
	defer b.Release()
	if err := errors.Join(w.Write(b), w.Flush(t.Context())); err != nil {
		t.Fatal(err)
	}
}

// Put sends n numbered rows through a new writer.
func Put(t testing.TB, s connector.Sink, from, n int) {
	t.Helper()
	w, err := s.Open(t.Context(), connector.WriterID{})
	if err != nil {
		t.Fatal(err)
	}
	Write(t, w, from, n)
	if err := w.Close(); err != nil {
		t.Error(err)
	}
}

// Way returns a pipeline for connectortest.Survive. The arguments from and to are the options of its source and sink, and
// put holds the options of a second sink that feeds the source.
func Way(t *testing.T, k *messaging.Kind, from, to, put string, visible func(t *testing.T) []string) connectortest.Way {
	next := 0
	return connectortest.Way{
		Source: func(t *testing.T, dial connectortest.Dial) connector.Source {
			s, err := Source(t, k.Source, dial, from)
			if err != nil {
				t.Fatal(err)
			}
			return s
		},
		Sink: func(t *testing.T, dial connectortest.Dial) connector.Sink {
			s, err := Sink(t, k.Sink, dial, to, -1)
			if err != nil {
				t.Fatal(err)
			}
			return s
		},
		Put: func(t *testing.T, n int) {
			s, err := Sink(t, k.Sink, nil, put, -1)
			if err != nil {
				t.Fatal(err)
			}
			Put(t, s, next, n)
			next += n
		},
		Visible: visible,
	}
}

// ErrorCase returns a case for connectortest.ErrorClasses whose sink routes rows by the column s. The valid rows have
// the key "good", and each bad row is given as a JSON object. The caller sets Visible.
func ErrorCase(t *testing.T, w *messaging.SinkSpec, options string, badRows ...string) connectortest.ErrorCase {
	t.Helper()
	next := 0
	return connectortest.ErrorCase{
		Open: func(t *testing.T, dial connectortest.Dial) connector.Sink {
			t.Helper()
			s, err := Sink(t, w, dial, options, 1)
			if err != nil {
				t.Fatal(err)
			}
			return s
		},
		Rows: func(n int) *batch.Batch {
			lines := make([]string, n)
			for i := range lines {
				next++
				lines[i] = fmt.Sprintf(`{"n":%d,"s":"good"}`, next)
			}
			return databasetest.Made(t, databasetest.Schema, lines...)
		},
		BadRows: func() *batch.Batch { return databasetest.Made(t, databasetest.Schema, badRows...) },
	}
}

// Keyed returns rows in JSON that have the given values in the column s.
func Keyed(keys ...string) (rows []string) {
	for _, key := range keys {
		rows = append(rows, fmt.Sprintf(`{"n":0,"s":%s}`, jsonformat.AppendString(nil, []byte(key))))
	}
	return rows
}
