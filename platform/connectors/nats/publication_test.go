package nats

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
	"github.com/weirstream/weir/platform/topics/embednats/natstest"
)

const once = `,"delivery":"exactly-once"`

func (f *fixture) rows(n int) *batch.Batch {
	f.count += uint64(n)
	return databasetest.Rows(int(f.count)-n, n)
}

// prepare returns a transaction and its rows.
func (f *fixture) prepare(s connector.Sink, checkpoint uint64, b *batch.Batch) (connector.Transaction, []string) {
	f.t.Helper()
	w, err := s.Open(f.t.Context(), connector.WriterID{Pipeline: "p"})
	f.must(err)
	defer w.Close()
	f.must(w.Write(b))
	txn, err := w.Prepare(f.t.Context(), checkpoint)
	f.must(err)
	return txn, databasetest.Lines(b)
}

func TestExactlyOnceContract(t *testing.T) {
	f := newFixture(t, jetstream.StreamConfig{})
	c := connectortest.SinkCase{Open: func(*testing.T) connector.Sink { return f.sink(nil, once) }, Rows: f.rows, Visible: f.output}
	connectortest.Sink(t, c)
	f.must(f.stream.Purge(t.Context()))
	connectortest.SinkCut(t, func(_ *testing.T, dial connectortest.Dial) connector.Sink { return f.sink(dial, once) }, c)
}

// interrupted is a connection that calls a function once, when it has written a number of bytes.
type interrupted struct {
	net.Conn
	left int
	then func(net.Conn)
}

func (c *interrupted) Write(b []byte) (int, error) {
	n := c.left
	if c.left -= len(b); n < 0 || c.left >= 0 {
		return c.Conn.Write(b)
	}
	c.Conn.Write(b[:n])
	c.then(c.Conn)
	rest, err := c.Conn.Write(b[n:])
	return n + rest, err
}

// A process is killed or paused at a random byte. A paused one continues concurrently with its successor, or after it.
func TestZombiesAndOtherPublishersCauseNoDuplicates(t *testing.T) {
	t.Parallel()
	seed := testseed.Next(t)
	t.Run("one server", func(t *testing.T) { publishWithZombies(newFixture(t, jetstream.StreamConfig{}), seed) })
	t.Run("cluster", func(t *testing.T) {
		f := fixtureAt(t, natstest.Servers(t)[0], jetstream.StreamConfig{Replicas: 3})
		publishWithZombies(f, seed)
		cfg := f.stream.CachedInfo().Config
		cfg.AllowAtomicPublish = true
		_, err := f.js.UpdateStream(t.Context(), cfg)
		f.must(errors.Join(err, f.stream.Purge(t.Context())))
		publishWithZombies(f, seed)
	})
}

func publishWithZombies(f *fixture, seed uint64) {
	const options = once + `,"route_by":"s"`
	t, random := f.t, rand.New(rand.NewPCG(seed, 0))
	var want []string
	var others sync.WaitGroup
	for checkpoint := uint64(1); checkpoint <= 20; checkpoint++ {
		lines := make([]string, 1+random.IntN(40))
		for i := range lines {
			lines[i] = fmt.Sprintf(`{"n":%d,"s":"%d"}`, len(want)+i, random.IntN(int(checkpoint)))
		}
		want = append(want, lines...)
		txn, _ := f.prepare(f.sink(nil, options), checkpoint, databasetest.Made(t, databasetest.Schema, lines...))
		life, kill := context.WithCancel(t.Context())
		stopped, stop := context.WithCancel(life)
		resumed, resume := context.WithCancel(t.Context())
		at, fate := random.IntN(500+300*len(lines)), random.IntN(3)
		zombie := f.sink(func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := new(net.Dialer).DialContext(ctx, network, address)
			return &interrupted{c, at, func(c net.Conn) {
				if stop(); fate == 0 {
					kill()
					c.Close()
				} else if fate == 1 {
					<-resumed.Done()
				}
			}}, err
		}, options)
		others.Go(func() {
			defer kill()
			zombie.Publish(life, txn)
		})
		others.Go(func() {
			for i := range 15 {
				f.js.Publish(t.Context(), fmt.Sprint("rows.out.", i%5), nil)
			}
		})
		<-stopped.Done()
		err := f.sink(nil, options).Publish(t.Context(), txn)
		resume()
		f.must(err)
	}
	others.Wait()
	databasetest.Same(t, f.output(t), want)
	read, err := f.readBounded()
	f.must(err)
	databasetest.Same(t, read, want)
}

func (f *fixture) readBounded() (lines []string, _ error) {
	for r := databasetest.Follow(f.t, f.source(`,"bounded":true,"subject":"rows.out.*"`), nil); ; {
		fetch, err := r.Next(r.Ctx)
		if connector.AtEnd(err) {
			return lines, nil
		} else if err != nil {
			return nil, err
		}
		lines = append(lines, databasetest.Lines(fetch.Batch)...)
	}
}

func TestRemovedOutputIsInDoubt(t *testing.T) {
	for _, purged := range []string{"rows.>", "rows.out"} {
		f := newFixture(t, jetstream.StreamConfig{})
		f.put("rows.a", 1)
		txn, want := f.prepare(f.sink(nil, once), 1, f.rows(3))
		f.must(errors.Join(f.sink(nil, once).Publish(t.Context(), txn), f.stream.Purge(t.Context(), jetstream.WithPurgeSubject(purged))))
		if err := f.sink(nil, once).Publish(t.Context(), txn); !errors.Is(err, connector.ErrInDoubt) {
			t.Errorf("after a purge of %s: got %v", purged, err)
		}
		txn.Doubt = connector.AssumePublished
		f.must(f.sink(nil, once).Publish(t.Context(), txn))
		databasetest.Same(t, f.output(t), nil)
		txn.Doubt = connector.PublishAgain
		f.must(f.sink(nil, "").Publish(t.Context(), txn)) // by a revision without the option
		databasetest.Same(t, f.output(t), want)
	}
}

func TestATransactionCanExceedTheRetentionOfItsStream(t *testing.T) {
	f := newFixture(t, jetstream.StreamConfig{MaxMsgs: 5})
	txn, want := f.prepare(f.sink(nil, once+`,"route_by":"n"`), 1, f.rows(2*maxChain))
	f.must(errors.Join(f.sink(nil, once).Publish(t.Context(), txn), f.sink(nil, once).Publish(t.Context(), txn)))
	databasetest.Same(t, f.output(t), want[len(want)-5:])
	if info, err := f.stream.Info(t.Context()); err != nil || info.State.LastSeq != 2*maxChain {
		t.Errorf("got %+v, %v", info, err)
	}
}
