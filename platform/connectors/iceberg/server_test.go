package iceberg

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/google/uuid"
)

// server is a catalog that implements Iceberg's REST protocol. It stores metadata as received and applies updates to it,
// without interpreting tables.
type server struct {
	*httptest.Server
	root string // the parent location of new tables

	mu     sync.Mutex
	spaces map[string]bool
	tables map[string]map[string]any
	token  int
	// fault decides whether a request fails; nil means no faults. A late fault applies the request and then responds with 503.
	fault func(r *http.Request) (status int, late bool)
}

func newServer(t *testing.T, root string) *server {
	s := &server{root: root, spaces: map[string]bool{}, tables: map[string]map[string]any{}}
	s.Server = httptest.NewServer(s)
	t.Cleanup(s.Close)
	return s
}

// catalog returns the configuration for connecting to the server.
func (s *server) catalog(table string) *Catalog {
	return &Catalog{Address: s.URL + "/api/", Warehouse: "lake", Table: table, Credential: "weir:5ecret", Scope: "catalog", Client: &http.Client{Transport: &http.Transport{}}}
}

type object = map[string]any

func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	status, late, fault := 0, false, s.fault
	s.mu.Unlock()
	if fault != nil {
		status, late = fault(r)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case late:
		s.serve(httptest.NewRecorder(), r)
		w.WriteHeader(status)
	case status > 0:
		refuse(w, status, "Injected")
	default:
		s.serve(w, r)
	}
}

// once makes the next request to a table fail.
func (s *server) once(method string, status int, late bool) {
	var done atomic.Bool
	s.inject(func(r *http.Request) (int, bool) {
		if r.Method != method || strings.Contains(r.URL.Path, "oauth") || done.Swap(true) {
			return 0, false
		}
		return status, late
	})
}

func (s *server) inject(fault func(r *http.Request) (int, bool)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fault = fault
}

func refuse(w http.ResponseWriter, status int, kind string) {
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(object{"error": object{"message": "the test says so", "type": kind, "code": status}})
}

func (s *server) serve(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	answer := func(v any) { _ = json.NewEncoder(w).Encode(v) }
	path := strings.TrimPrefix(r.URL.EscapedPath(), "/api/v1/")
	if path == "oauth/tokens" {
		if r.FormValue("client_id")+":"+r.FormValue("client_secret") != "weir:5ecret" {
			w.WriteHeader(http.StatusUnauthorized)
			answer(object{"error": "invalid_client", "error_description": "who is that?"})
			return
		}
		s.token++
		answer(object{"access_token": fmt.Sprint("token-", s.token), "token_type": "bearer", "expires_in": 3600})
		return
	}
	if !strings.HasPrefix(r.Header.Get("Authorization"), "Bearer token-") {
		refuse(w, http.StatusUnauthorized, "NotAuthorizedException")
		return
	}
	if path == "config" {
		answer(object{"defaults": object{}, "overrides": object{"prefix": r.URL.Query().Get("warehouse")}})
		return
	}
	body := object{}
	if r.Method == http.MethodPost {
		d := json.NewDecoder(r.Body)
		d.UseNumber() // snapshot IDs do not fit in a float
		if err := d.Decode(&body); err != nil {
			refuse(w, http.StatusBadRequest, err.Error())
			return
		}
	}
	path, ok := strings.CutPrefix(path, "lake/namespaces")
	if !ok {
		refuse(w, http.StatusNotFound, "NoSuchWarehouse")
		return
	}
	if path == "" {
		name := fmt.Sprint(body["namespace"])
		if s.spaces[name] {
			refuse(w, http.StatusConflict, "AlreadyExistsException")
			return
		}
		s.spaces[name] = true
		answer(object{})
		return
	}
	space, name, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/tables")
	name, _ = url.PathUnescape(name)
	key := space + name
	switch {
	case name == "" && !s.spaces["["+strings.ReplaceAll(space, "%1F", " ")+"]"]:
		refuse(w, http.StatusNotFound, "NoSuchNamespaceException")
		return
	case name == "":
		key += "/" + body["name"].(string)
		if s.tables[key] != nil {
			refuse(w, http.StatusConflict, "AlreadyExistsException")
			return
		}
		s.tables[key] = created(body, s.root+"/"+key)
	case s.tables[key] == nil:
		refuse(w, http.StatusNotFound, "NoSuchTableException")
		return
	case r.Method == http.MethodPost:
		if why := s.commit(s.tables[key], body); why != "" {
			refuse(w, http.StatusConflict, why)
			return
		}
	}
	answer(object{"metadata-location": "memory", "metadata": s.tables[key], "config": object{}})
}

func created(body object, location string) object {
	schema := body["schema"].(object)
	schema["schema-id"] = 0
	return object{
		"format-version": 2, "table-uuid": uuid.NewString(), "location": location, "last-sequence-number": 0, "last-updated-ms": 1, "last-column-id": len(schema["fields"].([]any)),
		"schemas": []any{schema}, "current-schema-id": 0, "partition-specs": []any{body["partition-spec"]}, "default-spec-id": 0, "last-partition-id": 999 + len(body["partition-spec"].(object)["fields"].([]any)),
		"sort-orders": []any{object{"order-id": 0, "fields": []any{}}}, "default-sort-order-id": 0, "properties": object{}, "snapshots": []any{}, "refs": object{}, "snapshot-log": []any{}, "metadata-log": []any{},
	}
}

func (s *server) commit(m, body object) (why string) {
	refs := m["refs"].(object)
	for _, r := range body["requirements"].([]any) {
		r, have, want := r.(object), any(nil), any(nil)
		switch r["type"] {
		case "assert-table-uuid":
			have, want = m["table-uuid"], r["uuid"]
		case "assert-ref-snapshot-id":
			if ref, ok := refs[r["ref"].(string)].(object); ok {
				have = ref["snapshot-id"]
			}
			want = r["snapshot-id"]
		case "assert-current-schema-id":
			have, want = m["current-schema-id"], r["current-schema-id"]
		}
		if fmt.Sprint(have) != fmt.Sprint(want) {
			return fmt.Sprintf("%v: %v, and not %v", r["type"], have, want)
		}
	}
	for _, u := range body["updates"].([]any) {
		u := u.(object)
		switch u["action"] {
		case "add-snapshot":
			added := u["snapshot"].(object)
			m["snapshots"], m["last-sequence-number"], m["last-updated-ms"] = append(m["snapshots"].([]any), added), added["sequence-number"], added["timestamp-ms"]
		case "set-snapshot-ref":
			refs[u["ref-name"].(string)], m["current-snapshot-id"] = u, u["snapshot-id"]
			delete(u, "action")
			delete(u, "ref-name")
		case "set-properties":
			maps.Copy(m["properties"].(object), u["updates"].(object))
		case "remove-properties":
			maps.DeleteFunc(m["properties"].(object), func(name string, _ any) bool { return slices.Contains(u["removals"].([]any), any(name)) })
		case "add-schema":
			schema := u["schema"].(object)
			schema["schema-id"] = len(m["schemas"].([]any))
			m["schemas"], m["last-column-id"] = append(m["schemas"].([]any), schema), len(schema["fields"].([]any))
		case "set-current-schema":
			m["current-schema-id"] = len(m["schemas"].([]any)) - 1
		default:
			return fmt.Sprint("this server does not know ", u["action"])
		}
	}
	return ""
}
