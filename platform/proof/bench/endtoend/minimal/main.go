// Command minimal is a lower bound for the window case of compare.py on Weir's topics. It publishes a file to embedded NATS.
// For each line of standard input, it then reads the topic with one consumer, and prints the CPU seconds.
//
// It verifies and decompresses the frames, and decodes three JSON fields with Weir's decoder. It computes no windows, takes
// no checkpoints and writes no output.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: minimal DATA-DIR FILE")
	}
	debug.SetGCPercent(400) // as in a busy server
	if err := run(context.Background(), os.Args[1], os.Args[2]); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, dir, path string) error {
	server, err := embednats.Start(ctx, embednats.Options{DataDir: dir})
	if err != nil {
		return err
	}
	defer server.Close()
	conn, err := server.Connect("minimal")
	if err != nil {
		return err
	}
	topic := jetstream.Topic{Name: "bids", Partitions: 1, Incarnation: 1}.Normalize()
	if err := jetstream.Create(ctx, conn, topic); err != nil {
		return err
	}
	records, err := publish(ctx, conn, topic, path)
	for requests := bufio.NewScanner(os.Stdin); err == nil && requests.Scan(); {
		start := cpuTime()
		if err = read(ctx, conn, topic.Stream, records); err == nil {
			fmt.Println((cpuTime() - start).Seconds())
		}
	}
	return err
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func publish(ctx context.Context, conn *nats.Conn, topic jetstream.Topic, path string) (records int, err error) {
	file, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	p, err := jetstream.NewPublisher(ctx, conn, topic, jetstream.PublisherOptions{})
	if err != nil {
		return 0, err
	}
	lines := bufio.NewScanner(file)
	for ; err == nil && lines.Scan(); records++ {
		err = p.Publish(ctx, jetstream.Record{Value: lines.Bytes(), HasTime: true})
	}
	return records, errors.Join(err, lines.Err(), p.Flush(ctx), p.Close())
}

func subscribe(ctx context.Context, conn *nats.Conn, stream string) (natsjs.MessagesContext, error) {
	js, err := natsjs.New(conn)
	if err != nil {
		return nil, err
	}
	c, err := js.CreateConsumer(ctx, stream, natsjs.ConsumerConfig{AckPolicy: natsjs.AckNonePolicy, MemoryStorage: true})
	if err != nil {
		return nil, err
	}
	return c.Messages(natsjs.PullMaxMessages(64))
}

func read(ctx context.Context, conn *nats.Conn, stream string, records int) error {
	messages, err := subscribe(ctx, conn, stream)
	if err != nil {
		return err
	}
	defer messages.Stop()
	rows := batch.NewBuilder(schema.MustParse("auction:int64,price:int64,ts:int64"))
	decoder, err := json.NewDecoder(rows.Schema(), format.Options{})
	if err != nil {
		return err
	}
	runs := format.NewRuns(decoder)
	var frames frame.StoredDecoder
	var f frame.Stored
	for buffer := []byte(nil); records > 0; records -= f.Rows {
		m, err := messages.Next()
		if err != nil {
			return err
		}
		if buffer, err = frames.Decode(m.Data(), buffer, &f); err != nil {
			return err
		}
		rows.Reset()
		values := &f.Columns[f.Schema.Index("value")]
		for i := 0; i < f.Rows; {
			if runs.Due(f.Rows - i) {
				for next := i; next < f.Rows && runs.Add(values.BytesAt(next)); {
					next++
				}
				i += runs.Decode(rows)
				continue
			}
			if err := decoder.Decode(rows, &format.Record{Value: values.BytesAt(i)}); err != nil {
				return err
			}
			i++
		}
	}
	return nil
}
