package rabbitmq

import (
	"context"
	"net"
	"testing"
)

// Stopping a pipeline must not wait for the login to time out.
func TestALoginToASilentServerEndsOnCancellation(t *testing.T) {
	client, broker := net.Pipe()
	defer broker.Close()
	ctx, stop := context.WithCancel(t.Context())
	s := &server{url: "amqp://silent:5672", host: "silent", dial: func(context.Context, string, string) (net.Conn, error) { return client, nil }}
	go func() {
		_, _ = broker.Read(make([]byte, 8)) // the client says hello
		stop()
	}()
	if _, err := s.connect(ctx); err == nil || ctx.Err() == nil {
		t.Errorf("it ended with %v before anybody stopped it", err)
	}
}
