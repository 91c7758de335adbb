package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/raftmeta/baseline"
)

// The minimal program is a lower bound for an exactly-once engine on embedded NATS and Raft. It reads each input with a
// consumer, updates a map, waits until the input is durable, commits the results of all pipelines in one Raft entry, and
// publishes them. It has no tasks, barriers or manifests, and cannot recover.
const (
	serveMinimalCommand = "serve-minimal"
	startSubject        = "start"
	commitInterval      = 20 * time.Millisecond // at least
	maxQueued           = 1 << 16
)

type input struct {
	output string // the subject for the result
	data   []byte
}

func serveMinimal(ctx context.Context, dir, address string) error {
	s, err := embednats.Start(ctx, embednats.Options{DataDir: dir, Listen: address, UseJournal: func() bool { return true }})
	if err != nil {
		return err
	}
	defer s.Close()
	conn, err := s.Connect("minimal")
	if err != nil {
		return err
	}
	js, err := jetstream.New(conn)
	if err != nil {
		return err
	}
	inputs := make(chan input, maxQueued)
	if _, err := conn.Subscribe(startSubject, func(m *nats.Msg) {
		var failure []byte
		if err := consume(ctx, js, string(m.Data), inputs); err != nil {
			failure = []byte(err.Error())
		}
		_ = m.Respond(failure) // otherwise the request times out
	}); err != nil {
		return err
	}
	node, err := baseline.Start(filepath.Join(dir, "commits"))
	if err != nil {
		return err
	}
	defer node.Shutdown()
	fmt.Println("ready")
	return process(ctx, js, inputs, func(results []byte) error {
		if err := s.Sync(ctx); err != nil {
			return err
		}
		return node.Apply(bytes.Clone(results), 0).Error()
	})
}

func consume(ctx context.Context, js jetstream.JetStream, pipeline string, inputs chan<- input) error {
	number, err := strconv.Atoi(pipeline)
	if err != nil {
		return err
	}
	c, err := js.CreateConsumer(ctx, "in"+pipeline, jetstream.ConsumerConfig{AckPolicy: jetstream.AckNonePolicy, MemoryStorage: true})
	if err != nil {
		return err
	}
	output := outputPrefix(number) + "0"
	_, err = c.Consume(func(m jetstream.Msg) { inputs <- input{output, m.Data()} })
	return err
}

func process(ctx context.Context, js jetstream.JetStream, inputs chan input, store func([]byte) error) error {
	counts := map[string]int{}
	var batch []input
	var commit []byte
	for {
		select {
		case first := <-inputs:
			batch, commit = append(batch[:0], first), commit[:0]
		case <-ctx.Done():
			return nil
		}
		start := time.Now()
		for range len(inputs) {
			batch = append(batch, <-inputs)
		}
		for i, in := range batch {
			var r record
			if err := json.Unmarshal(in.data, &r); err != nil {
				return err
			}
			counts[r.Key]++
			from := len(commit)
			commit = fmt.Appendf(commit, `{"k":%q,"sent":%d,"n":%d}`, r.Key, r.Sent, counts[r.Key])
			batch[i].data = commit[from:]
		}
		if err := store(commit); err != nil {
			return err
		}
		for _, result := range batch {
			if _, err := js.PublishAsync(result.output, result.data, jetstream.WithStallWait(drainTimeout)); err != nil {
				return err
			}
		}
		time.Sleep(commitInterval - time.Since(start))
	}
}

type minimalClient struct{ server *server }

func (c minimalClient) createTopics(ctx context.Context, i int) error {
	js, err := jetstream.New(c.server.conn)
	if err == nil {
		_, err = js.CreateStream(ctx, jetstream.StreamConfig{Name: fmt.Sprint("in", i), Subjects: []string{fmt.Sprintf("in%d.*", i)}})
	}
	if err == nil {
		_, err = js.CreateStream(ctx, jetstream.StreamConfig{Name: fmt.Sprint("out", i), Subjects: []string{outputPrefix(i) + ">"}})
	}
	return err
}

func (c minimalClient) createPipeline(_ context.Context, i int) error {
	reply, err := c.server.conn.Request(startSubject, []byte(strconv.Itoa(i)), drainTimeout)
	if err == nil && len(reply.Data) > 0 {
		err = fmt.Errorf("start pipeline %d: %s", i, reply.Data)
	}
	return err
}
