package rpc

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/audit"
	"github.com/weirstream/weir/platform/base/auth/credential"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// topicPages accepts records over plain HTTP from webhook senders, which are unaware of Weir and retry unanswered
// requests.
type topicPages struct {
	topics *topics.Service
	audit  *audit.Log // nil disables auditing
}

func (h *topicPages) post(w http.ResponseWriter, r *http.Request) {
	namespace, topic := r.URL.Query().Get("namespace"), r.PathValue("topic")
	duplicate := false
	err := checkOwnParameters(r.URL.RawQuery, "namespace", "key", "id_header")
	if err == nil {
		err = admit(r, weirv1connect.TopicServicePublishProcedure, namespace)
	}
	if err == nil {
		duplicate, err = h.store(w, r, namespace, topic)
	}
	if h.audit != nil {
		e := entryOf("weir.v1.TopicService/Publish", r.RemoteAddr, r.Header, auth.From(r.Context()), err)
		e.Namespace, e.Target, e.Remote = topics.Namespace(namespace), topic, host(e.Remote)
		h.audit.Gather(e)
	}
	if err != nil {
		refusePage(w, err)
		return
	}
	w.Header().Set("Content-Type", jsonContent)
	_, _ = fmt.Fprintf(w, "{\"stored\":1,\"duplicate\":%t}\n", duplicate) // the caller is gone if it fails
}

// store converts a request to a record and stores it.
func (h *topicPages) store(w http.ResponseWriter, r *http.Request, namespace, topic string) (duplicate bool, err error) {
	id := r.Header.Get(headerKey)
	if name := r.URL.Query().Get("id_header"); name != "" {
		if id = r.Header.Get(name); id == "" {
			return false, fmt.Errorf("the request is missing header %s, which is required for deduplication: %w", name, catalog.ErrInvalid)
		}
	}
	key, err := recordKey(r)
	if err != nil {
		return false, err
	}
	body, err := readBody(w, r, MaxRequestBytes)
	if err != nil {
		return false, err
	}
	receipt, err := h.topics.PublishOnce(r.Context(), namespace, topic, requestRecord(r, key, body), id)
	if err == nil {
		w.Header().Set(headerPosition, receipt.Position)
	}
	return receipt.Duplicates > 0, err
}

// headerPosition contains the position of a publication, for which a read can wait.
const headerPosition = "Weir-Position"

// requestRecord returns a record with the headers of a request.
func requestRecord(r *http.Request, key, body []byte) jetstream.Record {
	rec := jetstream.Record{Key: key, Value: append([]byte{}, body...), Headers: map[string][]byte{}}
	for name, values := range r.Header {
		if value := strings.Join(values, ", "); isRecordHeader(name, value) {
			rec.Headers[name] = []byte(value)
		}
	}
	return rec
}

// headerRecordKey is the header that sets the key of a record, like the key query parameter.
const headerRecordKey = "Weir-Key"

// recordKey returns the key that a request gives its record, or nil if it gives none.
func recordKey(r *http.Request) ([]byte, error) {
	keys := slices.Compact(slices.Concat(r.URL.Query()["key"], r.Header.Values(headerRecordKey)))
	switch {
	case len(keys) == 0:
		return nil, nil
	case len(keys) > 1:
		return nil, fmt.Errorf("the request specifies different record keys, %.80q and %.80q: %w", keys[0], keys[1], catalog.ErrInvalid)
	case keys[0] == "":
		return nil, fmt.Errorf("the record key is empty; omit it to publish without a key: %w", catalog.ErrInvalid)
	}
	return []byte(keys[0]), nil
}

var connectionHeaders = []string{"Connection", "Accept-Encoding", "Content-Length"}

// isRecordHeader reports whether a request header, given its canonical name, is stored with the record. Signatures are
// stored, so that pipelines can verify them.
func isRecordHeader(name, value string) bool {
	return !slices.Contains(connectionHeaders, name) && !strings.HasPrefix(name, "Weir-") && !credential.InHeader(name, value)
}
