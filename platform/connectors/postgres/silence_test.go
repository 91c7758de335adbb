package postgres

import (
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestASilentReplicationConnectionIsATransientError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for busyChecks, want := range []time.Duration{40 * time.Second, 80 * time.Second, 120 * time.Second} {
			busy := func() bool {
				busyChecks--
				return busyChecks >= 0
			}
			client, server := net.Pipe()
			in, buffer := watch(client, busy), make([]byte, 1)
			time.Sleep(time.Hour) // backpressure is not silence
			go func() { _, _ = server.Write([]byte{'k'}) }()
			if _, err := in.Read(buffer); err != nil {
				t.Fatal(err)
			}
			start := time.Now()
			_, err := in.Read(buffer)
			if err == nil || !strings.Contains(err.Error(), "sent nothing") || connector.ClassOf(err) != connector.Transient || time.Since(start) != want {
				t.Errorf("after %s: %v, want a transient error after %s", time.Since(start), err, want)
			}
		}
	})
}

func TestAServerThatWaitsForWALIsNotDecoding(t *testing.T) {
	s := newScenario(t, plainTable)
	s.change("INSERT INTO @ VALUES (2, 'c')", false)
	admin := server(t)
	c, err := admin.connect(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer hangUp(c)
	if _, err := query(t.Context(), c, busySender, "slot_"+s.name); err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(databasetest.Deadline); admin.isDecoding("slot_" + s.name); { // other tests write to the same WAL
		if time.Now().After(deadline) {
			t.Fatal("the server is always reported as busy")
		}
		time.Sleep(10 * time.Millisecond)
	}
}
