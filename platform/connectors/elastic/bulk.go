package elastic

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
)

const (
	// answerOnly omits the unused fields from a response.
	answerOnly = "?filter_path=errors,items.*.status,items.*.error"
	// timestamp is the field that each document of a data stream has.
	timestamp = "@timestamp"
)

// statements write rows of one schema, many in each request.
type statements struct {
	addresser
	link    *link
	path    string
	encoder *jsonformat.Encoder
	stamped bool // the rows have a timestamp column

	text    []byte    // of the next request
	waiting []waiting // the rows of that request
	refused []connector.RefusedRow
}

// waiting is a row with its byte range in a request.
type waiting struct{ row, from, to int }

// Write writes rows with distinct keys.
func (s *statements) Write(ctx context.Context, b *batch.Batch, rows []int32) error {
	if err := s.checkSingleIndex(ctx); err != nil {
		return err
	}
	s.text, s.waiting, s.refused = s.text[:0], s.waiting[:0], nil
	for _, row := range rows {
		from := len(s.text)
		if err := s.append(b, int(row)); err != nil {
			s.text = s.text[:from]
			s.refuse(b, int(row), err)
			continue
		}
		if from > 0 && len(s.text) > s.link.cfg.BatchSize {
			next := append(make([]byte, 0, cap(s.text)), s.text[from:]...)
			if err := s.send(ctx, b, s.waiting, s.text[:from]); err != nil {
				return err
			}
			s.text, s.waiting, from = next, s.waiting[:0], 0
		}
		s.waiting = append(s.waiting, waiting{int(row), from, len(s.text)})
	}
	err := s.send(ctx, b, s.waiting, s.text)
	s.text = nil // the transport may still be reading it
	if err == nil && len(s.refused) > 0 {
		return &connector.Refused{Rows: s.refused}
	}
	return err
}

func (s *statements) refuse(b *batch.Batch, row int, why error) {
	s.refused = append(s.refused, connector.RefusedRow{Of: b, Row: row, Why: why})
}

// append appends the action line for a row, and its document if there is one.
func (s *statements) append(b *batch.Batch, row int) error {
	index, id, err := s.address(b, row)
	if err != nil {
		return err
	}
	action, gone := "create", false
	if id != nil {
		action = "index"
		if gone = batch.TakesBack(b.Kind(row)); gone {
			action = "delete"
		}
	}
	s.text = append(append(append(s.text, `{"`...), action...), `":{`...)
	if index != nil {
		s.text = append(jsonformat.AppendString(append(s.text, `"_index":`...), index), ',')
	}
	switch {
	case id != nil:
		s.text = append(jsonformat.AppendString(append(s.text, `"_id":`...), id), ',')
		if s.link.version > 0 {
			s.text = append(strconv.AppendUint(append(s.text, `"version_type":"external","version":`...), s.link.version, 10), ',')
		}
	case s.link.version > 0:
		s.text = append(append(s.text, `"_id":"`...), s.link.prefix...)
		s.text = append(strconv.AppendInt(s.text, int64(row), 36), '"', ',')
	}
	s.text = append(bytes.TrimSuffix(s.text, []byte{','}), "}}\n"...)
	if !gone {
		from := len(s.text)
		s.text = append(s.encoder.Append(s.text, b.Columns, row), '\n')
		if s.link.cfg.RejectNonFinite && bytes.Contains(s.text[from:], []byte("null")) {
			return checkFinite(b, row)
		}
	}
	return nil
}

// send writes rows, except those that the server rejects. It retries while the server is unavailable or busy.
func (s *statements) send(ctx context.Context, b *batch.Batch, rows []waiting, text []byte) error {
	if len(rows) == 0 {
		return nil
	}
	cfg := s.link.cfg
	large := false
	err := outage.Retry(ctx, cfg.Server.Log, "write to index "+cfg.Index, func() error {
		answer, err := cfg.Server.ask(ctx, http.MethodPost, s.path, text)
		if large = codeOf(err) == http.StatusRequestEntityTooLarge; large {
			return nil
		}
		if err == nil {
			rows, text, err = s.settle(b, rows, text, answer)
		}
		return err
	})
	if err != nil || !large {
		return err
	}
	if len(rows) == 1 {
		s.refuse(b, rows[0].row, errTooLarge)
		return nil
	}
	half := len(rows) / 2
	first, firstText := only(rows[:half], text)
	second, secondText := only(rows[half:], text)
	if err := s.send(ctx, b, first, firstText); err != nil {
		return err
	}
	return s.send(ctx, b, second, secondText)
}

// only builds a request from some of the rows of another.
func only(rows []waiting, of []byte) (some []waiting, text []byte) {
	for _, r := range rows {
		from := len(text)
		text = append(text, of[r.from:r.to]...)
		some = append(some, waiting{r.row, from, len(text)})
	}
	return some, text
}

// item is the result for one row.
type item struct {
	Status int     `json:"status"`
	Error  *reason `json:"error"`
}

// settle reads the results for the rows of a request, and returns the rows to retry with the reason.
func (s *statements) settle(b *batch.Batch, rows []waiting, text, answer []byte) ([]waiting, []byte, error) {
	if bytes.HasPrefix(answer, []byte(`{"errors":false`)) {
		return nil, nil, nil
	}
	var a struct {
		Errors *bool
		Items  []map[string]item
	}
	if err := json.Unmarshal(answer, &a); err != nil || a.Errors == nil || *a.Errors && len(a.Items) != len(rows) {
		return rows, text, s.link.cfg.Server.unexpected(err, answer)
	}
	var again []waiting
	var busy error
	for i, named := range a.Items {
		for action, it := range named {
			switch {
			case it.Error == nil || it.Status == http.StatusConflict: // the document is stored in this version or a newer one
			case action == "delete" && it.Error.Type == indexNotFound: // there is nothing to delete
			case connector.TransientStatus(it.Status) || it.Error.transient():
				again, busy = append(again, rows[i]), &connector.Fault{Text: fmt.Sprintf("the server temporarily rejected documents: %s", it.Error)}
			default:
				if err := s.general(it); err != nil {
					return rows, text, err
				}
				s.refuse(b, rows[i].row, errors.New("the server rejected the document: "+it.Error.String()))
			}
		}
	}
	if len(again) == 0 {
		return nil, nil, nil
	}
	again, text = only(again, text)
	return again, text, busy
}

// general returns an error if the failure of a document applies to all other documents too.
func (s *statements) general(it item) error {
	cfg, why := s.link.cfg, it.Error
	switch {
	case it.Status == http.StatusForbidden || it.Status == http.StatusUnauthorized:
		return connector.Permanentf(nil, "user %s does not have permission to write to index %s: %s", cfg.Server.User, cfg.Index, why)
	case why.Type == indexNotFound && s.index.timed():
		return connector.Permanentf(nil, "index %s not found, and automatic index creation is disabled: %s", cfg.Index, why)
	case why.Type == "invalid_index_name_exception" && s.index.timed(), why.misconfigured():
		return connector.Permanentf(nil, "cannot write to index %s: %s", cfg.Index, why)
	case strings.Contains(why.Reason, "op_type of create are allowed in data streams"):
		return connector.Permanentf(nil, "%s is a data stream, which is append-only: remove the key", cfg.Index)
	case strings.Contains(why.String(), timestamp) && !s.stamped:
		return connector.Permanentf(nil, "%s is a data stream and requires the field %s; add a column with that name (in SQL, quote it as `%s`)", cfg.Index, timestamp, timestamp)
	}
	return nil
}
