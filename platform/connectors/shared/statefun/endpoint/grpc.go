package endpoint

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"github.com/weirstream/weir/platform/base/httpclient"
)

// grpcMethod is the path of the method in wire/remote_function.proto.
const grpcMethod = "/weir.statefun.v1.RemoteFunction/Invoke"

// redactor is the transport of a named endpoint, whose secrets must not appear in errors.
type redactor interface{ Redact(text string) string }

func (c Config) checkGRPC() error {
	url := c.URL
	if c.Named != nil {
		url = c.Named.Config.URL + c.Named.Path
	}
	if c.GRPC && strings.ContainsAny(url, "?#") {
		return fmt.Errorf("%w: the URL of a gRPC server cannot contain a query or a fragment", ErrConfig)
	}
	return nil
}

// attemptGRPC is the gRPC form of attempt.
func (e *Endpoint) attemptGRPC(budget context.Context, target, key string, request []byte) (reply []byte, failed *Error, wait time.Duration) {
	ctx, w := newWatch(budget)
	defer w.close()
	x := &exchange{endpoint: e, watch: w}
	client := connect.NewClient[[]byte, []byte](x, target, connect.WithGRPC(), connect.WithCodec(rawCodec{}), connect.WithReadMaxBytes(MaxReplyBytes))
	call := connect.NewRequest(&request)
	setCallHeaders(budget, call.Header(), key)
	response, err := client.CallUnary(w.trace(ctx, e.write, e.read), call)
	switch {
	case err == nil:
		return *response.Msg, nil, 0
	case x.err != nil && !connect.IsWireError(err):
		return nil, &Error{Cause: w.why(ctx, x.received, x.err)}, 0
	case x.response == nil || ctx.Err() != nil:
		return nil, &Error{Cause: w.why(ctx, x.received, err)}, 0
	}
	return nil, x.classify(err), httpclient.RetryAfter(x.response.Header.Get("Retry-After"))
}

// exchange is the HTTP client and the response body of one attempt. It reports progress to the watch, and records I/O errors
// before Connect converts them to status codes.
type exchange struct {
	io.ReadCloser
	endpoint *Endpoint
	watch    *watch
	response *http.Response
	received int
	closed   atomic.Bool // Connect can read after it has closed the body
	err      error
}

func (x *exchange) Do(r *http.Request) (*http.Response, error) {
	if x.response, x.err = x.endpoint.client.Do(r); x.err == nil { //nolint:bodyclose // Connect closes it
		x.ReadCloser, x.response.Body = x.response.Body, x
	}
	return x.response, x.err
}

func (x *exchange) Read(p []byte) (int, error) {
	n, err := x.ReadCloser.Read(p)
	x.received += n
	if err == nil {
		x.watch.enter(ErrStalled, x.endpoint.read)
	} else if !errors.Is(err, io.EOF) && !x.closed.Load() {
		x.err = err
	}
	return n, err
}

func (x *exchange) Close() error {
	x.closed.Store(true)
	return x.ReadCloser.Close()
}

// classify describes a response without a reply.
func (x *exchange) classify(err error) *Error {
	failed := &Error{Status: x.response.StatusCode, ContentType: x.response.Header.Get("Content-Type")}
	switch code := connect.CodeOf(err); {
	case failed.Status != http.StatusOK: // from a proxy
		failed.Final, failed.Cause = !passing(failed.Status), statusError(x.response, "")
	case code == connect.CodeResourceExhausted && !connect.IsWireError(err):
		failed.Final, failed.Cause = true, fmt.Errorf("%w: the size exceeds %d bytes", ErrTooLarge, MaxReplyBytes)
	default:
		text := err.Error()
		if r, ok := x.endpoint.client.Transport.(redactor); ok {
			text = r.Redact(text)
		}
		if failed.Body = shown([]byte(text)); failed.Body == "" {
			failed.Body = code.String()
		}
		failed.Final, failed.Cause = connect.IsWireError(err) && !retryable(code), fmt.Errorf("gRPC %w %s", ErrStatus, failed.Body)
	}
	return failed
}

// retryable reports whether the HTTP status that corresponds to a code is retried. UNIMPLEMENTED corresponds to 404.
func retryable(code connect.Code) bool {
	switch code {
	case connect.CodeInvalidArgument, connect.CodeNotFound, connect.CodePermissionDenied, connect.CodeFailedPrecondition,
		connect.CodeOutOfRange, connect.CodeUnimplemented, connect.CodeUnauthenticated:
		return false
	}
	return true
}

// rawCodec passes on messages that are already encoded. It copies them, because Connect reuses both buffers.
type rawCodec struct{}

func (rawCodec) Name() string { return "proto" }

func (rawCodec) Marshal(message any) ([]byte, error) { return bytes.Clone(*message.(*[]byte)), nil }

func (rawCodec) Unmarshal(data []byte, message any) error {
	if status, ok := message.(proto.Message); ok { // the details of an error
		return proto.Unmarshal(data, status)
	}
	*message.(*[]byte) = bytes.Clone(data)
	return nil
}
