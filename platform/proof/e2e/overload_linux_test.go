package e2e

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
)

const overloadLimitMiB = 512

var stalledClients = flag.Int("stalled-clients", 0, "the number of stalled clients on each route; 0 tests a few routes briefly")

// overloaded is a server whose default namespace has a large topic and view, next to a namespace that must be served.
type overloaded struct {
	t                       *testing.T
	setup                   Setup
	target                  string // the address to which clients connect
	pids                    []int
	postgres                string
	token, neighbor, hookID string
}

// Each crowd is a subtest that -run can select. By default, there are fewer clients and routes.
func TestStalledClientsStayWithinTheMemoryLimit(t *testing.T) {
	o := startOverloaded(t)
	all := uploads(t, []byte(o.call(t, "", "GET", "/v1/openapi.json", "")), o.hookID)
	stalls := slices.Concat(unreadResponses(t), postgresStalls())
	if *stalledClients == 0 {
		seed := int(testseed.Next(t) >> 33)
		stalls = []stall{stalls[0], stalls[1+seed%(len(stalls)-1)]}
		all = slices.DeleteFunc(all, func(s stall) bool { return !s.anonymous && s.path != "/v1/topics/posts/batch" })
	}
	for _, s := range slices.Concat(all, stalls) {
		t.Run(s.String(), func(t *testing.T) { o.crowd(t, s) })
	}
	gateway := o.startGateway()
	for _, s := range []stall{{name: "upload to", method: "POST", path: "/v1/topics/posts/batch", body: make([]byte, stalledBytes), upload: true}, unreadResponses(t)[1]} {
		t.Run("forwarded "+s.String(), func(t *testing.T) { gateway.crowd(t, s) })
	}
	t.Run("NATS", o.crowdNATS)
}

func startOverloaded(t *testing.T) *overloaded {
	postgres, err := freeAddress()
	if err != nil {
		t.Fatal(err)
	}
	setup, err := NewSetup(built.binary, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	setup.Args = []string{"--auth", "on", "--postgres", postgres, "--memory-limit", fmt.Sprint(overloadLimitMiB, "MiB")}
	o := &overloaded{t: t, setup: setup, target: setup.Listen, postgres: postgres}
	o.start(setup)
	admin := firstToken(t, setup)
	setup.as(t, admin, "", "namespace", "create", "neighbor")
	o.token = setup.as(t, admin, "", "token", "create", "--role", "admin", "--namespace", "default")
	o.neighbor = setup.as(t, admin, "", "token", "create", "--role", "deploy", "--namespace", "neighbor")
	setup.as(t, admin, "", "topic", "create", "posts")
	setup.as(t, admin, "", "topic", "create", "posts", "--namespace", "neighbor")
	if _, err := setup.Weir(t.Context(), strings.NewReader("a signing secret"), "--token", admin, "secret", "set", "signing"); err != nil {
		t.Fatal(err)
	}
	setup.as(t, admin, "", "token", "create", "--role", "app", "--publish", "posts", "--webhook", "github", "--webhook-secret", "signing", "--label", "incoming")
	o.hookID = regexp.MustCompile(`(?m)^(\S+).*incoming`).FindStringSubmatch(setup.as(t, admin, "", "token", "list"))[1]
	const batches, rows = 8, 1000
	for batch := range batches {
		var records strings.Builder
		for i := range rows {
			body := make([]byte, 500)
			rand.Read(body)
			fmt.Fprintf(&records, `{"value":{"reader":"ann","id":%d,"body":"%x"}}`+"\n", batch*rows+i, body)
		}
		o.call(t, o.token, "POST", "/v1/topics/posts/batch", records.String())
	}
	o.call(t, o.token, "POST", "/v1/sql", `CREATE TABLE posts (reader STRING, id BIGINT, body STRING) WITH ('connector' = 'topic', 'topic' = 'posts', 'format' = 'json');
		CREATE MATERIALIZED VIEW feed AS SELECT reader, id, MAX(body) AS body FROM posts GROUP BY reader, id;`)
	for ctx := within(t, 5*time.Minute); ctx.Err() == nil; time.Sleep(pollEvery) {
		if count, _ := o.try(ctx, o.token, "POST", "/v1/sql", "SELECT COUNT(*) FROM feed"); strings.Contains(count, fmt.Sprint("[[", batches*rows, "]]")) {
			return o
		}
	}
	t.Fatal("the view is incomplete")
	return nil
}

func (o *overloaded) start(setup Setup) {
	p, err := setup.Start(o.t.Context())
	if err != nil {
		o.t.Fatal(err)
	}
	o.t.Cleanup(p.Kill)
	o.pids = append(slices.Clip(o.pids), p.PID())
}

// startGateway returns the same server, reached through a process that forwards requests.
func (o overloaded) startGateway() *overloaded {
	setup, err := NewSetup(built.binary, o.t.TempDir())
	if err != nil {
		o.t.Fatal(err)
	}
	worker := o.setup.as(o.t, firstToken(o.t, o.setup), "", "token", "create", "--role", "worker")
	setup.NATSListen, setup.Args = "", []string{"--role", "gateway", "--join", o.setup.URL(), "--token", worker, "--memory-limit", fmt.Sprint(overloadLimitMiB, "MiB")}
	o.start(setup)
	o.target = setup.Listen
	return &o
}

func (o *overloaded) try(ctx context.Context, token, method, path, body string) (string, error) {
	r, _ := http.NewRequestWithContext(ctx, method, "http://"+o.target+path, strings.NewReader(body))
	r.Header.Set("Authorization", "Bearer "+token)
	r.Close = true // each call must get a new connection
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s: %s: %s", method, path, response.Status, text)
	}
	return string(text), err
}

func (o *overloaded) call(t *testing.T, token, method, path, body string) string {
	t.Helper()
	text, err := o.try(within(t, 2*time.Minute), token, method, path, body)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// crowd holds many stalled clients while the neighbor works, and checks the memory of the server.
func (o *overloaded) crowd(t *testing.T, s stall) {
	hold := 8 * time.Second // longer than it takes to end slow clients
	if *stalledClients == 0 {
		hold = 300 * time.Millisecond
	} else if s.upload {
		hold = 2 * time.Second
	}
	o.hold(t, hold, func(ctx context.Context) { o.stall(ctx, s) })
}

func (o *overloaded) hold(t *testing.T, hold time.Duration, client func(context.Context)) {
	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel()
	for range cmp.Or(*stalledClients, 150) {
		clients.Go(func() { client(ctx) })
	}
	batch, peak, slowest := strings.Repeat(`{"value":"`+strings.Repeat("x", 1000)+`"}`, 500), 0, time.Duration(0)
	for start := time.Now(); peak == 0 || time.Since(start) < hold; time.Sleep(pollEvery) {
		before := time.Now()
		o.call(t, o.neighbor, "POST", "/v1/topics/posts/batch?namespace=neighbor", batch)
		o.call(t, o.neighbor, "POST", "/v1/sql?namespace=neighbor", "SELECT 1")
		o.logIn(t)
		slowest, peak = max(slowest, time.Since(before)), max(peak, o.anonymousMiB(t))
	}
	if t.Logf("peak memory %d MiB, slowest round of the neighbor %v", peak, slowest.Round(time.Millisecond)); peak > overloadLimitMiB {
		t.Errorf("the memory limit is %d MiB", overloadLimitMiB)
	}
}

// anonymousMiB returns the resident memory of the largest process, without mapped files.
func (o *overloaded) anonymousMiB(t *testing.T) (largest int) {
	for _, pid := range o.pids {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		match := regexp.MustCompile(`RssAnon:\s*(\d+)`).FindSubmatch(status)
		if match == nil {
			t.Fatalf("process %d has exited: %v", pid, err)
		}
		kib, _ := strconv.Atoi(string(match[1]))
		largest = max(largest, kib>>10)
	}
	return largest
}

func postgresLogin(namespace string) []byte {
	return postgresMessage("", "\x00\x03\x00\x00user\x00u\x00database\x00"+namespace+"\x00\x00")
}

func (o *overloaded) logIn(t *testing.T) {
	conn, err := net.Dial("tcp", o.postgres)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.Write(slices.Concat(postgresLogin("neighbor"), postgresMessage("p", o.neighbor+"\x00"), postgresMessage("X", "")))
	if response, err := io.ReadAll(conn); !bytes.HasSuffix(response, postgresMessage("Z", "I")) {
		t.Fatalf("the neighbor cannot log in to the PostgreSQL port: %q, %v", response, err)
	}
}

// stall runs one client until ctx ends. The server can reject or disconnect it.
func (o *overloaded) stall(ctx context.Context, s stall) {
	dial := func(_ context.Context, _, address string) (net.Conn, error) {
		conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
		if err == nil {
			context.AfterFunc(ctx, func() { conn.(*net.TCPConn).SetLinger(0); conn.Close() })
			conn.(*net.TCPConn).SetWriteBuffer(64 << 10)
		}
		return conn, err
	}
	if s.method == "" {
		if conn, err := dial(ctx, "", o.postgres); err == nil {
			if conn.Write(postgresLogin("default")); !s.anonymous {
				conn.Write(postgresMessage("p", o.token+"\x00"))
			}
			conn.Write(s.body)
		}
		return
	}
	body := io.Reader(bytes.NewReader(s.body))
	if s.upload {
		body = io.MultiReader(body, silence{ctx.Done()})
	}
	r, _ := http.NewRequestWithContext(ctx, s.method, "http://"+o.target+s.path, body)
	if r.Header.Set("Content-Type", s.content); !s.anonymous {
		r.Header.Set("Authorization", "Bearer "+o.token)
	}
	if s.upload && !s.http2 {
		r.ContentLength = int64(len(s.body)) + 1
	}
	var protocols http.Protocols
	protocols.SetHTTP1(!s.http2)
	protocols.SetUnencryptedHTTP2(s.http2)
	transport := &http.Transport{DialContext: dial, Protocols: &protocols, DisableCompression: true, HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: 64 << 10}}
	response, err := transport.RoundTrip(r)
	if err != nil {
		return
	}
	defer response.Body.Close()
	for ; s.slow && err == nil && ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		_, err = response.Body.Read(make([]byte, 4<<10))
	}
	<-ctx.Done()
}

// silence is the rest of a body that is never sent.
type silence struct{ done <-chan struct{} }

func (s silence) Read([]byte) (int, error) {
	<-s.done
	return 0, io.ErrUnexpectedEOF
}
