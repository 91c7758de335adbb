package jetstream

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/json"
)

// cpuPerRecord returns a function that reports the process's CPU time per record since the call, which includes the
// NATS server.
func cpuPerRecord(b *testing.B) func(records int) {
	b.Helper()
	now := func() int64 {
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
			b.Fatal(err)
		}
		return u.Utime.Nano() + u.Stime.Nano()
	}
	start := now()
	return func(records int) { b.ReportMetric(float64(now()-start)/float64(records), "cpu-ns/record") }
}

// publishPlain publishes JSON records as a plain NATS client does, and waits until they are stored.
func publishPlain(b *testing.B, nc *nats.Conn, topic Topic, records, keys int) {
	b.Helper()
	for i := range records {
		subject := topic.PublicSubject("k" + strconv.Itoa(i%keys))
		value := fmt.Appendf(nil, `{"id":%d,"price":%d,"url":"https://example.com/%x/item.htm?query=1"}`, i, i*7919, i*104729)
		var err error
		if i%1000 == 999 || i == records-1 {
			_, err = nc.Request(subject, value, time.Minute)
		} else {
			err = nc.Publish(subject, value)
		}
		if err != nil {
			b.Fatal(err)
		}
	}
}

// readSplits reads all partitions of a bounded source concurrently.
func readSplits(b *testing.B, src *Source) {
	b.Helper()
	var wg sync.WaitGroup
	for partition := range src.cfg.Topic.Partitions {
		wg.Go(func() {
			r, err := src.Open(b.Context(), connector.Split{ID: strconv.Itoa(partition)}, nil)
			if err != nil {
				b.Error(err)
				return
			}
			defer r.Close()
			for {
				f, err := r.Next(b.Context())
				if err != nil {
					if !errors.Is(err, io.EOF) {
						b.Error(err)
					}
					return
				}
				if f.Batch != nil {
					f.Batch.Release()
				}
			}
		})
	}
	wg.Wait()
}

// BenchmarkReadPlain reads and decodes the messages of a plain client. Each key is a NATS subject.
func BenchmarkReadPlain(b *testing.B) {
	const records = 100_000
	columns := schema.MustParse("id:int64,price:int64,url:utf8")
	for _, c := range []struct{ partitions, keys int }{{4, 64}, {8, 1000}, {8, 100_000}} {
		b.Run(fmt.Sprintf("partitions=%d/keys=%d", c.partitions, c.keys), func(b *testing.B) {
			nc := serve(b)
			topic := create(b, nc, Topic{Name: "t", Partitions: c.partitions})
			publishPlain(b, nc, topic, records, c.keys)
			cfg := SourceConfig{Topic: topic, Schema: columns, Bound: connector.UntilEnd, NewDecoder: func() format.Decoder {
				d, _ := json.NewDecoder(columns, format.Options{})
				return d
			}}
			done := cpuPerRecord(b)
			for b.Loop() {
				readSplits(b, sourceOf(b, nc, cfg))
			}
			done(b.N * records)
		})
	}
}

// BenchmarkSinkRecords publishes transactions of one message per record to one partition.
func BenchmarkSinkRecords(b *testing.B) {
	for _, size := range []int{4, 32, 128, 512, 10_000} {
		b.Run(strconv.Itoa(size), func(b *testing.B) {
			nc := serve(b)
			topic := create(b, nc, Topic{Name: "t", Layout: Records, Partitions: 1})
			sink := sinkOf(b, nc, SinkConfig{Topic: topic, Key: "key", NewEncoder: func() format.Encoder { return json.NewEncoder(rowSchema) }})
			w := writerOf(b, sink, 0)
			rows := makeRows(0, size, 1000)
			defer rows.Release()
			checkpoint := uint64(0)
			done := cpuPerRecord(b)
			for b.Loop() {
				if err := w.Write(rows); err != nil {
					b.Fatal(err)
				}
				checkpoint++
				txn := prepare(b, w, checkpoint)
				publish(b, sink, txn)
				w.Recycle(txn)
			}
			done(b.N * size)
		})
	}
}
