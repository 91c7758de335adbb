package rpc

import (
	"context"
	"slices"
	"strings"
	"sync"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/components"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// maxScannedFiles bounds the pipeline files whose credentials are cached.
const maxScannedFiles = 1 << 14

// credentialFilter is an interceptor that hides the literal credentials of a stored pipeline from read tokens. New
// pipelines cannot contain any. The other roles can export a savepoint, which includes the file.
type credentialFilter struct {
	pipelines *components.Components

	mu      sync.Mutex
	scanned map[catalog.Digest]pipelines.Redaction
}

func (f *credentialFilter) applies(ctx context.Context, procedure string) bool {
	service, _, _ := strings.Cut(strings.TrimPrefix(procedure, "/"), "/")
	return auth.From(ctx).Role == catalog.RoleRead && (service == weirv1connect.PipelineServiceName ||
		service == weirv1connect.ObserveServiceName || service == weirv1connect.SavepointServiceName)
}

func (f *credentialFilter) WrapUnary(next connect.UnaryFunc) connect.UnaryFunc {
	return func(ctx context.Context, r connect.AnyRequest) (connect.AnyResponse, error) {
		response, err := next(ctx, r)
		if err == nil && f.applies(ctx, r.Spec().Procedure) {
			m := response.Any().(proto.Message)
			if filtered := f.filter(ctx, r.Any(), m); filtered != m {
				proto.Reset(m)
				proto.Merge(m, filtered)
			}
		}
		return response, err
	}
}

func (f *credentialFilter) WrapStreamingClient(next connect.StreamingClientFunc) connect.StreamingClientFunc {
	return next
}

func (f *credentialFilter) WrapStreamingHandler(next connect.StreamingHandlerFunc) connect.StreamingHandlerFunc {
	return func(ctx context.Context, c connect.StreamingHandlerConn) error {
		if f.applies(ctx, c.Spec().Procedure) {
			c = &filteredStream{StreamingHandlerConn: c, filter: func(request any, m proto.Message) proto.Message { return f.filter(ctx, request, m) }}
		}
		return next(ctx, c)
	}
}

type filteredStream struct {
	connect.StreamingHandlerConn
	filter  func(request any, response proto.Message) proto.Message
	request any
}

func (s *filteredStream) Receive(m any) error {
	if s.request == nil {
		s.request = m
	}
	return s.StreamingHandlerConn.Receive(m)
}

func (s *filteredStream) Send(m any) error {
	return s.StreamingHandlerConn.Send(s.filter(s.request, m.(proto.Message)))
}

// filter returns the response, or a copy of it without the credentials of the pipeline that it describes.
func (f *credentialFilter) filter(ctx context.Context, request any, response proto.Message) proto.Message {
	type named interface{ GetName() string }
	name := ""
	switch m := response.(type) {
	case *weirv1.GetSavepointResponse:
		return pipelines.RedactionOf([]byte(m.GetFile())).Apply(m)
	case named: // the request has a file
		name = m.GetName()
	}
	if r, ok := request.(named); ok {
		name = r.GetName()
	}
	r, ok := request.(interface{ GetNamespace() string })
	if !ok || name == "" {
		return response
	}
	state, namespace := f.pipelines.Catalog(), topics.Namespace(r.GetNamespace())
	var all pipelines.Redaction
	_, submitted := response.(named)
	if submitted { // the file can refer to persistent tables
		all = pipelines.RedactionOfTables(slices.Collect(state.Tables(namespace)))
	}
	p, ok := state.PipelineNamed(namespace, name)
	if !ok {
		all.Incomplete = all.Incomplete || !submitted // it has been deleted since the response was built
		return all.Apply(response)
	}
	ctx, cancel := context.WithTimeout(ctx, pipelines.DetailTimeout)
	defer cancel()
	all = all.With(f.scan(ctx, p.Current.Spec))
	for past := range state.PastRevisions(p.UID) {
		all = all.With(f.scan(ctx, past.Revision.Spec))
	}
	return all.Apply(response)
}

func (f *credentialFilter) scan(ctx context.Context, file catalog.Digest) pipelines.Redaction {
	f.mu.Lock()
	r, ok := f.scanned[file]
	f.mu.Unlock()
	if ok {
		return r
	}
	text, err := f.pipelines.ReadObject(ctx, objects.File(file), file)
	if err != nil {
		return pipelines.Redaction{Incomplete: true}
	}
	r = pipelines.RedactionOf(text)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.scanned == nil || len(f.scanned) >= maxScannedFiles {
		f.scanned = map[catalog.Digest]pipelines.Redaction{}
	}
	f.scanned[file] = r
	return r
}
