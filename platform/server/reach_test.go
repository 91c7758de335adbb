package server

import (
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/platform/base/auth/tlsfiles"
	"github.com/weirstream/weir/platform/base/failpoint/pipenet"
)

func TestCallsForwardedToAnUnresponsiveControllerDoNotHang(t *testing.T) {
	trust, err := tlsfiles.Open(tlsfiles.Files{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		network := pipenet.New()
		var speaks http.Protocols
		speaks.SetUnencryptedHTTP2(true)
		leader := &http.Server{Protocols: &speaks, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.Proto) })}
		go func() { _ = leader.Serve(network) }()
		transport := (&node{trust: trust}).passing().Next.(*http.Transport)
		transport.DialContext = network.Dial
		client := http.Client{Transport: transport}
		call := func() error {
			answer, err := client.Get("http://leader/")
			if err != nil {
				return err
			}
			defer answer.Body.Close()
			_, err = io.Copy(io.Discard, answer.Body)
			return err
		}
		if err := call(); err != nil {
			t.Fatal(err)
		}
		network.Lose()
		begin := time.Now()
		if err := call(); err == nil || time.Since(begin) != pingAfter+pongLimit {
			t.Errorf("after %s: %v", time.Since(begin), err)
		}
		if err := call(); err != nil || network.Dials() != 2 {
			t.Errorf("the next call: %v, %d connections", err, network.Dials())
		}
		transport.CloseIdleConnections()
		_ = leader.Close()
	})
}
