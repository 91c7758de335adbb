package e2e

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// stall is what each client of a crowd does before it stops sending and reading.
type stall struct {
	name      string
	method    string // empty for the PostgreSQL port
	path      string
	content   string // type
	body      []byte
	upload    bool // the body is a part of a longer one
	http2     bool
	anonymous bool
	slow      bool // the client keeps transferring a few bytes
}

func (s stall) String() string {
	return strings.Join(strings.Fields(fmt.Sprint(s.name, " ", s.method, " ", strings.ReplaceAll(s.path, "/", " "), map[bool]string{true: " over HTTP2"}[s.http2], map[bool]string{true: " slowly"}[s.slow])), " ")
}

// stalledBytes is the part of an upload that is sent. Most routes accept more.
const stalledBytes = 1000 << 10

func envelope(size int, data []byte) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(size)), data...)
}

// uploads returns a stalled upload for each route of the OpenAPI document and for each procedure.
func uploads(t *testing.T, openAPI []byte, webhook string) (all []stall) {
	var document struct {
		Paths map[string]map[string]json.RawMessage
	}
	if err := json.Unmarshal(openAPI, &document); err != nil {
		t.Fatal(err)
	}
	data := make([]byte, stalledBytes)
	for _, pattern := range slices.Sorted(maps.Keys(document.Paths)) {
		for _, method := range []string{"GET", "POST", "PUT"} {
			if document.Paths[pattern][strings.ToLower(method)] == nil {
				continue
			}
			path := regexp.MustCompile(`\{\w+\}`).ReplaceAllString(strings.Replace(pattern, "{token}", webhook, 1), "posts")
			all = append(all, stall{method: method, path: path, content: "application/json", body: data, upload: true, anonymous: strings.Contains(pattern, "{token}")})
		}
	}
	all = append(all, stall{method: "POST", path: "/login", content: "application/x-www-form-urlencoded", body: data, upload: true, anonymous: true})
	message := envelope(stalledBytes+1, data)
	protoregistry.GlobalFiles.RangeFiles(func(file protoreflect.FileDescriptor) bool {
		for i := range file.Services().Len() {
			service := file.Services().Get(i)
			if name := string(service.FullName()); !strings.HasPrefix(name, "weir.") && !strings.HasPrefix(name, "grpc.") {
				continue // a service of a client library
			}
			for j := range service.Methods().Len() {
				path := fmt.Sprintf("/%s/%s", service.FullName(), service.Methods().Get(j).Name())
				all = append(all, stall{method: "POST", path: path, content: "application/grpc-web", body: message, upload: true})
			}
		}
		return true
	})
	slices.SortStableFunc(all, func(a, b stall) int { return strings.Compare(a.path, b.path) })
	for i := range all {
		all[i].name, all[i].http2 = "upload to", i%2 == 1
	}
	return all
}

// unreadResponses returns requests for the large results of the topic posts and the view feed.
func unreadResponses(t *testing.T) (all []stall) {
	for _, path := range []string{"/v1/views/feed/changes?prefix=ann", "/v1/views/feed/changes?format=sse", "/v1/views/feed/rows?prefix=ann", "/v1/topics/posts/records?follow", "/v1/openapi.json"} {
		all = append(all, stall{method: "GET", path: path})
	}
	for _, path := range []string{"/v1/sql", "/v1/sql?format=ndjson"} {
		all = append(all, stall{method: "POST", path: path, body: []byte("SELECT * FROM feed")})
	}
	call := func(procedure string, request proto.Message, fields string) {
		if err := protojson.Unmarshal([]byte(`{"namespace":"default",`+fields+"}"), request); err != nil {
			t.Fatal(err)
		}
		data, _ := proto.Marshal(request)
		all = append(all, stall{method: "POST", path: "/weir.v1." + procedure, content: "application/grpc-web", body: envelope(len(data), data)})
	}
	call("QueryService/SubscribeView", &weirv1.SubscribeViewRequest{}, `"view":"feed","prefix":"ann"`)
	call("QueryService/LookupView", &weirv1.LookupViewRequest{}, `"view":"feed","prefix":"ann"`)
	call("QueryService/Run", &weirv1.RunQueryRequest{}, `"sql":"SELECT * FROM feed"`)
	call("TopicService/Read", &weirv1.ReadRequest{}, `"topic":"posts"`)
	call("TopicService/Search", &weirv1.SearchRequest{}, `"topic":"posts","limit":500`)
	call("StateService/DumpState", &weirv1.DumpStateRequest{}, `"pipeline":"feed"`)
	for i := range all {
		all[i].name = "unread response of"
		other := all[i]
		other.http2, other.slow = true, i%2 == 0
		all[i].slow = !other.slow
		all = append(all, other)
	}
	return all
}

func postgresMessage(kind, body string) []byte {
	return append(binary.BigEndian.AppendUint32([]byte(kind), uint32(len(body)+4)), body...)
}

func postgresStalls() []stall {
	large := postgresMessage("Q", strings.Repeat(" ", 2<<20))
	return []stall{
		{name: "PostgreSQL login", body: large[:len(large)-1], anonymous: true},
		{name: "PostgreSQL message", body: large[:len(large)-1]},
		{name: "PostgreSQL result", body: postgresMessage("Q", "SELECT * FROM feed\x00")},
	}
}
