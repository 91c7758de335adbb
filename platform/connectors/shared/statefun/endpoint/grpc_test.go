package endpoint

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bufbuild/protocompile"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/weirstream/weir/platform/connectors/shared/allowlist"
	httpendpoint "github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

// hello is an encoded StringValue. This package does not interpret messages.
const hello = "\x0a\x05hello"

// serveGRPC serves the published method with grpc-go, and returns the address. The reply is the request after handle.
func serveGRPC(t *testing.T, handle func(context.Context, *wrapperspb.StringValue) error, options ...grpc.ServerOption) string {
	t.Helper()
	compiler := protocompile.Compiler{Resolver: &protocompile.SourceResolver{ImportPaths: []string{"../wire"}}}
	files, err := compiler.Compile(t.Context(), "remote_function.proto")
	if err != nil {
		t.Fatal(err)
	}
	service, server := files[0].Services().Get(0), grpc.NewServer(options...)
	server.RegisterService(&grpc.ServiceDesc{ServiceName: string(service.FullName()), Methods: []grpc.MethodDesc{{
		MethodName: string(service.Methods().Get(0).Name()),
		Handler: func(_ any, ctx context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
			message := new(wrapperspb.StringValue)
			if err := decode(message); err != nil {
				return nil, err
			}
			return message, handle(ctx, message)
		},
	}}}, nil)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	return listener.Addr().String()
}

func TestGRPCRetryClasses(t *testing.T) {
	var next atomic.Uint32
	e := open(t, Config{GRPC: true, URL: "http://" + serveGRPC(t, func(ctx context.Context, m *wrapperspb.StringValue) error {
		m.Value += strings.Join(metadata.ValueFromIncomingContext(ctx, "idempotency-key"), "")
		s, _ := status.New(codes.Code(next.Swap(0)), "not now").WithDetails(m)
		return s.Err()
	}) + "/"})
	for code := range uint32(17) {
		next.Store(code)
		reply, err := e.Call(t.Context(), "f", "key", []byte(hello))
		if slices.Contains([]uint32{3, 5, 7, 9, 11, 12, 16}, code) {
			if !errors.Is(err, ErrFinal) || !strings.Contains(err.Error(), "not now") {
				t.Errorf("%v: got %v, want a permanent failure", codes.Code(code), err)
			}
		} else if err != nil || string(reply) != "\x0a\x08hellokey" {
			t.Errorf("%v: got %q, %v", codes.Code(code), reply, err)
		}
	}
}

func TestGRPCLimits(t *testing.T) {
	large := serveGRPC(t, func(_ context.Context, m *wrapperspb.StringValue) error {
		m.Value = strings.Repeat("x", MaxReplyBytes)
		return nil
	})
	if _, err := open(t, Config{GRPC: true, URL: "http://" + large}).Call(t.Context(), "f", "", nil); !errors.Is(err, ErrTooLarge) || !errors.Is(err, ErrFinal) {
		t.Errorf("large reply: %v", err)
	}
	silent := serveGRPC(t, func(ctx context.Context, _ *wrapperspb.StringValue) error { <-ctx.Done(); return ctx.Err() })
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	e := open(t, Config{GRPC: true, URL: "http://" + silent, ReadMs: 50})
	e.Failed = func(_ string, err *Error) {
		if errors.Is(err, ErrSilent) {
			cancel()
		}
	}
	if _, err := e.Call(ctx, "f", "", nil); ctx.Err() == nil {
		t.Errorf("no attempt was retried after the read timeout: %v", err)
	}
}

func TestGRPCWithTLS(t *testing.T) {
	key, chain, err := connectortest.Certificate()
	pair, pairErr := tls.X509KeyPair([]byte(chain), []byte(key))
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := errors.Join(err, pairErr, os.WriteFile(ca, []byte(chain), 0o600)); err != nil {
		t.Fatal(err)
	}
	url := "https://" + serveGRPC(t, func(context.Context, *wrapperspb.StringValue) error { return nil }, grpc.Creds(credentials.NewServerTLSFromCert(&pair)))
	if reply, err := open(t, Config{GRPC: true, URL: url, CAFile: ca}).Call(t.Context(), "f", "", []byte(hello)); err != nil || string(reply) != hello {
		t.Errorf("got %q, %v", reply, err)
	}
	if _, failed, _ := open(t, Config{GRPC: true, URL: url}).attemptGRPC(t.Context(), url+grpcMethod, "", nil); failed == nil || !errors.Is(failed, ErrConnect) {
		t.Errorf("without the CA certificate: %v", failed)
	}
}

func TestGRPCThroughANamedEndpoint(t *testing.T) {
	address := serveGRPC(t, func(ctx context.Context, _ *wrapperspb.StringValue) error {
		return status.Errorf(codes.Unauthenticated, "invalid %s", metadata.ValueFromIncomingContext(ctx, "authorization"))
	})
	config := Config{GRPC: true, Named: &Named{Name: "shop", Config: httpendpoint.Config{
		URL: "http://" + address, Concurrency: 1, Headers: map[string]string{"Authorization": "Bearer ${secret:team/token}"},
	}}}
	for hosts, want := range map[string]string{address: "unauthenticated: invalid [Bearer ", allowlist.None: "not allowed to access host"} {
		limits, err := allowlist.Parse("team", hosts, "")
		if err != nil {
			t.Fatal(err)
		}
		env := httpendpoint.Env{Dial: limits.Dial, Secret: func(string, string) (string, error) { return "very-5ecret-token", nil }}
		client, err := httpendpoint.Open("shop", config.NamedConfig(), 1, env, func(string) {})
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		for range 2 { // the first attempt must release its slot
			_, failed, _ := NewNamed(config, client).attemptGRPC(t.Context(), config.Named.URL()+grpcMethod, "", []byte(hello))
			if failed == nil || !strings.Contains(failed.Error(), want) || strings.Contains(failed.Error(), "5ecret") {
				t.Errorf("got %v, want %q", failed, want)
			}
		}
	}
}

func FuzzRawCodecCopiesTheMessage(f *testing.F) {
	f.Add(hello)
	f.Fuzz(func(t *testing.T, message string) {
		var got []byte
		buffer := []byte(message)
		err := rawCodec{}.Unmarshal(buffer, &got)
		if clear(buffer); err != nil || string(got) != message {
			t.Errorf("got %q, %v; want %q", got, err, message)
		}
	})
}
