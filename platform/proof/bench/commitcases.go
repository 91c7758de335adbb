package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

const (
	commitWarmUp  = time.Second
	commitTimeout = time.Minute // for the last output
	bucketKeys    = 1_000_000
	busyPipelines = 100
	busyRate      = 20 // records per second, which each of the busy pipelines reads
	requestRate   = 500
)

// keyedPipeline has the arguments name, settings, parallelism, input topic and output topic.
const keyedPipeline = `
pipeline: %s
sleep: never
%s
parallelism: %d
sources:
  in: {topic: %s, format: columns, columns: "` + flowSchema + `"}
operators:
  op: {module: count_sum, function: count_sum, input: in}
sinks:
  out: {topic: %s, input: op, format: columns, key: key}
`

// copyPipeline has the same arguments as keyedPipeline.
const copyPipeline = `
pipeline: %s
sleep: never
%s
parallelism: %d
sources:
  in: {topic: %s, format: columns, columns: "` + flowSchema + `"}
sinks:
  out: {topic: %s, input: in, format: columns, key: key}
`

// chain returns a case in which records pass through pipelines in sequence, of which the last has a keyed function.
// Its state initially contains the given number of keys.
func chain(length, keys int) func(context.Context, *trial) ([]float64, error) {
	return func(ctx context.Context, t *trial) ([]float64, error) {
		topics, err := t.createTopics(ctx, length+1)
		if err != nil {
			return nil, err
		}
		if err := fill(ctx, t.rig, topics[0], keys, func(_ *rand.Rand, i int) int64 { return int64(i) }); err != nil {
			return nil, err
		}
		var names []string
		for i := range length {
			name, file := fmt.Sprint("p", i), copyPipeline
			if names = append(names, name); i == length-1 {
				file = keyedPipeline
			}
			if err := t.start(ctx, name, fmt.Sprintf(file, name, t.settings(), 2, topics[i].Name, topics[i+1].Name)); err != nil {
				return nil, err
			}
		}
		return t.stream(ctx, names, topics[0], topics[length], 1, pace{rate: latencyRate, preloaded: keys})
	}
}

// busy is the case of many pipelines that read the same topic.
func busy(ctx context.Context, t *trial) ([]float64, error) {
	topics, err := t.createTopics(ctx, 2)
	if err != nil {
		return nil, err
	}
	var names []string
	for i := range busyPipelines {
		names = append(names, fmt.Sprint("p", i))
		if err := t.start(ctx, names[i], fmt.Sprintf(keyedPipeline, names[i], t.settings(), 1, topics[0].Name, topics[1].Name)); err != nil {
			return nil, err
		}
	}
	return t.stream(ctx, names, topics[0], topics[1], busyPipelines, pace{rate: busyRate})
}

func (t *trial) createTopics(ctx context.Context, n int) (topics []jetstream.Topic, err error) {
	topics = make([]jetstream.Topic, n)
	for i := 0; i < n && err == nil; i++ {
		topics[i], err = t.topic(ctx, fmt.Sprint("t", i), weirv1.Layout_LAYOUT_FRAMES)
	}
	return topics, err
}

// stream publishes records to one topic, and waits for the given number of copies of each in another.
func (t *trial) stream(ctx context.Context, pipelines []string, in, out jetstream.Topic, copies int, p pace) ([]float64, error) {
	reading, stop := context.WithCancel(ctx)
	defer stop()
	l := &arrivals{}
	if err := l.read(reading, t.rig, out); err != nil {
		return nil, err
	}
	if err := l.await(ctx, p.preloaded); err != nil {
		return nil, err
	}
	p.duration = commitWarmUp + t.duration
	l.measureFrom(time.Now().Add(commitWarmUp))
	if err := t.measure(ctx, pipelines, func() error { return trickle(ctx, t.rig, in, p) }); err != nil {
		return nil, err
	}
	err := l.await(ctx, p.preloaded+copies*p.records())
	stop()
	l.wait.Wait()
	return l.times, err
}

// committedCalls is the case of function calls whose replies wait for a commit.
func committedCalls(ctx context.Context, t *trial) (times []float64, err error) {
	if err := t.push(ctx, "answer", "bin/bench.wasm"); err != nil {
		return nil, err
	}
	file := fmt.Sprintf("pipeline: answer\nmodule: answer\n%s\nfunctions: {types: [%s], parallelism: 2}\n", t.settings(), answerType)
	if err := t.start(ctx, "answer", file); err != nil {
		return nil, err
	}
	err = t.measure(ctx, []string{"answer"}, func() (err error) {
		times, err = calls(ctx, t.rig, load{requestRate, t.duration, true, answerMessage})
		return err
	})
	return times, err
}

// viewChanges is the case of a subscriber to a materialized view, in which each record inserts a row.
func viewChanges(ctx context.Context, t *trial) ([]float64, error) {
	if _, err := t.topic(ctx, "in", weirv1.Layout_LAYOUT_RECORDS); err != nil {
		return nil, err
	}
	script := `SET 'pipeline.name' = 'latest';
		CREATE TABLE events (id BIGINT, sent BIGINT) WITH ('connector' = 'topic', 'topic' = 'in', 'format' = 'json');
		CREATE MATERIALIZED VIEW latest AS SELECT id, MAX(sent) AS sent FROM events GROUP BY id;`
	if t.interval != "" {
		script = "SET 'execution.checkpointing.interval' = '" + t.interval + "';" + script
	}
	if err := t.start(ctx, "latest", script); err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	client := weirv1connect.NewQueryServiceClient(http.DefaultClient, t.server.URL())
	changes, err := client.SubscribeView(ctx, connect.NewRequest(&weirv1.SubscribeViewRequest{View: "latest"}))
	if err != nil {
		return nil, err
	}
	l, begin := &arrivals{}, time.Now()
	l.measureFrom(begin.Add(commitWarmUp))
	l.wait.Go(func() {
		for changes.Receive() {
			for _, text := range changes.Msg().Rows {
				var row struct{ Sent int64 }
				if json.Unmarshal([]byte(text), &row) == nil { // otherwise await reports the missing row
					l.add([]int64{row.Sent})
				}
			}
		}
	})
	records := pace{rate: requestRate, duration: commitWarmUp + t.duration}.records()
	err = t.measure(ctx, []string{"latest"}, func() (err error) {
		for i := 0; i < records && err == nil; i++ {
			rest(ctx, time.Until(begin.Add(time.Duration(i)*time.Second/requestRate)))
			err = t.conn.Publish(fmt.Sprint("in.", i), fmt.Appendf(nil, `{"id":%d,"sent":%d}`, i, time.Now().UnixMicro()))
		}
		return err
	})
	if err == nil {
		err = l.await(ctx, records)
	}
	stop()
	l.wait.Wait()
	return l.times, err
}
