package kinesis

import (
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	sdk "github.com/aws/aws-sdk-go-v2/service/kinesis"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/kinesis/kinesistest"
	"github.com/weirstream/weir/platform/connectors/shared/messaging"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/raw"
)

func TestMain(m *testing.M) {
	_ = os.Setenv("AWS_EC2_METADATA_DISABLED", "true") // no test may contact the metadata service
	code := m.Run()
	kinesistest.Shared.Stop()
	os.Exit(code)
}

// patience bounds every wait, also on a slow machine.
const patience = time.Minute

// stream creates a stream for one test and returns a client for it.
func stream(t *testing.T, shards int) *client {
	t.Helper()
	env := connector.Env{Dial: new(net.Dialer).DialContext, Log: slog.New(slog.DiscardHandler)}
	name := fmt.Sprintf("s%d", time.Now().UnixNano())
	c, err := connect(t.Context(), env, options(t, Kind.Source.Fields, "http://"+kinesistest.Shared.Shared(t).Address(), name), target{StreamName: name})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.api.CreateStream(t.Context(), &sdk.CreateStreamInput{StreamName: &name, ShardCount: new(int32(shards))}); err != nil {
		t.Fatal(err)
	}
	for len(list(t, c)) < shards {
		time.Sleep(10 * time.Millisecond)
	}
	return c
}

func options(t *testing.T, fields []connector.Field, endpoint, stream string, more ...string) connector.Values {
	t.Helper()
	with := map[string]string{"stream": stream, "endpoint": endpoint, "access_key": "test", "secret_key": "test"}
	for i := 0; i+1 < len(more); i += 2 {
		with[more[i]] = more[i+1]
	}
	spec := connector.Spec{Kind: "kinesis", Fields: fields}
	text := "{"
	for name, value := range with {
		text += fmt.Sprintf("%q:%q,", name, value)
	}
	v, err := spec.Read([]byte(strings.TrimSuffix(text, ",") + "}"))
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func list(t *testing.T, c *client) []shardInfo {
	t.Helper()
	l, err := c.shards(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return l.shards
}

// put writes the values from..to, spread over ten keys.
func put(t *testing.T, c *client, from, to int) {
	t.Helper()
	o := &outbox{client: c, ordered: true}
	for i := from; i < to; i++ {
		if err := o.Send(t.Context(), fmt.Sprint("key", i%10), fmt.Append(nil, i)); err != nil {
			t.Fatal(err)
		}
	}
	if err := o.Confirm(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, c *client, cfg reading, from string) *inbox {
	t.Helper()
	cfg.poll, cfg.log = leastPoll, slog.New(slog.DiscardHandler)
	b, err := openInbox(t.Context(), c, cfg, from)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	return b
}

// take receives n records and checks that the records of each key arrive in order.
func take(t *testing.T, b *inbox, n int) (values []int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	last := map[string]int{}
	for len(values) < n {
		m, err := b.Receive(ctx)
		if errors.Is(err, io.EOF) {
			break
		}
		if errors.Is(err, messaging.ErrAdvanced) {
			b.Place()
			continue
		}
		if err != nil {
			t.Fatalf("after %d records: %v", len(values), err)
		}
		var v int
		if _, err := fmt.Sscan(string(m.Value), &v); err != nil {
			t.Fatal(err)
		}
		if before, ok := last[string(m.Key)]; ok && before > v {
			t.Errorf("%s: %d comes behind %d", m.Key, v, before)
		}
		last[string(m.Key)] = v
		values = append(values, v)
	}
	return values
}

func from(first, end int) (all []int) {
	for i := first; i < end; i++ {
		all = append(all, i)
	}
	return all
}

func same(t *testing.T, what string, got []int, first, end int) {
	t.Helper()
	if slices.Sort(got); !slices.Equal(got, from(first, end)) {
		t.Errorf("%s: %d records, want %d: %v", what, len(got), end-first, got)
	}
}

// came waits until a parent shard has n children.
func came(t *testing.T, c *client, n int, parent string) (all []string) {
	t.Helper()
	for len(all) < n {
		all = nil
		for _, s := range list(t, c) {
			if s.Parent == parent {
				all = append(all, s.ID)
			}
		}
		time.Sleep(10 * time.Millisecond)
	}
	return all
}

func TestShardsSplitAndMergeWhileTheyAreRead(t *testing.T) {
	c := stream(t, 2)
	put(t, c, 0, 100)
	b := open(t, c, reading{start: startEarliest}, "")
	got := take(t, b, 60)
	place := b.Place()

	split := list(t, c)[0].ID
	if _, err := c.api.SplitShard(t.Context(), &sdk.SplitShardInput{StreamName: &c.target.StreamName, ShardToSplit: &split, NewStartingHashKey: new("42535295865117307932921825928971026431")}); err != nil {
		t.Fatal(err)
	}
	halves := came(t, c, 2, split)
	put(t, c, 100, 200)
	got = append(got, take(t, b, 140)...)
	if _, err := c.api.MergeShards(t.Context(), &sdk.MergeShardsInput{StreamName: &c.target.StreamName, ShardToMerge: &halves[0], AdjacentShardToMerge: &halves[1]}); err != nil {
		t.Fatal(err)
	}
	came(t, c, 1, halves[0])
	put(t, c, 200, 300)
	same(t, "through a split and a merge", append(got, take(t, b, 100)...), 0, 300)

	// An earlier position yields all later records, and the newest position yields none.
	again := openAgain(t, c, place)
	same(t, "again", append(got[:60:60], take(t, again, everything)...), 0, 300)
	if rest := take(t, openAgain(t, c, b.Place()), everything); len(rest) > 0 {
		t.Errorf("%d records come twice", len(rest))
	}
}

const everything = 1 << 30

func openAgain(t *testing.T, c *client, place string) *inbox {
	return open(t, c, reading{start: startEarliest, bounded: true}, place)
}

func TestReadingStartsAtTheConfiguredPosition(t *testing.T) {
	c := stream(t, 2)
	put(t, c, 0, 50)
	time.Sleep(1100 * time.Millisecond) // the Kinesis clock has a resolution of one second
	l, err := c.shards(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	late := open(t, c, reading{start: startLatest}, "")
	place := late.Place() // nothing was read, and nothing is lost from here on
	late.Close()
	put(t, c, 50, 80)
	same(t, "latest", take(t, open(t, c, reading{start: startLatest}, place), 30), 50, 80)
	same(t, "a time", take(t, open(t, c, reading{from: l.at, bounded: true}, ""), everything), 50, 80)
	same(t, "earliest", take(t, open(t, c, reading{start: startEarliest, bounded: true}, ""), everything), 0, 80)
}

func TestSourceConformance(t *testing.T) {
	c := stream(t, 3)
	put(t, c, 0, 1000)
	connectortest.LimitedSource(t, func(t *testing.T) connector.Source {
		return messaging.NewSource(messaging.SourceConfig{
			Name: "stream", Schema: schema.Raw(), Log: slog.New(slog.DiscardHandler),
			NewDecoder: func() format.Decoder {
				d, err := raw.NewDecoder(schema.Raw(), format.Options{})
				if err != nil {
					panic(err)
				}
				return d
			},
			Connect: func(ctx context.Context, from messaging.StartPosition) (messaging.Inbox, error) {
				return openInbox(ctx, c, reading{start: startEarliest, bounded: true, poll: leastPoll, log: slog.New(slog.DiscardHandler)}, from.Place)
			},
		})
	})
}

// together aggregates a record as the Kinesis Producer Library does.
func together(values ...string) []byte {
	var body []byte
	for _, key := range []string{"key0", "key1"} {
		body = protowire.AppendString(protowire.AppendTag(body, 1, protowire.BytesType), key)
	}
	for i, v := range values {
		one := protowire.AppendVarint(protowire.AppendTag(nil, 1, protowire.VarintType), uint64(i%2))
		one = protowire.AppendString(protowire.AppendTag(one, 3, protowire.BytesType), v)
		body = protowire.AppendBytes(protowire.AppendTag(body, 3, protowire.BytesType), one)
	}
	sum := md5.Sum(body)
	return append(append(slices.Clone(aggregated), body...), sum[:]...)
}

func TestAggregatedRecordsAreDeaggregated(t *testing.T) {
	c := stream(t, 1)
	if _, err := c.put(t.Context(), []entry{{together("0", "1", "2", "3"), "a"}, {together("4", "5"), "a"}, {[]byte("6"), "a"}}); err != nil {
		t.Fatal(err)
	}
	for cut := range 7 {
		b := open(t, c, reading{start: startEarliest}, "")
		got := take(t, b, cut)
		same(t, fmt.Sprint("cut behind ", cut), append(got, take(t, openAgain(t, c, b.Place()), everything)...), 0, 7)
	}
	whole := record{PartitionKey: "k", Data: append(slices.Clone(aggregated), make([]byte, 30)...)}
	if p := whole.parts(); len(p) != 1 || p[0].key != "k" || len(p[0].data) != len(whole.Data) {
		t.Errorf("a record that only begins alike came apart: %v", p)
	}
}

func TestStreamErrorsAreReported(t *testing.T) {
	c := stream(t, 1)
	unknown := &client{api: c.api, target: target{StreamName: "nowhere"}}
	if _, err := unknown.shards(t.Context()); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), "stream nowhere not found") {
		t.Error(err)
	}
	if _, err := openInbox(t.Context(), c, reading{}, "x"); !errors.Is(err, connector.ErrPermanent) {
		t.Error(err)
	}
	if _, err := openInbox(t.Context(), c, reading{}, `{"shardId-000000000077":{"after":"1"}}`); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), "the shard expired") {
		t.Error(err)
	}
	spec := connector.Spec{Kind: "kinesis source", Fields: Kind.Source.Fields}
	for want, more := range map[string][]string{
		"expected earliest, latest": {"start", "soon"}, "must be at least 200ms": {"poll_interval", "10ms"}, "either 'stream' or 'arn'": {"arn", "arn:aws:kinesis:x"},
	} {
		if _, _, err := openSource(spec, connector.Env{}, options(t, spec.Fields, "http://127.0.0.1:1", "s", more...)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v", more, err)
		}
	}
}
