package server

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/testseed"
)

func TestAServerStartsAlthoughItsTopicsTakeLongToOpen(t *testing.T) {
	testseed.SkipUnlessFull(t)
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	o := Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0"}
	s, err := launch(t.Context(), o)
	check(err)
	js, err := jetstream.New(s.controller().nats.conn)
	check(err)
	_, err = js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "S"})
	check(err)
	_, err = js.Publish(t.Context(), "S", nil)
	check(errors.Join(err, s.Close()))

	// The server blocks while it opens the stream's index from a pipe.
	index := filepath.Join(o.DataDir, "nats/jetstream/$G/streams/S/msgs/index.db")
	check(errors.Join(os.Remove(index), syscall.Mkfifo(index, 0o600)))
	released := make(chan error, 1)
	time.AfterFunc(startLimit+time.Second, func() {
		released <- errors.Join(os.Rename(index, index+".pipe"), os.WriteFile(index+".pipe", nil, 0o600), os.Remove(index+".pipe"))
	})
	s, err = launch(t.Context(), o)
	check(errors.Join(err, <-released))
	check(s.Close())
}
