package rpc

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

const (
	// maxBatchRecords is the maximum number of records in a batch that is published over plain HTTP.
	maxBatchRecords = 10_000
	// maxTopicReaders is the maximum number of concurrent reads of topics over plain HTTP, per process.
	maxTopicReaders = 1000
)

// jsonRecord is a record in the plain HTTP API. Of the fields for the key, and of those for the value, at most one is set.
type jsonRecord struct {
	Key         *string           `json:"key,omitempty"`
	KeyBase64   []byte            `json:"key_base64,omitzero"`
	Value       json.RawMessage   `json:"value,omitempty"`
	ValueText   *string           `json:"value_text,omitempty"`
	ValueBase64 []byte            `json:"value_base64,omitzero"`
	Tombstone   bool              `json:"tombstone,omitempty"`
	Headers     map[string]string `json:"headers,omitempty"`
	Time        *time.Time        `json:"time,omitempty"`

	// Set on records that were read, and ignored when publishing.
	Partition int    `json:"partition"`
	Sequence  uint64 `json:"sequence"`
	Cursor    string `json:"cursor"`
	// Damage is the reason why a stored message cannot be decoded. The value contains its bytes.
	Damage string `json:"damage,omitempty"`
}

// parseBatch parses a JSON array of records, or one record per line.
func parseBatch(body []byte) ([]*weirv1.Record, error) {
	if !utf8.Valid(body) {
		return nil, errors.New("the body is not valid UTF-8")
	}
	body = bytes.TrimSpace(bytes.TrimPrefix(body, []byte("\uFEFF")))
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.DisallowUnknownFields()
	array := bytes.HasPrefix(body, []byte("["))
	if array {
		_, _ = decoder.Token() // the bracket
	}
	var records []*weirv1.Record
	for decoder.More() {
		if len(records) == maxBatchRecords {
			return nil, problem.Refuse(catalog.ErrTooLarge, "the batch exceeds the limit of %d records", maxBatchRecords)
		}
		var in jsonRecord
		if err := decoder.Decode(&in); err != nil {
			if wrong := (*json.UnmarshalTypeError)(nil); errors.As(err, &wrong) {
				err = fmt.Errorf("%s cannot be a JSON %s", cmp.Or(wrong.Field, "a record"), wrong.Value)
			}
			return nil, fmt.Errorf("record %d: %w", len(records), err)
		}
		record, err := in.record()
		if err != nil {
			return nil, fmt.Errorf("record %d: %w", len(records), err)
		}
		records = append(records, record)
	}
	if rest := string(bytes.TrimSpace(body[decoder.InputOffset():])); array && rest != "]" || !array && rest != "" {
		return nil, fmt.Errorf("malformed JSON after %d record(s)", len(records))
	}
	return records, nil
}

func (r *jsonRecord) record() (*weirv1.Record, error) {
	out := &weirv1.Record{Key: r.KeyBase64, Value: r.ValueBase64, Headers: map[string][]byte{}}
	values := 0
	for _, set := range []bool{r.Value != nil, r.ValueText != nil, r.ValueBase64 != nil, r.Tombstone} {
		if set {
			values++
		}
	}
	switch {
	case values != 1:
		return nil, errors.New("specify exactly one of the fields 'value', 'value_text', 'value_base64' and 'tombstone'")
	case r.Key != nil && r.KeyBase64 != nil:
		return nil, errors.New("key and key_base64 are mutually exclusive")
	case r.Value != nil:
		out.Value = r.Value
	case r.ValueText != nil:
		out.Value = []byte(*r.ValueText)
	}
	if r.Key != nil {
		out.Key = []byte(*r.Key)
	}
	if out.Key != nil && len(out.Key) == 0 {
		return nil, errors.New("the key is empty; omit it to publish without a key")
	}
	if r.Time != nil {
		out.Time = timestamppb.New(*r.Time)
	}
	for name, value := range r.Headers {
		out.Headers[name] = []byte(value)
	}
	return out, nil
}

func (h *httpAPI) publishBatch(w http.ResponseWriter, c *call) (err error) {
	r := &weirv1.PublishRequest{Namespace: c.namespace, Topic: c.PathValue("topic")}
	if h.Audit != nil {
		defer func() {
			e := entryOf(weirv1connect.TopicServicePublishProcedure, c.RemoteAddr, c.Header, auth.From(c.Context()), err)
			e.Namespace, e.Target, e.Remote = topics.Namespace(c.namespace), r.GetTopic(), host(e.Remote)
			h.Audit.Gather(e)
		}()
	}
	if c.Header.Get(headerRecordKey) != "" {
		return problem.Refuse(catalog.ErrInvalid, "the %s header is not allowed for a batch; set the key in each record instead", headerRecordKey)
	}
	body, err := readBody(w, c.Request, MaxRequestBytes)
	if err != nil {
		return err
	}
	if r.Records, err = parseBatch(body); err != nil {
		return problem.Hint(problem.Refuse(catalog.ErrInvalid, "invalid batch: %w", err), `send at most %d records such as {"key":"ann","value":{"n":1}}, in a JSON array or one per line`, maxBatchRecords)
	}
	receipt, err := h.Topics.PublishBatch(c.Context(), r, c.Header.Get(headerKey))
	if err != nil {
		return err
	}
	w.Header().Set(headerPosition, receipt.Position)
	writeJSON(w, fmt.Appendf(nil, "{\"stored\":%d,\"duplicates\":%d}\n", len(r.GetRecords()), receipt.Duplicates))
	return nil
}

func recordOf(f *jetstream.Found, cursor string) *jsonRecord {
	out := &jsonRecord{Partition: f.Partition, Sequence: f.Sequence, Cursor: cursor, Damage: f.Reason, Headers: map[string]string{}}
	if f.Key != nil && utf8.Valid(f.Key) {
		out.Key = new(string(f.Key))
	} else {
		out.KeyBase64 = f.Key
	}
	switch {
	case f.Value == nil:
		out.Tombstone = true
	case !utf8.Valid(f.Value):
		out.ValueBase64 = f.Value
	case json.Valid(f.Value):
		out.Value = f.Value
	default:
		out.ValueText = new(string(f.Value))
	}
	if at := time.UnixMicro(f.TimeMicros).UTC(); f.TimeMicros != batch.NoTime && at.Year() >= 0 && at.Year() <= 9999 { // the range of RFC 3339
		out.Time = &at
	}
	for name, value := range f.Headers {
		out.Headers[name] = string(value)
	}
	return out
}

var errLimitReached = errors.New("the record limit has been reached")

func (h *httpAPI) readTopic(w http.ResponseWriter, c *call) error {
	format, err := c.format(formatNDJSON, formatSSE)
	if err != nil {
		return err
	}
	follow, err := c.flag("follow")
	if err != nil {
		return err
	}
	var limit, sent uint64
	if c.query.Has("limit") {
		if limit, err = strconv.ParseUint(c.query.Get("limit"), 10, 64); err != nil || limit == 0 {
			return problem.Refuse(catalog.ErrInvalid, "invalid limit %.80q: expected a positive integer", c.query.Get("limit"))
		}
	}
	select {
	case h.topicReaders <- struct{}{}:
		defer func() { <-h.topicReaders }()
	default:
		return problem.Hint(problem.Refuse(catalog.ErrLimit, "the server has reached the limit of %d concurrent topic reads", maxTopicReaders), "retry later, or subscribe to a materialized view instead")
	}
	return h.stream(w, c, format, func(ctx context.Context, s *eventStream) error {
		err := h.Topics.Tail(ctx, topics.TailRequest{
			Namespace: c.namespace, Topic: c.PathValue("topic"), From: c.position("from"), Follow: follow, Opened: s.open,
			Each: func(f jetstream.Found, cursor string) error {
				if err := s.queue(cursor, mustMarshal(recordOf(&f, cursor))); err != nil {
					return err
				}
				if sent++; sent == limit {
					return errLimitReached
				}
				return nil
			},
		})
		if errors.Is(err, errLimitReached) {
			return nil
		}
		return err
	})
}
