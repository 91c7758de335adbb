package redis

import (
	"errors"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/redis/redistest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestCluster(t *testing.T) {
	nodes := redistest.Cluster(t)
	seed := server(t)
	seed.Address = nodes[0].Address()

	t.Run("hashes are spread over the nodes", func(t *testing.T) {
		const rows = 40
		databasetest.Put(t, sinkOf(t, SinkConfig{Server: seed, Prefix: "n:", Key: []string{"n"}, Guarantee: connector.AtLeastOnce}, nil), 1, databasetest.Rows(0, rows))
		if a, b := len(nodes[0].Ask(t, "KEYS", "n:*")), len(nodes[1].Ask(t, "KEYS", "n:*")); a == 0 || b == 0 || a+b != rows {
			t.Errorf("the nodes have %d and %d hashes, want %d in total", a, b, rows)
		}
		l := NewLookup(LookupConfig{Server: seed, Prefix: "n:", Schema: databasetest.Schema, Key: []string{"n"}, Asked: []string{"n"}})
		keys := databasetest.Rows(0, rows)
		defer keys.Release()
		found, _, err := l.Find(t.Context(), keys)
		if err := errors.Join(err, l.Close()); err != nil {
			t.Fatal(err)
		}
		databasetest.Same(t, databasetest.Lines(found), databasetest.Lines(databasetest.Rows(0, rows)))
	})

	t.Run("ambiguous keys are checked on their nodes", func(t *testing.T) {
		columns := schema.MustParse("x:utf8,y:utf8")
		sink := sinkOf(t, SinkConfig{Server: seed, Schema: columns, Prefix: "k:", Key: []string{"x", "y"}, Guarantee: connector.AtLeastOnce}, nil)
		var lines []string
		for i := range 10 {
			lines = append(lines, `{"x":"a:b","y":"`+strconv.Itoa(i)+`"}`, `{"x":"a","y":"b:`+strconv.Itoa(i)+`"}`)
		}
		if refused := databasetest.Put(t, sink, 1, databasetest.Made(t, columns, lines...)); len(refused) != 10 {
			t.Errorf("refused: %q", refused)
		}
	})

	t.Run("exactly-once hashes require a hash tag", func(t *testing.T) {
		_, err := sinkOf(t, SinkConfig{Server: seed, Prefix: "n:", Key: []string{"n"}}, nil).Open(t.Context(), connector.WriterID{})
		if !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), "hash tag") {
			t.Errorf("without a tag: %v", err)
		}
		databasetest.Put(t, sinkOf(t, SinkConfig{Server: seed, Prefix: "{foo}:", Key: []string{"n"}}, nil), 1, databasetest.Rows(0, 5))
		if got := nodes[1].Ask(t, "KEYS", "{foo}:*"); len(got) != 5 { // foo is in slot 12182
			t.Errorf("with a tag: %q", got)
		}
	})

	t.Run("a stream is followed when its slot moves", func(t *testing.T) {
		const stream, slot = "somekey", "11058"
		f := databasetest.Follow(t, sourceOf(t, SourceConfig{Server: seed, Stream: stream}), nil)
		f.Changes()
		id := nodes[0].Ask(t, "CLUSTER", "MYID")[0]
		nodes[0].Ask(t, "CLUSTER", "SETSLOT", slot, "IMPORTING", nodes[1].Ask(t, "CLUSTER", "MYID")[0])
		for _, node := range nodes {
			node.Ask(t, "CLUSTER", "SETSLOT", slot, "NODE", id)
		}
		sink := sinkOf(t, SinkConfig{Server: seed, Stream: stream}, nil)
		for range 2 { // the marker key prevents the repetition
			databasetest.Put(t, sink, 1, databasetest.Rows(0, 1))
		}
		databasetest.Put(t, sink, 2, databasetest.Rows(1, 1))
		databasetest.Same(t, f.Take(2), []string{`+{"n":0,"s":"text 0"}`, `+{"n":1,"s":"text 1"}`})
	})
}
