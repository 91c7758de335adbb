package boundaries

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/batch"
)

// transport is a new topic, queue or directory that carries the records of a format, with a client of its own.
type transport struct {
	endpoint
	put func(records [][]byte)
	get func(n int) [][]byte
	// subscribes is set if records are lost unless the source is open.
	subscribes bool
	// batches is set if the records of one write share a message, so that a record's encoding can depend on the others.
	batches bool
}

func (e endpoint) using(c codec) endpoint {
	return e.with(options{"format": c.format, "schema": c.options.Schema, "message": c.options.Message, "delimiter": c.options.Delimiter, "null": c.options.Null, "date_order": c.options.Dates})
}

// consume returns the transfer in which a source reads the records of a codec.
func consume(open func(*testing.T) transport, create newCodec) transfer {
	return func(t *testing.T, g sample.Generator, tb *table) outcome {
		tr, c := open(t), create(g, tb, false)
		if !tr.subscribes {
			tr.put(c.encodeAll(tb))
		}
		st, err := tr.using(c).open(t, tb.schema())
		if err != nil {
			return outcome{err: err}
		}
		if tr.subscribes {
			tr.put(c.encodeAll(tb))
		}
		return st.read(t, len(tb.rows))
	}
}

// produce returns the transfer in which a codec reads the records of a sink.
func produce(open func(*testing.T) transport, create newCodec) transfer {
	return func(t *testing.T, g sample.Generator, tb *table) outcome {
		tr, c := open(t), create(g, tb, true)
		out := tr.using(c).append(t, tb.schema(), tb.rows)
		if out.err == nil {
			out.rows = c.decodeAll(t, tr.get(len(tb.rows)-len(out.rejected)))
		}
		return out
	}
}

// recordKeys returns the transfer in which rows are upserted and then deleted. The result has the keys of the tombstones.
func recordKeys(open func(*testing.T) transport, keyFormats ...string) transfer {
	return func(t *testing.T, g sample.Generator, tb *table) outcome {
		via := open(t)
		e, s := via.with(options{"format": "avro", "key": "c1", "key_format": sample.Pick(g, keyFormats...)}), tb.schema()
		tb.name += " " + e.options["key_format"]
		// A tombstone whose key has changed cannot be paired with its row.
		tb.rows = slices.DeleteFunc(tb.rows, func(row model.Row) bool { return knownFaults.cover(tb.name, tb.sent[1], row[1]) })
		out, deleted, size := e.write(t, s, batch.Insert, tb.rows), outcome{}, max(len(tb.rows), 1)
		if via.batches {
			size = 1
		}
		for rows := range slices.Chunk(tb.rows, size) {
			part := e.write(t, s, batch.Delete, rows)
			deleted.rejected, deleted.err = append(deleted.rejected, part.rejected...), errors.Join(deleted.err, part.err)
		}
		st, err := e.open(t, s)
		if out.err != nil || deleted.err != nil || err != nil {
			t.Fatal(tb.name, tb.sent, out.err, deleted.err, err)
		}
		records := 2*len(tb.rows) - len(out.rejected) - len(deleted.rejected)
		read := st.readUntil(t, func(read outcome, drained bool) bool {
			return drained || len(read.changes)+len(read.rejected) >= records
		})
		if len(read.rejected) > 0 || 2*len(read.rows) != len(read.changes) {
			t.Fatalf("%s %s: read %d upserts, %d deletes and the dead letters %q", tb.name, tb.sent[1], len(read.rows), len(read.changes)-len(read.rows), read.rejected)
		}
		out.rows = mapSlice(read.rows, func(i int, row model.Row) model.Row { return model.Row{row[0], read.changes[len(read.rows)+i].Row[1]} })
		return out
	}
}

func textFiles(t *testing.T) transport {
	dir := t.TempDir()
	return transport{
		endpoint: endpoint{kind: "file", options: options{"path": dir + "/", "header": "no"}},
		get:      func(int) [][]byte { return readFiles(dir) },
	}
}

// visibleFiles returns the paths of the files that other engines would read from a directory.
func visibleFiles(dir string) []string {
	entries := slices.DeleteFunc(must(os.ReadDir(dir)), func(e fs.DirEntry) bool { return strings.ContainsAny(e.Name()[:1], "._") })
	return mapSlice(entries, func(_ int, e fs.DirEntry) string { return filepath.Join(dir, e.Name()) })
}

func readFiles(dir string) [][]byte {
	return mapSlice(visibleFiles(dir), func(_ int, path string) []byte { return must(os.ReadFile(path)) })
}

func httpServer(t *testing.T) transport {
	var mu sync.Mutex
	var bodies [][]byte
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if r.Method == http.MethodGet {
			w.Write([]byte("[" + string(bytes.Join(bodies, []byte(","))) + "]"))
		} else if body, err := io.ReadAll(r.Body); err == nil {
			bodies = append(bodies, body)
		}
	}))
	t.Cleanup(server.Close)
	swap := func(next [][]byte) [][]byte {
		mu.Lock()
		defer mu.Unlock()
		bodies, next = next, bodies
		return next
	}
	return transport{
		endpoint: endpoint{kind: "http", options: options{"url": server.URL, "poll_interval": "1 h", "body": "lines"}},
		put:      func(records [][]byte) { swap(records) },
		get:      func(int) [][]byte { return swap(nil) },
	}
}

func standardOutput(*testing.T) transport {
	var output bytes.Buffer
	tr := transport{endpoint: endpoint{kind: "print", options: options{}}, get: func(int) [][]byte {
		return mapSlice(slices.Collect(bytes.Lines(output.Bytes())), func(_ int, line []byte) []byte { return bytes.TrimPrefix(line, []byte("+I ")) })
	}}
	tr.env.Stdout = &output
	return tr
}
