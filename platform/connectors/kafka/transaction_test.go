package kafka

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/weirstream/weir/platform/record/connector"
)

// tappedConn passes each request to a function before sending it.
type tappedConn struct {
	net.Conn
	tap func(key kmsg.Key, request []byte)
}

func (c tappedConn) Write(request []byte) (int, error) {
	c.tap(kmsg.Key(binary.BigEndian.Uint16(request[4:])), request)
	return c.Conn.Write(request)
}

// deliver sends a request on a new connection and waits for the response.
func deliver(ctx context.Context, address string, request []byte) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	if _, err := conn.Write(request); err != nil {
		return err
	}
	_, err = io.ReadFull(conn, make([]byte, 4))
	return err
}

// A request that the client has retried may still reach the broker, during the next transaction.
func TestDelayedRequestsDoNotAffectTheNextTransaction(t *testing.T) {
	for _, c := range []struct{ delayed, before kmsg.Key }{
		{kmsg.EndTxn, kmsg.Produce}, {kmsg.EndTxn, kmsg.AddOffsetsToTxn}, {kmsg.EndTxn, kmsg.TxnOffsetCommit},
		{kmsg.TxnOffsetCommit, kmsg.EndTxn}, {kmsg.Produce, kmsg.EndTxn}, {kmsg.InitProducerID, kmsg.EndTxn},
	} {
		t.Run(c.delayed.Name()+" before "+c.before.Name(), func(t *testing.T) {
			name, tapped := topic(t, 1), cluster(t)
			var mu sync.Mutex
			var delayed []byte
			checkpoint, delivered := 0, false
			tap := func(key kmsg.Key, request []byte) {
				mu.Lock()
				defer mu.Unlock()
				if checkpoint == 1 && key == c.delayed {
					delayed = bytes.Clone(request)
				}
				if checkpoint == 2 && key == c.before && !delivered {
					delivered = true
					if err := deliver(t.Context(), tapped.Brokers[0], delayed); err != nil {
						t.Error(err)
					}
				}
			}
			tapped.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := new(net.Dialer).DialContext(ctx, network, address)
				if err != nil {
					return nil, err
				}
				return tappedConn{conn, tap}, nil
			}
			s := sinkOf(t, SinkConfig{Cluster: tapped, Topic: name})
			w, err := s.Open(t.Context(), connector.WriterID{Pipeline: name, Sink: "sink"})
			if err != nil {
				t.Fatal(err)
			}
			var txn connector.Transaction
			for n := 1; n <= 2; n++ {
				mu.Lock()
				checkpoint = n
				mu.Unlock()
				write(t, w, (n-1)*10, 10)
				if txn, err = w.Prepare(t.Context(), uint64(n)); err != nil {
					t.Fatal(err)
				}
				publishWithRetries(t, s, txn)
			}
			publishWithRetries(t, sinkOf(t, SinkConfig{Topic: name}), txn) // as after a restart
			same(t, "visible", visible(t, name, 1), upTo(0, 20, 1))
			mu.Lock()
			defer mu.Unlock()
			if !delivered {
				t.Error("the delayed request was not delivered")
			}
		})
	}
}

func publishWithRetries(t *testing.T, s *Sink, txn connector.Transaction) {
	t.Helper()
	var err error
	for range 10 {
		if err = s.Publish(t.Context(), txn); err == nil {
			return
		}
	}
	t.Fatal(err)
}

// Offsets between the last stable offset and the high watermark are valid positions.
func TestStartPositionsInsideAnOpenTransaction(t *testing.T) {
	name, plain := topic(t, 1), tool(t)
	produce(t, plain, name, 1, 0, 3)
	open := tool(t, kgo.TransactionalID(name), kgo.TransactionTimeout(5*deadline))
	if err := open.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	produce(t, open, name, 1, 3, 2)
	var offsets kadm.Offsets
	offsets.AddOffset(name, 0, 4, -1)
	admin := sourceOf(t, SourceConfig{Topic: name}).client
	if err := admin.ask(t.Context(), func(ctx context.Context) error { return admin.admin.CommitAllOffsets(ctx, name, offsets) }); err != nil {
		t.Fatal(err)
	}
	var at connector.Position
	for _, start := range []Start{{Kind: AtGroup}, {Kind: AtOffsets, Offsets: map[int32]int64{0: 4}}} {
		_, first := read(t, sourceOf(t, SourceConfig{Topic: name, Group: name, Start: start}), 0, nil, 0)
		_, resumed := read(t, sourceOf(t, SourceConfig{Topic: name}), 0, first.After, 0)
		at = resumed.After
		if pos, err := parsePosition(at); err != nil || pos.Offset != 4 {
			t.Fatalf("start %s: position %s, want offset 4 (%v)", start.Kind, at, err)
		}
	}
	lookout, err := NewPoller(cluster(t))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = lookout.Close() }()
	if news, err := lookout.News(t.Context(), []IdleSource{{Topic: name, At: map[string]connector.Position{"0": at}}}); err != nil || fmt.Sprint(news) != "[false]" {
		t.Errorf("an open transaction wakes the pipeline: %v, %v", news, err)
	}
	if err := open.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	produce(t, plain, name, 1, 5, 1)
	got, _ := read(t, sourceOf(t, SourceConfig{Topic: name}), 0, at, 2)
	same(t, "rows", got, []int64{4, 5})
}

func TestAReaderReportsWhenATransactionOpensAndEnds(t *testing.T) {
	name := topic(t, 1)
	r, err := sourceOf(t, SourceConfig{Topic: name}).Open(t.Context(), connector.Split{ID: "0"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	await := func(uncommitted bool) {
		t.Helper()
		for {
			f, err := r.Next(ctx)
			if err != nil || f.Batch != nil {
				t.Fatalf("waiting for uncommitted = %t: got %+v, %v", uncommitted, f, err)
			}
			if f.Drained && f.Uncommitted == uncommitted {
				return
			}
		}
	}
	await(false)
	producer := tool(t, kgo.TransactionalID(name), kgo.TransactionTimeout(5*deadline))
	if err := producer.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	produce(t, producer, name, 1, 0, 2)
	await(true)
	if err := producer.EndTransaction(t.Context(), kgo.TryAbort); err != nil {
		t.Fatal(err)
	}
	await(false)
}
