package jetstream

import (
	"errors"
	"fmt"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

// restorableServer is a NATS server whose clients reconnect when it is restarted with other files.
type restorableServer struct {
	dir     string
	running atomic.Pointer[server.Server]
}

func (r *restorableServer) InProcessConn() (net.Conn, error) {
	if s := r.running.Load(); s != nil {
		return s.InProcessConn()
	}
	return nil, net.ErrClosed
}

func (r *restorableServer) stop() {
	if s := r.running.Swap(nil); s != nil {
		s.Shutdown()
		s.WaitForShutdown()
	}
}

// restart calls change while the server is stopped, and waits until nc, if it is not nil, has reconnected.
func (r *restorableServer) restart(t *testing.T, nc *nats.Conn, change func() error) {
	t.Helper()
	r.stop()
	s, err := server.NewServer(&server.Options{DontListen: true, NoSigs: true, DisableJetStreamBanner: true, JetStream: true, StoreDir: r.dir})
	if err := errors.Join(err, change()); err != nil {
		t.Fatal(err)
	}
	s.Start()
	r.running.Store(s)
	for deadline := time.Now().Add(time.Minute); nc != nil && nc.FlushTimeout(time.Second) != nil; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the client did not reconnect")
		}
	}
}

func TestARolledBackStreamIsDetected(t *testing.T) {
	for _, c := range []struct {
		name  string
		topic Topic
		plain int // messages that other clients publish after the rollback
	}{
		{"shorter", Topic{Name: "t", Partitions: 3}, 0},
		{"sequence numbers are reused", Topic{Name: "t", Partitions: 3}, 100},
		{"with limits and several streams", Topic{Name: "t", Partitions: 4, Streams: 2, MaxAge: time.Hour}, 0},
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
			topic, next := create(t, nc, c.topic), 0
			connectortest.SinkRollback(t, connectortest.RollbackCase{
				MarksAreOutput: true, SinkCase: connectortest.SinkCase{
					Open: func(t *testing.T) connector.Sink { return sinkOf(t, nc, SinkConfig{Topic: topic, Key: "key"}) },
					Rows: func(n int) *batch.Batch {
						next += n
						return makeRows(next-n, n, 30)
					},
					Visible: func(t *testing.T) (out []string) {
						for key, numbers := range numbers(t, nc, topic, true) {
							for _, n := range numbers {
								out = append(out, fmt.Sprint(key, " ", n))
							}
						}
						return out
					},
				},
				Snapshot: func(t *testing.T) func() {
					r.restart(t, nc, func() error { return os.CopyFS(r.dir+".copy", os.DirFS(r.dir)) })
					return func() {
						r.restart(t, nc, func() error { return errors.Join(os.RemoveAll(r.dir), os.Rename(r.dir+".copy", r.dir)) })
						for i := range c.plain {
							if _, err := natsJS(t, nc).Publish(t.Context(), topic.PublicSubject(fmt.Sprint(i)), []byte("not a row")); err != nil {
								t.Fatal(err)
							}
						}
					}
				},
			})
		})
	}
}

func TestRemovedMessagesAreNotARollback(t *testing.T) {
	for name, remove := range map[string]func(t *testing.T, nc *nats.Conn, topic *Topic, stream nats_js.Stream) error{
		"purge": func(t *testing.T, _ *nats.Conn, _ *Topic, stream nats_js.Stream) error {
			return stream.Purge(t.Context())
		},
		"deletion of the newest message": func(t *testing.T, _ *nats.Conn, _ *Topic, stream nats_js.Stream) error {
			return stream.DeleteMsg(t.Context(), 2)
		},
		"retention": func(t *testing.T, nc *nats.Conn, topic *Topic, _ nats_js.Stream) (err error) {
			for range topic.MaxMessages {
				_, published := natsJS(t, nc).Publish(t.Context(), topic.PublicSubject("k"), nil)
				err = errors.Join(err, published)
			}
			return err
		},
		"a new topic with the same name": func(t *testing.T, nc *nats.Conn, topic *Topic, _ nats_js.Stream) error {
			err := Delete(t.Context(), nc, *topic)
			topic.Incarnation++
			return errors.Join(err, Create(t.Context(), nc, *topic))
		},
	} {
		t.Run(name, func(t *testing.T) {
			nc := serve(t)
			topic := create(t, nc, Topic{Name: "t", Partitions: 1, MaxMessages: 10})
			var marks []connector.Mark
			step := func(s *Sink, w connector.Writer, checkpoint uint64) {
				writeRows(t, w, makeRows(int(checkpoint), 1, 1))
				txn := prepare(t, w, checkpoint)
				txn.Previous, marks = marks, txn.Marks
				publish(t, s, txn)
			}
			s := sinkOf(t, nc, SinkConfig{Topic: topic})
			w := writerOf(t, s, 0)
			step(s, w, 1)
			step(s, w, 2)
			stream, err := natsJS(t, nc).Stream(t.Context(), topic.Stream)
			if err := errors.Join(err, remove(t, nc, &topic, stream)); err != nil {
				t.Fatal(err)
			}
			restarted := sinkOf(t, nc, SinkConfig{Topic: topic})
			if err := restarted.CheckMarks(t.Context(), marks); err != nil {
				t.Errorf("after a restart: %v", err)
			}
			if topic.Incarnation == 1 {
				if err := s.CheckMarks(t.Context(), marks); err != nil {
					t.Error(err)
				}
			}
			step(restarted, writerOf(t, sinkOf(t, nc, SinkConfig{Topic: topic}), 0), 3)
		})
	}
}
