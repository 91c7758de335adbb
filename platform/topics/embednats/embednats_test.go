package embednats

import (
	"context"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

func start(t *testing.T, o Options) *Server {
	t.Helper()
	if o.DataDir == "" {
		o.DataDir = t.TempDir()
	}
	s, err := Start(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

func connect(t *testing.T, s *Server) *nats.Conn {
	t.Helper()
	nc, err := s.Connect(t.Name())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nc.Close)
	return nc
}

func TestAcknowledgedMessagesAreThereAfterARestart(t *testing.T) {
	for _, early := range []bool{false, true} {
		o := Options{DataDir: t.TempDir(), AcknowledgeEarly: early}
		s := start(t, o)
		js, _ := jetstream.New(connect(t, s))
		if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "S", Subjects: []string{"s"}}); err != nil {
			t.Fatal(err)
		}
		if _, err := js.Publish(t.Context(), "s", []byte("kept")); err != nil {
			t.Fatal(err)
		}
		s.Close()
		again := start(t, o)
		js, _ = jetstream.New(connect(t, again))
		stream, err := js.Stream(t.Context(), "S")
		if err != nil {
			t.Fatal(err)
		}
		m, err := stream.GetMsg(t.Context(), 1)
		if err != nil || string(m.Data) != "kept" {
			t.Errorf("early %v: message %v, error %v", early, m, err)
		}
	}
}

func TestAServerHasAPortOnlyIfAsked(t *testing.T) {
	if url := start(t, Options{}).URL(); url != "" {
		t.Errorf("url %s", url)
	}
	s := start(t, Options{Listen: "127.0.0.1:0"})
	nc, err := ConnectExternal(s.URL(), "outside", Login{})
	if err != nil {
		t.Fatal(err)
	}
	nc.Close()
}

func TestCloseLeavesNoGoroutine(t *testing.T) {
	before := runtime.NumGoroutine()
	s, err := Start(context.Background(), Options{DataDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	nc, err := s.Connect("x")
	if err != nil {
		t.Fatal(err)
	}
	nc.Close()
	s.Close()
	deadline := time.Now().Add(5 * time.Second)
	for runtime.NumGoroutine() > before {
		if time.Now().After(deadline) {
			buf := make([]byte, 1<<16)
			t.Fatalf("%d goroutines before, %d after\n%s", before, runtime.NumGoroutine(), buf[:runtime.Stack(buf, true)])
		}
		runtime.Gosched()
	}
}

func TestADirectoryThatCannotBeWrittenIsAnError(t *testing.T) {
	file := t.TempDir() + "/file"
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Start(t.Context(), Options{DataDir: file}); err == nil {
		t.Error("started in a file")
	}
}

func TestOptionsAreRefusedWithAWayOut(t *testing.T) {
	for _, c := range []struct {
		o    Options
		want string
	}{
		{Options{}, "set DataDir"},
		{Options{DataDir: "d", Listen: "4222"}, "expected host:port"},
		{Options{DataDir: "d", Listen: "h:99999"}, "between 0 and 65535"},
		{Options{DataDir: "d", SyncInterval: -1}, "omit it"},
		{Options{DataDir: "d", MaxStoreBytes: -1}, "omit it"},
	} {
		if err := c.o.Validate(); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v, want %q", c.o, err, c.want)
		}
	}
}

func TestServersOlderThan215AreRefused(t *testing.T) {
	for version, ok := range map[string]bool{
		"2.14.9": false, "2.15.0": true, "2.15.2": true, "3.0.0": true, "v2.16.0-RC.1": true,
		"1.99.0": false, "2.15": false, "": false, "2.x.1": false,
	} {
		if err := CheckVersion(version); (err == nil) != ok {
			t.Errorf("%q: %v", version, err)
		}
	}
}
