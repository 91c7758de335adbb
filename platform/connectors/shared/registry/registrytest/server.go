// Package registrytest is a schema registry for tests. It implements the part of the Confluent REST API that Weir's
// client uses.
package registrytest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// Schema is a registered schema.
type Schema struct {
	ID      int         `json:"id,omitempty"`
	Subject string      `json:"subject,omitempty"`
	Version int         `json:"version,omitempty"`
	Text    string      `json:"schema"`
	Kind    string      `json:"schemaType,omitempty"`
	Needed  []Reference `json:"references,omitempty"`
}

// Reference identifies a schema that another schema depends on.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// Server is a registry.
type Server struct {
	URL string
	// Password is the password of the user "weir". Empty disables authentication.
	Password string
	// ReadOnly rejects registrations with status 403.
	ReadOnly bool

	mu     sync.Mutex
	all    []Schema
	asked  []string // methods and paths
	away   int      // the number of requests that fail with status 503
	frozen bool
}

// Start starts a registry that is stopped when the test ends.
func Start(t testing.TB) *Server {
	s := &Server{}
	web := httptest.NewServer(s)
	t.Cleanup(web.Close)
	s.URL = web.URL
	return s
}

// Add registers a schema and returns its ID.
func (s *Server) Add(subject string, of Schema) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.add(subject, of)
}

func (s *Server) add(subject string, of Schema) int {
	of.ID, of.Subject, of.Version = 100+len(s.all), subject, 1
	for _, have := range s.all {
		if have.Text == of.Text {
			of.ID = have.ID
		}
		if have.Subject == subject {
			if have.Text == of.Text {
				return have.ID
			}
			of.Version++
		}
	}
	s.all = append(s.all, of)
	return of.ID
}

// Asked returns the requests received so far.
func (s *Server) Asked() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]string(nil), s.asked...)
}

// GoAway makes the next requests fail with status 503.
func (s *Server) GoAway(questions int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.away = questions
}

// Freeze makes the registry reject new schemas as incompatible with their subjects.
func (s *Server) Freeze() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.frozen = true
}

// ServeHTTP handles a request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked = append(s.asked, r.Method+" "+r.URL.Path)
	w.Header().Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	if s.away > 0 {
		s.away--
		refuse(w, http.StatusServiceUnavailable, 50003, "Error while forwarding the request to the primary")
		return
	}
	if user, password, _ := r.BasicAuth(); s.Password != "" && (user != "weir" || password != s.Password) {
		refuse(w, http.StatusUnauthorized, 401, "Unauthorized")
		return
	}
	path := strings.Split(strings.Trim(r.URL.Path, "/"), "/")
	switch {
	case r.Method == http.MethodGet && len(path) == 3 && path[0] == "schemas" && (path[1] == "ids" || path[1] == "guids"):
		for _, have := range s.all {
			if strconv.Itoa(have.ID) == path[2] || fmt.Sprintf("00000000-0000-0000-0000-%012x", have.ID) == path[2] { // its GUID
				answer(w, Schema{Text: have.Text, Kind: have.Kind, Needed: have.Needed})
				return
			}
		}
		refuse(w, http.StatusNotFound, 40403, "Schema "+path[2]+" not found")
	case r.Method == http.MethodGet && len(path) == 4 && path[0] == "subjects":
		for _, have := range slices.Backward(s.all) {
			if have.Subject == path[1] && (strconv.Itoa(have.Version) == path[3] || path[3] == "latest" || path[3] == "-1") {
				answer(w, have)
				return
			}
		}
		refuse(w, http.StatusNotFound, 40401, "Subject '"+path[1]+"' not found.")
	case r.Method == http.MethodPost && len(path) == 2 && path[0] == "subjects":
		var of Schema
		_ = json.NewDecoder(r.Body).Decode(&of) // an empty schema is not found
		for _, have := range s.all {
			if have.Subject == path[1] && have.Text == of.Text {
				answer(w, have)
				return
			}
		}
		refuse(w, http.StatusNotFound, 40403, "Schema not found")
	case r.Method == http.MethodPost && s.ReadOnly:
		refuse(w, http.StatusForbidden, 40301, "User is denied operation Write on Subject")
	case r.Method == http.MethodPost && len(path) == 3 && path[0] == "subjects":
		var of Schema
		if err := json.NewDecoder(r.Body).Decode(&of); err != nil || of.Text == "" {
			refuse(w, http.StatusUnprocessableEntity, 42201, "Empty schema")
			return
		}
		if s.frozen {
			refuse(w, http.StatusConflict, 409, "Schema being registered is incompatible with an earlier schema for subject \""+path[1]+"\"")
			return
		}
		answer(w, map[string]int{"id": s.add(path[1], of)})
	default:
		refuse(w, http.StatusNotFound, 404, "HTTP 404 Not Found")
	}
}

func answer(w http.ResponseWriter, v any) {
	if err := json.NewEncoder(w).Encode(v); err != nil {
		panic(err)
	}
}

func refuse(w http.ResponseWriter, status, code int, text string) {
	w.WriteHeader(status)
	_, _ = fmt.Fprintf(w, `{"error_code":%d,"message":%q}`, code, text)
}
