package jetstream

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

// Each digit of a history is a message for that partition. Partition 0 is read.
func TestASourceDetectsReusedSequenceNumbers(t *testing.T) {
	for _, c := range []struct {
		name                string
		start               Start
		fetches             int // of one row each, before the position is taken
		kept, lost, reusing string
	}{
		{"the last record is lost", Start{}, 2, "0", "0", "00"},
		{"only other partitions' messages are lost", Start{}, 1, "0", "110", "0111"},
		{"the source started at the end", Start{Kind: Latest}, 0, "1", "11", "0011"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := &restorableServer{dir: t.TempDir() + "/nats"}
			r.restart(t, nil, func() error { return nil })
			t.Cleanup(r.stop)
			nc, err := nats.Connect("", nats.InProcessServer(r), nats.MaxReconnects(-1), nats.ReconnectWait(10*time.Millisecond), nats.ReconnectJitter(0, 0))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(nc.Close)
			topic := create(t, nc, Topic{Name: "t", Partitions: 2, Layout: Records})
			publishHistory(t, nc, topic, c.kept, "kept")
			r.restart(t, nc, func() error { return os.CopyFS(r.dir+".copy", os.DirFS(r.dir)) })
			publishHistory(t, nc, topic, c.lost, "lost")
			at := positionAfter(t, sourceOf(t, nc, SourceConfig{Topic: topic, Start: c.start}), c.fetches)
			r.restart(t, nc, func() error { return errors.Join(os.RemoveAll(r.dir), os.Rename(r.dir+".copy", r.dir)) })
			want := publishHistory(t, nc, topic, c.reusing, "new")

			var lost *connector.DataLost
			if _, err := sourceOf(t, nc, SourceConfig{Topic: topic}).Open(t.Context(), connector.Split{ID: "0"}, at); !errors.As(err, &lost) {
				t.Errorf("opening at %s returned %v; want data_lost", at, err)
			}
			got, _, _ := readUntilDrained(t, openSplit(t, sourceOf(t, nc, SourceConfig{Topic: topic, OnDataLost: connector.SkipLoss}), 0, at))
			if !slices.Equal(got, want) {
				t.Errorf("after skipping the loss, the source read %v; want %v", got, want)
			}
		})
	}
}

// publishHistory publishes one message per digit, and returns the rows of partition 0.
func publishHistory(t *testing.T, nc *nats.Conn, topic Topic, history, value string) (rows []string) {
	t.Helper()
	p := publisherOf(t, nc, topic)
	for _, digit := range history {
		key := 0
		for Partition([]byte(strconv.Itoa(key)), 2) != int(digit-'0') {
			key++
		}
		if publishAll(t, p, Record{Key: []byte(strconv.Itoa(key)), Value: []byte(value)}); digit == '0' {
			rows = append(rows, fmt.Sprint(key, "=", value))
		}
	}
	return rows
}

// positionAfter reads rows of partition 0 one at a time, once all of its messages have arrived at the reader.
func positionAfter(t *testing.T, s *Source, rows int) connector.Position {
	t.Helper()
	r, err := openReader(t.Context(), s, 0, nil, s.cfg.Start)
	if err != nil {
		t.Fatal(err)
	}
	for ctx := within(t); uint64(len(r.feed.msgs)) < r.feed.consumer.pending; time.Sleep(time.Millisecond) {
		if ctx.Err() != nil {
			t.Fatal("the messages did not arrive")
		}
	}
	for range rows {
		limit := &fetchsize.Limit{}
		limit.Begin(1)
		f, err := r.Next(fetchsize.With(within(t), limit))
		if err != nil {
			t.Fatal(err)
		}
		f.Batch.Release()
	}
	at := r.Position()
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	return at
}
