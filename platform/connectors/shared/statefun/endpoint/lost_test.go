package endpoint

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/weirstream/weir/platform/base/failpoint/pipenet"
)

func TestASlowCallDoesNotViolateThePingPolicyOfGRPC(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := bufconn.Listen(1 << 20)
		var calls atomic.Int32
		server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
			calls.Add(1)
			time.Sleep(9 * time.Second)
			return stream.SendMsg(&emptypb.Empty{})
		}))
		go func() { _ = server.Serve(network) }()
		defer server.GracefulStop()
		e, err := NewThrough(Config{URL: "http://server", GRPC: true, ReadMs: 10_000}, func(ctx context.Context, _, _ string) (net.Conn, error) {
			return network.DialContext(ctx)
		})
		if err != nil {
			t.Fatal(err)
		}
		defer e.Close()
		for i := range int32(5) {
			if _, err := e.Call(t.Context(), "f", "", nil); err != nil || calls.Load() != i+1 {
				t.Fatalf("call %d: %d executions, %v", i+1, calls.Load(), err)
			}
		}
	})
}

func TestAConnectionToAnUnresponsiveServerIsClosed(t *testing.T) {
	for _, c := range []struct {
		name  string
		h2c   bool
		after time.Duration // the time until a call succeeds again, including the backoff between attempts
	}{
		{"HTTP/1.1: with the attempt that waited on it", false, 500*time.Millisecond + FirstBackoff},
		{"HTTP/2: after a timeout for the call, and one for a ping", true, 1000*time.Millisecond + 2*FirstBackoff},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := pipenet.New()
				var protocols http.Protocols
				protocols.SetHTTP1(true)
				protocols.SetUnencryptedHTTP2(true)
				server := &http.Server{Protocols: &protocols, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					_, _ = io.Copy(io.Discard, r.Body)
					_, _ = io.WriteString(w, r.Proto)
				})}
				go func() { _ = server.Serve(network) }()
				e, err := NewThrough(Config{URL: "http://server/", H2C: c.h2c, ReadMs: 500}, network.Dial)
				if err != nil {
					t.Fatal(err)
				}
				call := func() {
					t.Helper()
					if reply, err := e.Call(t.Context(), "f", "", []byte("x")); err != nil || (string(reply) == "HTTP/2.0") != c.h2c {
						t.Fatalf("%q, %v", reply, err)
					}
				}
				call()
				network.Lose()
				begin := time.Now()
				call()
				if took := time.Since(begin); took != c.after || network.Dials() != 2 {
					t.Errorf("after %s and %d connections, want %s and 2", took, network.Dials(), c.after)
				}
				e.Close()
				_ = server.Close()
			})
		})
	}
}
