package rpc

import (
	"context"
	"net/http"
	"strconv"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/record/batch"
)

// changeNames are the names of change kinds in the plain HTTP API.
var changeNames = [...]string{batch.Insert: "insert", batch.UpdateBefore: "update_before", batch.UpdateAfter: "update_after", batch.Delete: "delete"}

type jsonColumn struct {
	Name string `json:"name"`
	Type string `json:"type"`
}

func columnsOf(columns []*weirv1.QueryColumn) []jsonColumn {
	out := make([]jsonColumn, len(columns))
	for i, c := range columns {
		out[i] = jsonColumn{c.GetName(), c.GetType()}
	}
	return out
}

type jsonView struct {
	Name     string       `json:"name"`
	Pipeline string       `json:"pipeline"`
	Columns  []jsonColumn `json:"columns"`
	Key      []string     `json:"key"`
	Stale    *jsonStale   `json:"stale,omitempty"`
}

func viewOf(v *weirv1.MaterializedView) jsonView {
	return jsonView{v.GetName(), v.GetPipeline(), columnsOf(v.GetColumns()), append([]string{}, v.GetKey()...), staleOf(v.GetStale())}
}

func (h *httpAPI) listViews(w http.ResponseWriter, c *call) error {
	list, err := h.Views.List(c.Context(), &weirv1.ListViewsRequest{Namespace: c.namespace})
	if err != nil {
		return err
	}
	views := []jsonView{}
	for _, v := range list.GetViews() {
		views = append(views, viewOf(v))
	}
	writeJSON(w, append(mustMarshal(map[string]any{"views": views}), '\n'))
	return nil
}

func (h *httpAPI) lookupView(w http.ResponseWriter, c *call) error {
	found, err := h.Views.Lookup(c.Context(), &weirv1.LookupViewRequest{Namespace: c.namespace, After: c.query.Get("after"), View: c.PathValue("view"), Keys: c.query["key"], Prefix: c.query.Get("prefix")})
	if err != nil {
		return err
	}
	body := appendArray(append(make([]byte, 0, 256), `{"rows":`...), found.GetRows())
	body = strconv.AppendUint(append(body, `,"checkpoint":`...), found.GetCheckpoint(), 10)
	body = appendStale(appendIncomplete(body, found.GetIncomplete()), found.GetStale())
	writeJSON(w, append(body, "}\n"...))
	return nil
}

func (h *httpAPI) subscribeView(w http.ResponseWriter, c *call) error {
	format, err := c.format(formatNDJSON, formatSSE)
	if err != nil {
		return err
	}
	r := &weirv1.SubscribeViewRequest{Namespace: c.namespace, View: c.PathValue("view"), Keys: c.query["key"], Prefix: c.query.Get("prefix"), Cursor: c.position("cursor")}
	return h.stream(w, c, format, func(ctx context.Context, s *eventStream) error {
		return h.Views.Subscribe(ctx, r, func(m *weirv1.SubscribeViewResponse) error {
			return s.send(m.GetCursor(), changesJSON(m))
		})
	})
}

func changesJSON(m *weirv1.SubscribeViewResponse) []byte {
	const eventOverhead, rowOverhead = 128, 32
	size := eventOverhead
	for _, row := range m.GetRows() {
		size += rowOverhead + len(row)
	}
	out := append(make([]byte, 0, size), '{')
	if v := m.GetSnapshot(); v != nil {
		out = append(append(append(out, `"snapshot":`...), mustMarshal(viewOf(v))...), ',')
	}
	out = append(out, `"changes":[`...)
	for i, row := range m.GetRows() {
		if i > 0 {
			out = append(out, ',')
		}
		out = appendChange(out, m.GetKinds()[i], row)
	}
	out = append(append(out, `],"cursor":"`...), m.GetCursor()...)
	out = strconv.AppendBool(append(out, `","consistent":`...), m.GetConsistent())
	return append(appendStale(appendIncomplete(out, m.GetIncomplete()), m.GetStale()), '}')
}

func appendChange(dst []byte, kind batch.Kind, row string) []byte {
	dst = append(append(dst, `{"op":"`...), changeNames[kind]...)
	return append(append(append(dst, `","row":`...), row...), '}')
}
