package embednats

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/streamsync"
)

// testPort is another client port of a server, with its own syncer.
type testPort struct {
	*clientPort
	// rounds receives the files that have been synced since the last confirmation. The next one then waits for confirm.
	rounds  chan []string
	confirm chan struct{}
	fails   atomic.Bool // every sync
}

func openTestPort(t *testing.T, s *Server, configure func(*clientPort)) *clientPort {
	t.Helper()
	return openSyncedPort(t, s, configure).clientPort
}

func openSyncedPort(t *testing.T, s *Server, configure func(*clientPort)) *testPort {
	t.Helper()
	p := &testPort{rounds: make(chan []string), confirm: make(chan struct{})}
	p.clientPort = newClientPort(Options{Memory: memory.NewRoot(64 << 20)}, s.Pipe, slog.New(slog.DiscardHandler))
	p.burstStall = time.Hour // on a loaded machine, a healthy client can pause for seconds
	configure(p.clientPort)
	var mu sync.Mutex
	var synced []string
	ctx, stop := context.WithCancel(context.Background())
	syncer := streamsync.New(streamsync.Config{
		Dir: s.guard.dir, Failed: func(err error) { t.Error(err) },
		Sync: func(path string) error {
			if p.fails.Load() {
				return streamsync.ErrSyncFailed
			}
			mu.Lock()
			defer mu.Unlock()
			synced = append(synced, filepath.Join(filepath.Base(filepath.Dir(path)), filepath.Base(path)))
			return nil
		},
		Unlinked: func() error {
			select {
			case p.rounds <- synced:
				synced = nil
			case <-ctx.Done():
			}
			select {
			case <-p.confirm:
			case <-ctx.Done():
			}
			return ctx.Err()
		},
	})
	if err := p.open("127.0.0.1:0", syncer); err != nil {
		t.Fatal(err)
	}
	go syncer.Run(ctx, time.Hour)
	t.Cleanup(func() {
		p.close()
		stop()
		<-syncer.Done()
		if used := p.memory.Used(); used != 0 || p.transit != 0 {
			t.Errorf("%d bytes are still reserved, and %d in transit", used, p.transit)
		}
	})
	return p
}

func dialPort(t *testing.T, p *clientPort) *nats.Conn {
	t.Helper()
	nc, err := nats.Connect(p.listener.Addr().String(), nats.NoReconnect(), nats.Timeout(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nc.Close)
	return nc
}

func TestThePortConfirmsAWriteOnlyAfterItsFilesAreSynced(t *testing.T) {
	p := openSyncedPort(t, start(t, Options{Listen: "127.0.0.1:0"}), func(*clientPort) {})
	js, _ := jetstream.New(dialPort(t, p.clientPort))
	bystander := dialPort(t, p.clientPort)
	bystander.Subscribe("echo", func(m *nats.Msg) { m.Respond(m.Data) })
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	var stream jetstream.Stream
	for _, write := range []struct {
		name, file string
		do         func() error
	}{
		{"create", "S/meta.inf", func() (err error) {
			stream, err = js.CreateStream(ctx, jetstream.StreamConfig{Name: "S", Subjects: []string{"s"}})
			return err
		}},
		{"publish", "msgs/1.blk", func() error { _, err := js.Publish(ctx, "s", []byte("a"), jetstream.WithMsgID("a")); return err }},
		{"publish a duplicate", "", func() error { _, err := js.Publish(ctx, "s", nil, jetstream.WithMsgID("a")); return err }},
		{"publish again", "msgs/1.blk", func() error { _, err := js.Publish(ctx, "s", []byte("b")); return err }},
		{"delete a message", "msgs/1.blk", func() error { return stream.DeleteMsg(ctx, 1) }},
		{"create a consumer", "C/meta.inf", func() error {
			_, err := stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "C"})
			return err
		}},
		{"purge", "S/msgs", func() error { return stream.Purge(ctx) }},
	} {
		done := make(chan error, 1)
		go func() { done <- write.do() }()
		var synced []string
		select {
		case err := <-done:
			t.Fatalf("%s returned %v before a sync", write.name, err)
		case synced = <-p.rounds:
		}
		// Other clients do not wait, and their round trips leave time for an early acknowledgement.
		if _, err := bystander.RequestWithContext(ctx, "echo", []byte(`{"n":1}`)); err != nil {
			t.Fatal(err)
		}
		if len(done) > 0 {
			t.Fatalf("%s returned before a sync", write.name)
		}
		p.confirm <- struct{}{}
		if err := <-done; err != nil || write.file != "" && !slices.Contains(synced, write.file) {
			t.Fatalf("%s returned %v after a sync of %v", write.name, err, synced)
		}
	}
}

func TestThePortConfirmsNothingAfterAFailedSync(t *testing.T) {
	s := start(t, Options{Listen: "127.0.0.1:0"})
	js, _ := jetstream.New(connect(t, s))
	if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "S", Subjects: []string{"s"}}); err != nil {
		t.Fatal(err)
	}
	p := openSyncedPort(t, s, func(*clientPort) {})
	p.fails.Store(true)
	client := dialRaw(t, p.clientPort, "SUB reply 1\r\nPUB s reply 1\r\nx\r\n")
	if rest, _ := io.ReadAll(client); strings.Contains(string(rest), "MSG") {
		t.Errorf("the client received %q", rest)
	}
}

// dialRaw connects a client that has sent some operations, and reads only when the test does.
func dialRaw(t *testing.T, p *clientPort, operations string) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", p.listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	fmt.Fprint(conn, "CONNECT {\"verbose\":false}\r\nSUB flood 9\r\nPING\r\n")
	for lines, line := bufio.NewReader(conn), ""; line != "PONG\r\n"; {
		if line, err = lines.ReadString('\n'); err != nil {
			t.Fatal(err)
		}
	}
	fmt.Fprint(conn, operations)
	return conn
}

func awaitClients(p *clientPort, most int) {
	for ; ; time.Sleep(time.Millisecond) {
		p.mu.Lock()
		n := len(p.relays)
		p.mu.Unlock()
		if n <= most {
			return
		}
	}
}

func TestStalledClientsStayWithinTheLimitAndOthersAreServed(t *testing.T) {
	for name, operations := range map[string]string{"subscribers": "", "uploads": "UNSUB 9\r\nPUB a 8000000\r\nx"} {
		t.Run(name, func(t *testing.T) {
			const stalled = 30
			p := openTestPort(t, start(t, Options{Listen: "127.0.0.1:0"}), func(p *clientPort) { p.stall = time.Hour })
			for range stalled {
				dialRaw(t, p, operations)
			}
			nc := dialPort(t, p)
			sub, _ := nc.SubscribeSync("flood")
			for range 64 {
				nc.Publish("flood", make([]byte, 256<<10))
				if _, err := sub.NextMsgWithContext(t.Context()); err != nil {
					t.Fatalf("the healthy client: %v", err)
				}
			}
			awaitClients(p, stalled/2)
			p.mu.Lock() // a charge precedes the eviction that it causes
			defer p.mu.Unlock()
			if used, limit := p.memory.Used(), burstShares*p.maxTransit+(stalled+1)*clientBytes; used > limit {
				t.Errorf("the port holds %d bytes, but the limit is %d", used, limit)
			}
		})
	}
}

func TestAClientCanReceiveABurstAboveTheShareOfThePort(t *testing.T) {
	s := start(t, Options{Listen: "127.0.0.1:0"})
	p := openTestPort(t, s, func(*clientPort) {})
	client, nc := dialRaw(t, p, ""), connect(t, s)
	const messages, size = 56, 1 << 20
	go func() {
		for range messages {
			nc.Publish("flood", make([]byte, size))
		}
	}()
	for received := int64(0); received < messages*size; time.Sleep(time.Millisecond) { // slower than the publisher
		n, err := io.CopyN(io.Discard, client, 128<<10)
		if received += n; err != nil {
			t.Fatalf("after %d bytes: %v", received, err)
		}
	}
}

func TestAMessageWithoutProgressEndsItsConnection(t *testing.T) {
	s := start(t, Options{Listen: "127.0.0.1:0"})
	// The timeout also applies to the short responses that the test awaits, so it must outlast a pause of the process.
	p := openTestPort(t, s, func(p *clientPort) { p.stall = 3 * time.Second })
	idle := dialPort(t, p)
	dialRaw(t, p, "UNSUB 9\r\nPUB a 10\r\nx")
	dialRaw(t, p, "")
	nc := connect(t, s)
	for range 4 { // more than the sockets buffer, and less than the port does
		nc.Publish("flood", make([]byte, 4<<20))
	}
	awaitClients(p, 1)
	if err := idle.FlushTimeout(time.Minute); err != nil {
		t.Errorf("the idle client: %v", err)
	}
}

func TestThePortRejectsClientsAboveItsLimit(t *testing.T) {
	p := openTestPort(t, start(t, Options{Listen: "127.0.0.1:0"}), func(p *clientPort) { p.maxClients = 1 })
	first := dialPort(t, p)
	if _, err := nats.Connect(p.listener.Addr().String(), nats.Timeout(time.Minute)); err == nil {
		t.Fatal("a second client has connected")
	}
	first.Close()
	awaitClients(p, 0)
	dialPort(t, p)
}

func TestAClientOfThePortIsNeverTakenForThisProcess(t *testing.T) {
	s := start(t, Options{Listen: "127.0.0.1:0", RequireTokens: true})
	s.SetAuthorizer(func(token string) *Grant { return map[string]*Grant{"good": {}}[token] })
	for token, admitted := range map[string]bool{"good": true, "bad": false, "": false} {
		nc, err := nats.Connect(s.URL(), nats.Token(token), nats.Timeout(time.Minute))
		if nc.Close(); (err == nil) != admitted {
			t.Errorf("token %q: %v", token, err)
		}
	}
}

func TestNeitherANamespaceNorAnonymousClientsTakeAllConnections(t *testing.T) {
	const limit = 16
	s := start(t, Options{Listen: "127.0.0.1:0", RequireTokens: true})
	s.SetAuthorizer(func(token string) *Grant { return &Grant{Namespace: token} })
	s.port.mu.Lock()
	s.port.maxClients = limit
	s.port.mu.Unlock()
	for _, c := range []struct {
		namespace string
		want      int
	}{{"first", 8}, {"second", 4}, {"third", 2}} {
		for range limit {
			silent, err := net.Dial("tcp", s.port.listener.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer silent.Close()
			bufio.NewReader(silent).ReadString('\n')
		}
		connected := 0
		for range limit {
			if nc, err := nats.Connect(s.URL(), nats.Token(c.namespace), nats.NoReconnect(), nats.Timeout(time.Minute)); err == nil {
				defer nc.Close()
				connected++
			}
		}
		if connected != c.want {
			t.Errorf("namespace %s has %d connections, want %d", c.namespace, connected, c.want)
		}
	}
}

func TestTheMessageOfAClientThatClosesImmediatelyIsDelivered(t *testing.T) {
	const clients = 300
	s := start(t, Options{Listen: "127.0.0.1:0", RequireTokens: true, IsOwner: func(net.Conn) bool { return true }})
	nc := connect(t, s)
	sub := succeed(nc.SubscribeSync("last"))
	nc.FlushTimeout(time.Minute)
	for i := range clients {
		conn := succeed(net.Dial("tcp", s.port.listener.Addr().String()))
		bufio.NewReader(conn).ReadString('\n')
		// In verbose mode, the server writes to the closed connection before it has read everything.
		fmt.Fprintf(conn, "CONNECT {\"verbose\":%v}\r\n%sPUB last 0\r\n\r\n", i%2 == 0, strings.Repeat("PUB other 0\r\n\r\n", i))
		conn.Close()
	}
	for i := range clients {
		if _, err := sub.NextMsg(time.Minute); err != nil {
			t.Fatalf("%d of %d messages have arrived: %v", i, clients, err)
		}
	}
}
