package rpc

import (
	_ "embed" // for the OpenAPI document
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/protocol/signin"
	"github.com/weirstream/weir/raftmeta/catalog"
)

//go:embed openapi.json
var openAPI []byte

// httpAPI serves the plain HTTP API for applications, which openapi.json describes.
type httpAPI struct {
	Deps
	topicReaders chan struct{} // has one element per open read of a topic
	issuers      signin.Issuers
}

// route is an operation of the plain HTTP API.
type route struct {
	pattern string
	handler http.HandlerFunc
	// parameters are the query parameters that it accepts. It is nil if the handler ignores unknown ones.
	parameters []string
}

// routes lists the operations whose services exist.
func (d *Deps) routes() []route {
	h := &httpAPI{Deps: *d, topicReaders: make(chan struct{}, maxTopicReaders)}
	const topic, view = auth.TopicsPath + "{topic}", auth.ViewsPath + "/{view}"
	routes := []route{
		{pattern: "GET " + auth.OpenAPIPath, handler: func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, openAPI) }},
		{pattern: "POST " + topic, handler: (&topicPages{d.Topics, d.Audit}).post},
		operation("POST "+topic+"/batch", weirv1connect.TopicServicePublishProcedure, h.publishBatch),
		operation("GET "+topic+auth.RecordsSuffix, weirv1connect.TopicServiceReadProcedure, h.readTopic, "from", "follow", "limit", "format"),
		{pattern: "POST " + auth.WebhooksPath + "{token}", handler: h.receiveWebhook},
		operation("POST "+auth.SessionsPath, auth.SessionsPath, h.createSession),
		operation("POST "+auth.OIDCSessionsPath+"{token}", auth.OIDCSessionsPath, h.exchangeIDToken),
	}
	if d.Queries != nil {
		routes = append(routes,
			operation("POST "+auth.SQLPath, weirv1connect.QueryServiceRunProcedure, h.runSQL, "format", "after"),
			operation("GET "+auth.ViewsPath, weirv1connect.QueryServiceListViewsProcedure, h.listViews),
			operation("GET "+view+"/rows", weirv1connect.QueryServiceLookupViewProcedure, h.lookupView, "key", "prefix", "after"),
			operation("GET "+view+"/changes", weirv1connect.QueryServiceSubscribeViewProcedure, h.subscribeView, "key", "prefix", "cursor", "format"),
		)
	}
	if d.Functions != nil {
		routes = append(routes, (&functionPages{d.Functions, d.Audit}).routes()...)
		routes = append(routes, h.workflowRoutes()...)
	}
	return routes
}

// call is an authorized request.
type call struct {
	*http.Request
	query     url.Values
	namespace string
}

// operation returns a route that is authorized like a Connect procedure. The handler's error becomes the response, so the
// handler must return nil once it has started one.
func operation(pattern, procedure string, handle func(http.ResponseWriter, *call) error, parameters ...string) route {
	parameters = append(parameters, "namespace")
	serve := func(w http.ResponseWriter, r *http.Request) error {
		query, err := parseQuery(r.URL.RawQuery, parameters)
		if err != nil {
			return err
		}
		c := &call{Request: r, query: query, namespace: query.Get("namespace")}
		if err := admit(r, procedure, c.namespace); err != nil {
			return err
		}
		return handle(w, c)
	}
	return route{pattern, func(w http.ResponseWriter, r *http.Request) {
		if err := serve(w, r); err != nil {
			refusePage(w, err)
		}
	}, parameters}
}

// admit applies the access rule of a Connect procedure. The gate sees only the decoded path, which does not identify the route.
func admit(r *http.Request, procedure, namespace string) error {
	access, principal := auth.AccessTo(procedure), auth.From(r.Context())
	var err error
	if permit := applicationRoutes[r.Pattern]; permit != nil && principal.IsApplication() {
		err = permit(principal, r)
	} else {
		err = access.Admit(principal, procedure)
	}
	if err != nil {
		return err
	}
	return access.AdmitNamespace(principal, namespace)
}

// wellFormedQuery parses a query string. Ignoring a malformed parameter would change the result silently.
func wellFormedQuery(raw string) (url.Values, error) {
	query, err := url.ParseQuery(raw)
	if err != nil {
		return nil, problem.Hint(problem.Refuse(catalog.ErrInvalid, "invalid query string: %w", err), "percent-encode the values, for example with curl -G --data-urlencode")
	}
	return query, nil
}

// checkOwnParameters rejects a query string in which one of the given parameters is malformed, or is hidden behind a
// semicolon. Webhooks add parameters of their own, which Weir ignores in whatever form they have.
func checkOwnParameters(raw string, names ...string) error {
	for pair := range strings.SplitSeq(raw, "&") {
		for part := range strings.SplitSeq(pair, ";") {
			escaped, _, _ := strings.Cut(part, "=")
			if name, _ := url.QueryUnescape(escaped); !slices.Contains(names, name) {
				continue
			}
			if _, err := wellFormedQuery(pair); err != nil {
				return err
			}
		}
	}
	return nil
}

// parseQuery also rejects unknown and repeated parameters.
func parseQuery(raw string, known []string) (url.Values, error) {
	query, err := wellFormedQuery(raw)
	if err != nil {
		return nil, err
	}
	for name, values := range query {
		if !slices.Contains(known, name) {
			return nil, problem.Refuse(catalog.ErrInvalid, "unknown parameter %.80q: the parameters are %s", name, strings.Join(known, ", "))
		}
		if name == "prefix" && values[0] == "" { // it would select all rows
			return nil, problem.Refuse(catalog.ErrInvalid, `the prefix is empty; write [""] for an empty string`)
		}
		if len(values) > 1 && name != "key" {
			return nil, problem.Refuse(catalog.ErrInvalid, "parameter %s is specified more than once", name)
		}
	}
	return query, nil
}

// flag returns a boolean parameter. A parameter without a value is true.
func (c *call) flag(name string) (bool, error) {
	text := c.query.Get(name)
	if text == "" {
		return c.query.Has(name), nil
	}
	value, err := strconv.ParseBool(text)
	if err != nil {
		return false, problem.Refuse(catalog.ErrInvalid, "invalid value %.80q for %s: expected true or false", text, name)
	}
	return value, nil
}

// readBody reads a request body of at most limit bytes. It rejects a larger declared length without reading anything.
func readBody(w http.ResponseWriter, r *http.Request, limit int64) ([]byte, error) {
	if r.ContentLength <= limit {
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, limit))
		if err == nil {
			return body, nil
		}
		if large := (*http.MaxBytesError)(nil); !errors.As(err, &large) {
			return nil, fmt.Errorf("cannot read the body: %w", err)
		}
	}
	return nil, fmt.Errorf("the request body exceeds the limit of %d bytes: %w", limit, catalog.ErrTooLarge)
}

func writeJSON(w http.ResponseWriter, body []byte) {
	w.Header().Set("Content-Type", jsonContent)
	_, _ = w.Write(body) // the client is gone if it fails
}

// appendArray appends a JSON array of encoded values.
func appendArray(dst []byte, values []string) []byte {
	dst = append(dst, '[')
	for i, v := range values {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(dst, v...)
	}
	return append(dst, ']')
}
