package server

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// The records have no keys, arbitrary keys or their primary keys, and some are invalid. Half are published before the view exists.
func TestAKeyedTableHasTheLastPublishedRowOfEachKey(t *testing.T) {
	t.Parallel()
	e := startEditing(t)
	if _, err := e.topics.CreateTopic(e.ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Name: "accounts"})); err != nil {
		t.Fatal(err)
	}
	r, balances := rand.New(rand.NewPCG(8, 3)), map[int]int{}
	publish := func(round int) (want []string) {
		for i := range 150 {
			id := r.IntN(20)
			record := &weirv1.Record{Key: [][]byte{nil, nil, fmt.Append(nil, r.Int()), fmt.Append(nil, id)}[r.IntN(4)]}
			switch delete(balances, id); r.IntN(8) {
			case 0:
				record.Key = fmt.Append(nil, id)
			case 1:
				record.Value = fmt.Appendf(nil, `{"id":%d,"balance":"unknown"}`, id)
			case 2:
				record.Key, record.Value = fmt.Append(nil, id), []byte(`{"id":`)
			default:
				balances[id] = 1000*round + i
				record.Value = fmt.Appendf(nil, `{"id":%d,"balance":%d}`, id, balances[id])
			}
			if _, err := e.topics.Publish(e.ctx, connect.NewRequest(&weirv1.PublishRequest{Topic: "accounts", Records: []*weirv1.Record{record}})); err != nil {
				t.Fatal(err)
			}
		}
		for id, balance := range balances {
			want = append(want, fmt.Sprintf("[%d,%d]", id, balance))
		}
		slices.Sort(want)
		return want
	}
	want := publish(0)
	e.mustApply(&weirv1.ApplyPipelineRequest{File: editingSettings + "SET 'parallelism.default' = '3';" + balancesScript}, nil)
	e.until("SELECT * FROM balances", want)
	e.stop("p")
	want = publish(1)
	if err := e.setDesired("p", "running"); err != nil {
		t.Fatal(err)
	}
	e.until("SELECT * FROM balances", want)
}

const balancesScript = `CREATE TABLE accounts (id INT, balance INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = 'accounts');
CREATE MATERIALIZED VIEW balances AS SELECT * FROM accounts;`

func TestAKeyInTwoStreamsStopsThePipeline(t *testing.T) {
	t.Parallel()
	e := startEditing(t)
	if _, err := e.topics.CreateTopic(e.ctx, connect.NewRequest(&weirv1.CreateTopicRequest{Name: "accounts", Partitions: 2, Streams: 2})); err != nil {
		t.Fatal(err)
	}
	e.mustApply(&weirv1.ApplyPipelineRequest{File: editingSettings + balancesScript}, nil)
	for key := range 20 {
		e.publish("accounts", key, `{"id":1,"balance":7}`)
	}
	e.untilStatus("p", func(p *weirv1.Pipeline) bool {
		return p.GetState() == "failed" && strings.Contains(p.GetError(), "one primary key has records in partitions")
	})
	e.applyAndResume(editingSettings + strings.Replace(balancesScript, "WITH (", "WITH ('unordered_keys' = 'true', ", 1))
	e.until("SELECT * FROM balances", []string{"[1,7]"})
}
