package rpc

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/admission"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

const (
	// maxSQLRequestBytes is the maximum size of a query with its parameters.
	maxSQLRequestBytes = 1 << 20
	// maxSQLResultBytes is the maximum size of a result that is returned as one JSON document.
	maxSQLResultBytes = 16 << 20
)

// parseSQLRequest parses {"sql", "parameters", "follow"}, or a plain SQL script, and binds the parameters.
func parseSQLRequest(body []byte) (*weirv1.RunQueryRequest, error) {
	if !utf8.Valid(body) {
		return nil, errors.New("the body is not valid UTF-8")
	}
	var in struct {
		SQL        string `json:"sql"`
		Parameters []any  `json:"parameters"`
		Follow     bool   `json:"follow"`
	}
	body = bytes.TrimPrefix(body, []byte("\uFEFF"))
	if object := bytes.TrimSpace(body); bytes.HasPrefix(object, []byte("{")) {
		decoder := json.NewDecoder(bytes.NewReader(object))
		decoder.DisallowUnknownFields()
		decoder.UseNumber()
		if err := decoder.Decode(&in); err != nil {
			return nil, err
		}
		if decoder.InputOffset() != int64(len(object)) {
			return nil, errors.New("unexpected data after the JSON object")
		}
	} else {
		in.SQL = string(body)
	}
	if strings.TrimSpace(in.SQL) == "" {
		return nil, errors.New("the SQL script is empty")
	}
	parameters := make([]syntax.Parameter, len(in.Parameters))
	for i, value := range in.Parameters {
		elements, list := value.([]any)
		if parameters[i].List = list; !list {
			elements = []any{value}
		}
		for _, element := range elements {
			literal := literalOf(element)
			if literal == "" {
				return nil, fmt.Errorf("parameter %d must be a string, a number, a boolean, null, an RFC 3339 timestamp as in %s, bytes as in %s, or an array of these",
					i+1, `{"timestamp":"2026-01-05T07:00:00Z"}`, `{"base64":"AP8="}`)
			}
			parameters[i].Literals = append(parameters[i].Literals, literal)
		}
	}
	sql, err := syntax.Bind(in.SQL, parameters)
	return &weirv1.RunQueryRequest{Sql: sql, Follow: in.Follow}, err
}

// literalOf converts a JSON scalar or a timestamp object to SQL, and returns "" for other values. Numbers keep all their digits.
func literalOf(value any) string {
	switch v := value.(type) {
	case nil:
		return "NULL"
	case bool:
		return strconv.FormatBool(v)
	case string:
		return "'" + strings.ReplaceAll(v, "'", "''") + "'"
	case json.Number:
		// SQL has no literals for decimals whose digits exceed a BIGINT.
		integer, fraction, _ := strings.Cut(v.String(), ".")
		if _, err := strconv.ParseInt(integer+fraction, 10, 64); err != nil && !strings.ContainsAny(v.String(), "eE") {
			return fmt.Sprintf("CAST('%s' AS DECIMAL(%d, %d))", v, len(strings.TrimLeft(integer, "-0"))+len(fraction), len(fraction))
		}
		return v.String()
	case map[string]any:
		if text, ok := v["base64"].(string); ok && len(v) == 1 {
			if data, err := base64.StdEncoding.DecodeString(text); err == nil {
				return fmt.Sprintf("X'%x'", data)
			}
		}
		text, _ := v["timestamp"].(string)
		if t, err := time.Parse(time.RFC3339Nano, text); err == nil && len(v) == 1 {
			return fmt.Sprintf("TO_TIMESTAMP_LTZ(%d, 6)", t.UnixMicro())
		}
	}
	return ""
}

// runQuery runs a query strictly, and reports its first mistake with the hint in a field of its own.
func (h *httpAPI) runQuery(ctx context.Context, c *call, r *weirv1.RunQueryRequest, send func(*weirv1.RunQueryResponse) error) error {
	err := h.runScript(ctx, c, r, send)
	if invalid := (*pipelines.ProblemsError)(nil); errors.As(err, &invalid) && len(invalid.Problems) > 0 {
		p := invalid.Problems[0]
		return problem.Hint(problem.Refuse(catalog.ErrInvalid, "invalid query: %s: %s", p.Pos, p.Message), "%s", p.Hint)
	}
	return err
}

// sqlSummary is what a query reports besides its rows.
type sqlSummary struct {
	Notes []string `json:"notes,omitempty"`
	// Skipped counts the input records that could not be decoded.
	Skipped uint64 `json:"skipped,omitempty"`
	Reason  string `json:"reason,omitempty"`

	Incomplete []jsonIncomplete `json:"incomplete,omitempty"`
}

func (s *sqlSummary) add(m *weirv1.RunQueryResponse) {
	for _, r := range m.GetIncomplete() {
		s.Incomplete = append(s.Incomplete, incompleteOf(r))
	}
	if s.Notes = append(s.Notes, m.GetNotes()...); m.GetRejectedRows() > 0 {
		s.Skipped, s.Reason = m.GetRejectedRows(), m.GetReason()
	}
}

func (h *httpAPI) runSQL(w http.ResponseWriter, c *call) error {
	format, err := c.format(formatJSON, formatNDJSON, formatSSE)
	if err != nil {
		return err
	}
	body, err := readBody(w, c.Request, maxSQLRequestBytes)
	if err != nil {
		return err
	}
	r, err := parseSQLRequest(body)
	if err != nil {
		return problem.Hint(problem.Refuse(catalog.ErrInvalid, "invalid request: %w", err), `send a SQL script, or {"sql":"SELECT $1","parameters":[1]}`)
	}
	if r.Namespace, r.After = c.namespace, c.query.Get("after"); format == formatJSON {
		return h.bufferSQL(c.Context(), c, w, r)
	}
	return h.stream(w, c, format, func(ctx context.Context, s *eventStream) error { return h.streamSQL(ctx, c, s, r) })
}

// bufferSQL responds with one document after the query has ended, so that any error gets its own status.
func (h *httpAPI) bufferSQL(ctx context.Context, c *call, w http.ResponseWriter, r *weirv1.RunQueryRequest) error {
	var head struct {
		Columns []jsonColumn `json:"columns"`
		sqlSummary
	}
	var rows []string
	size, memory := 0, admission.Reserve(ctx)
	err := h.runQuery(ctx, c, r, func(m *weirv1.RunQueryResponse) error {
		if m.GetFollows() {
			return problem.Hint(problem.Refuse(catalog.ErrInvalid, "the result of a streaming query cannot be returned as one JSON document"), "add ?format=ndjson or ?format=sse")
		}
		if head.add(m); head.Columns == nil {
			head.Columns = columnsOf(m.GetColumns())
		}
		for _, row := range m.GetRows() {
			rows, size = append(rows, row), size+len(row)
		}
		if size > maxSQLResultBytes {
			return problem.Hint(problem.Refuse(catalog.ErrTooLarge, "the result exceeds the limit of %d bytes", maxSQLResultBytes), "add LIMIT, or stream the result with ?format=ndjson")
		}
		return memory.Resize(ctx, admission.Copies*int64(size))
	})
	if err != nil {
		return err
	}
	body := append(bytes.TrimSuffix(mustMarshal(head), []byte("}")), `,"rows":`...)
	writeJSON(w, append(appendArray(body, rows), "}\n"...))
	return nil
}

// streamSQL sends the columns, one event per row, and a final event, by which a client recognizes a complete result.
func (h *httpAPI) streamSQL(ctx context.Context, c *call, s *eventStream, r *weirv1.RunQueryRequest) error {
	var summary sqlSummary
	var event []byte
	err := h.runQuery(ctx, c, r, func(m *weirv1.RunQueryResponse) error {
		if summary.add(m); len(m.GetColumns()) > 0 {
			head := map[string]any{"columns": columnsOf(m.GetColumns())}
			if m.GetFollows() && len(summary.Incomplete) > 0 { // the final event may never be sent
				head["incomplete"] = summary.Incomplete
			}
			if err := s.queue("", mustMarshal(head)); err != nil {
				return err
			}
		}
		for i, row := range m.GetRows() {
			kind := batch.Insert
			if i < len(m.GetKinds()) {
				kind = m.GetKinds()[i]
			}
			event = appendChange(event[:0], kind, row)
			if err := s.queue("", event); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return s.send("", mustMarshal(map[string]any{"end": summary}))
}
