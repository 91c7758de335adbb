package admission

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"
)

// pipes is a listener whose connections work in virtual time.
type pipes chan net.Conn

func (l pipes) Accept() (net.Conn, error) {
	if c, ok := <-l; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (l pipes) Close() error   { close(l); return nil }
func (l pipes) Addr() net.Addr { return &net.TCPAddr{} }

func (l pipes) dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	l <- server
	return client, nil
}

const downloadBytes = 1 << 20

// site is a protected server and a client. The query string of a request is its namespace.
type site struct {
	*http.Client
	t        *testing.T
	pool     *Pool
	listener pipes
}

func eachProtocol(t *testing.T, test func(*site)) {
	for _, http2 := range []bool{false, true} {
		t.Run(fmt.Sprint("http2=", http2), func(t *testing.T) {
			bubble(t, func(t *testing.T, p *Pool) {
				var protocols http.Protocols
				protocols.SetHTTP1(!http2)
				protocols.SetUnencryptedHTTP2(http2)
				server, listener := &http.Server{Handler: http.HandlerFunc(handle), Protocols: &protocols}, make(pipes)
				p.Protect(server, func(w http.ResponseWriter, _ *http.Request, err error) {
					if errors.Is(err, ErrStalled) {
						w.WriteHeader(http.StatusRequestTimeout)
					} else {
						w.WriteHeader(http.StatusTooManyRequests)
					}
				})
				go server.Serve(listener)
				defer server.Close()
				transport := &http.Transport{DialContext: listener.dial, Protocols: &protocols, HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: ResponseWindow}}
				test(&site{&http.Client{Transport: transport}, t, p, listener})
			})
		})
	}
}

func handle(w http.ResponseWriter, r *http.Request) {
	if Admit(r, Namespace(r.URL.RawQuery)) != nil {
		return
	}
	switch r.URL.Path {
	case "/upload":
		body, err := io.ReadAll(r.Body)
		fmt.Fprint(w, len(body), err)
	case "/decompress":
		unpacked, _ := gzip.NewReader(r.Body)
		n, _ := io.Copy(io.Discard, unpacked)
		fmt.Fprint(w, n, exchangeOf(r.Context()).body.memory.bytes >= Copies*n)
	case "/download":
		w.Write(make([]byte, downloadBytes))
	case "/subscribe":
		w.(http.Flusher).Flush()
		time.Sleep(10 * StallTimeout)
		io.WriteString(w, "event")
	}
}

// call returns the status and the body of a response.
func (s *site) call(path string, body io.Reader) string {
	response, err := s.Post("http://server"+path, "", body)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return fmt.Sprintf("%d %s %v", response.StatusCode, text, err)
}

func (s *site) expect(want, path string, body io.Reader) {
	s.t.Helper()
	if got := s.call(path, body); got != want {
		s.t.Errorf("%s: got %.200q, want %q", path, got, want)
	}
}

// paced reads at most 16 KiB after each pause.
type paced struct {
	io.Reader
	pause time.Duration
}

func (p paced) Read(b []byte) (int, error) {
	time.Sleep(p.pause)
	return p.Reader.Read(b[:min(len(b), 16<<10)])
}

// stalling returns a body that stops after some bytes, for longer than the server waits.
func stalling(size int) io.Reader {
	return io.MultiReader(bytes.NewReader(make([]byte, size)), paced{strings.NewReader(""), StallTimeout * 3 / 2})
}

func TestAStalledUploadEnds(t *testing.T) {
	eachProtocol(t, func(s *site) { s.expect("408  <nil>", "/upload", stalling(100)) })
}

func TestACompressedBodyReservesItsExpandedSize(t *testing.T) {
	var body bytes.Buffer
	packer := gzip.NewWriter(&body)
	packer.Write(make([]byte, 4<<20))
	packer.Close()
	eachProtocol(t, func(s *site) {
		request, _ := http.NewRequest(http.MethodPost, "http://server/decompress", bytes.NewReader(body.Bytes()))
		request.Header.Set("Content-Encoding", "gzip")
		response, err := s.Do(request)
		if err != nil {
			s.t.Fatal(err)
		}
		defer response.Body.Close()
		if text, _ := io.ReadAll(response.Body); string(text) != "4194304 true" {
			s.t.Errorf("the size and whether it was reserved: %s", text)
		}
	})
}

func TestAnUnreadResponseEnds(t *testing.T) {
	eachProtocol(t, func(s *site) {
		response, err := s.Get("http://server/download")
		if err != nil {
			s.t.Fatal(err)
		}
		defer response.Body.Close()
		time.Sleep(StallTimeout + 5*time.Second)
		if n, err := io.Copy(io.Discard, response.Body); err == nil {
			s.t.Errorf("read %d bytes without an error", n)
		}
	})
}

func TestIdleAndSteadyClientsKeepWorking(t *testing.T) {
	eachProtocol(t, func(s *site) {
		s.expect("200 event <nil>", "/subscribe", nil)
		s.expect("200 163840 <nil> <nil>", "/upload", paced{bytes.NewReader(make([]byte, 160<<10)), StallTimeout / 2})
		response, err := s.Get("http://server/download")
		if err != nil {
			s.t.Fatal(err)
		}
		defer response.Body.Close()
		if n, err := io.Copy(io.Discard, paced{response.Body, 2 * time.Second}); n != downloadBytes || err != nil {
			s.t.Errorf("read %d bytes: %v", n, err)
		}
	})
}

// With HTTP/2, both namespaces share a connection, as they do behind a gateway.
func TestStalledUploadsDoNotDelayAnotherNamespace(t *testing.T) {
	eachProtocol(t, func(s *site) {
		var crowd sync.WaitGroup
		defer crowd.Wait()
		for range 40 {
			crowd.Go(func() {
				if got := s.call("/upload?a", stalling(2<<20)); strings.HasPrefix(got, "200") {
					s.t.Errorf("a stalled upload: %s", got)
				}
			})
		}
		time.Sleep(time.Second)
		start := time.Now()
		s.expect("200 4194304 <nil> <nil>", "/upload?b", bytes.NewReader(make([]byte, 4<<20)))
		s.expect("200 1024 <nil> <nil>", "/upload?a", bytes.NewReader(make([]byte, 1<<10)))
		if waited := time.Since(start); waited > 0 {
			s.t.Errorf("waited for %v of virtual time", waited)
		}
	})
}

func TestSilentConnectionsDoNotDisplaceClients(t *testing.T) {
	eachProtocol(t, func(s *site) {
		var subscriber sync.WaitGroup
		defer subscriber.Wait()
		subscriber.Go(func() { s.expect("200 event <nil>", "/subscribe?a", nil) })
		time.Sleep(time.Second)
		oldest, _ := s.listener.dial(s.t.Context(), "", "")
		for range 2 * s.pool.maxStrangers() {
			s.listener.dial(s.t.Context(), "", "")
		}
		s.expect("200 0 <nil> <nil>", "/upload?b", nil)
		if _, err := oldest.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			s.t.Errorf("the oldest silent connection: %v", err)
		}
	})
}
