package boundaries

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// serve returns the endpoint of a server that handles one request at a time.
func serve(t *testing.T, o options, handle http.HandlerFunc) endpoint {
	var mu sync.Mutex
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		handle(w, r)
	}))
	t.Cleanup(server.Close)
	return endpoint{kind: "http", options: o}.with(options{"url": server.URL + o["url"]})
}

// readThrough reads until the last row of a table has arrived.
func (e endpoint) readThrough(t *testing.T, tb *table) outcome {
	return must(e.open(t, tb.schema())).readUntil(t, func(out outcome, _ bool) bool {
		return len(out.rows) > 0 && out.rows[len(out.rows)-1][0] == tb.rows[len(tb.rows)-1][0]
	})
}

// httpPolling polls a server that repeats responses and has pauses. With a cursor, the server can repeat the row at the cursor.
func httpPolling(t *testing.T, g sample.Generator) {
	tb := denseTable(g, "read json", 2, 8, text)
	o, envelope := options{"poll_interval": "100 ms"}, "%s"
	if g.OneIn(2) {
		o["items"], envelope = "data.rows", `{"count": 1, "data": {"rows": %s}}`
	}
	hasCursor, overlap := g.OneIn(2), g.IntN(2)
	if hasCursor {
		o["url"], o["cursor_field"] = "/?after={after}", "c1"
	}
	var items []string
	cursors := map[string]int{"": 0}
	for i, row := range tb.rows {
		row[1] = fmt.Sprint(i, sample.Pick(g, "", "+01:00", "&a=b", " é#%"))
		items, cursors[row[1].(string)] = append(items, jsonWriter{plain: true}.object("c", tb.outside, row)), i+1-overlap
	}
	invalid := 0
	if !hasCursor && g.OneIn(2) {
		items, invalid = slices.Insert(items, g.IntN(len(items)), `{"c0": 7, `+sample.Pick(g, `"x": NaN`, `"c0": "x"`)+"}"), 1
	}
	own, from, to := sample.New(g.Uint64()), 0, 0
	e := serve(t, o, func(w http.ResponseWriter, r *http.Request) {
		switch own.IntN(6) {
		case 0, 1:
			w.WriteHeader(sample.Pick(own, http.StatusOK, http.StatusOK, http.StatusNoContent, http.StatusNotModified))
			return
		case 2, 3:
			if to < len(items) {
				from, to = to, min(to+1+own.IntN(3), len(items))
			}
		}
		if hasCursor {
			from = cursors[r.URL.Query().Get("after")]
		}
		fmt.Fprintf(w, envelope, "["+strings.Join(items[from:to], ",\n")+"]")
	})
	e.readThrough(t, tb).expect(t, fmt.Sprint(o, items), tb.rows, invalid)
}

// httpEvents reads server-sent events in all forms that the standard allows.
func httpEvents(t *testing.T, g sample.Generator) {
	tb := denseTable(g, "read json", 2, 5)
	records, invalid := jsonRecords(g, tb, sample.Pick(g, "", " "))
	tb.rows = append(tb.rows, model.Row{int64(-1), nil, nil})
	noise := []string{"", "", ": ping\n", ": ping\n\n", "event: row\n", "id: 1\n", "retry: 10\n\n", "id\n", "database: x\n", "\n"}
	stream := sample.Pick(g, "", "\ufeff")
	for _, record := range append(records, `{"c0": -1}`) {
		field := sample.Pick(g, "data: ", "data:")
		stream += sample.Pick(g, noise...) + field + strings.ReplaceAll(record, "\n", "\n"+field) + "\n\n"
	}
	stream = strings.ReplaceAll(stream+sample.Pick(g, noise...), "\n", sample.Pick(g, "\n", "\r\n", "\r"))
	e := serve(t, options{}, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream; charset=utf-8")
		io.WriteString(w, stream)
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	})
	e.readThrough(t, tb).expect(t, quote(stream), tb.rows, invalid)
}

// httpRejections checks that a sink isolates the rows that a server rejects.
func httpRejections(t *testing.T, g sample.Generator) {
	tb, status := denseTable(g, "write json", 2, 20), sample.Pick(g, 400, 409, 413, 422)
	tb.rows = shuffled(g, tb.rows...)
	invalid := int64(g.IntN(4))
	isInvalid := func(row model.Row) bool { return row[0].(int64) < invalid }
	o := options{"body": sample.Pick(g, "list", "lines", "row"), "batch_rows": sample.Pick(g, "3", "500")}
	stored := make(chan model.Row, maxRecords)
	e := serve(t, o, func(w http.ResponseWriter, r *http.Request) {
		body := must(io.ReadAll(r.Body))
		if o["body"] != "list" {
			body = []byte("[" + strings.ReplaceAll(strings.TrimSpace(string(body)), "\n", ",") + "]")
		}
		var items []json.RawMessage
		json.Unmarshal(body, &items)
		rows := mapSlice(items, func(_ int, item json.RawMessage) model.Row { return must(model.ParseJSON(tb.outside, item)) })
		if slices.ContainsFunc(rows, isInvalid) {
			w.WriteHeader(status)
			return
		}
		for _, row := range rows {
			stored <- row
		}
	})
	out := e.append(t, tb.schema(), tb.rows)
	for len(stored) > 0 {
		out.rows = append(out.rows, <-stored)
	}
	out.expect(t, o, slices.DeleteFunc(tb.rows, isInvalid), int(invalid))
}
