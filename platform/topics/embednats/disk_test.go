package embednats

import (
	"strconv"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/topics/embednats/filestore/storecheck"
)

func TestAcknowledgedMessagesAreSyncedWhenDiskReturns(t *testing.T) {
	s := start(t, Options{SyncInterval: time.Hour}) // only a request causes a sync
	nc := connect(t, s)
	js, _ := jetstream.New(nc)
	if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "S", Subjects: []string{"s"}}); err != nil {
		t.Fatal(err)
	}
	onDisk := NewDisk(nc).Begin()
	if _, err := js.Publish(t.Context(), "s", []byte("x")); err != nil {
		t.Fatal(err)
	}
	if lost, err := onDisk(t.Context()); lost || err != nil {
		t.Errorf("lost %v, error %v", lost, err)
	}
	if end := storecheck.LoadEnds(s.guard.dir)["S"]; end.Block != 1 || end.Size <= 0 {
		t.Errorf("synced %+v", end)
	}
}

// foreign connects to an external NATS server.
func foreign(t *testing.T) *nats.Conn {
	t.Helper()
	s, err := server.NewServer(&server.Options{DontListen: true, NoSigs: true})
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	t.Cleanup(s.WaitForShutdown)
	t.Cleanup(s.Shutdown)
	nc, err := nats.Connect("", nats.InProcessServer(s))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nc.Close)
	return nc
}

func TestDiskDoesNotWaitForAnExternalNATS(t *testing.T) {
	d := NewDisk(foreign(t))
	for i := range 2 {
		begin := time.Now()
		if lost, err := d.Begin()(t.Context()); lost || err != nil {
			t.Errorf("lost %v, error %v", lost, err)
		}
		if took := time.Since(begin); i > 0 && took > diskNobody/2 {
			t.Errorf("it is asked again, for %s", took)
		}
	}
}

func TestARebootIsReportedAsPossibleMessageLoss(t *testing.T) {
	nc := foreign(t)
	runs := time.Hour
	if _, err := nc.Subscribe(diskSubject, func(m *nats.Msg) {
		if err := m.Respond([]byte(strconv.FormatInt(runs.Microseconds(), 10))); err != nil {
			t.Error(err)
		}
	}); err != nil {
		t.Fatal(err)
	}
	d := NewDisk(nc)
	onDisk := d.Begin()
	if lost, err := onDisk(t.Context()); lost || err != nil {
		t.Errorf("on a machine that runs for an hour: lost %v, error %v", lost, err)
	}
	runs = 0
	if lost, err := onDisk(t.Context()); !lost || err != nil {
		t.Errorf("on a machine that has just started: lost %v, error %v", lost, err)
	}
}
