package nats

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func (f *fixture) bucket(cfg jetstream.KeyValueConfig) (jetstream.KeyValue, connector.Values, connector.Source) {
	cfg.Bucket = "b"
	kv, err := f.js.CreateKeyValue(f.t.Context(), cfg)
	f.must(err)
	v := valuesOf(f.t, bucketSourceSpec, `"url":"`+f.url+`","bucket":"b","key":"n"`)
	s, err := openBucketSource(f.t.Context(), envOf(nil), v, databasetest.Schema)
	f.must(err)
	return kv, v, s
}

// table applies upserts as the operator after the source does.
type table struct{ rows, marked map[string]string }

func (m *table) apply(changes []string) {
	for _, c := range changes {
		switch key, _, _ := strings.Cut(strings.TrimPrefix(c[1:], `{"n":`), ","); c[0] {
		case 'M':
			m.marked = map[string]string{}
		case 'S':
			m.rows = maps.Clone(m.marked)
		case '-':
			delete(m.rows, key)
			delete(m.marked, key)
		default:
			m.rows[key], m.marked[key] = c[1:], c[1:]
		}
	}
}

func TestABucketSourceConvergesThroughKills(t *testing.T) {
	t.Parallel()
	ctx, random := t.Context(), rand.New(rand.NewPCG(testseed.Next(t), 0))
	f := newFixture(t, jetstream.StreamConfig{})
	kv, _, s := f.bucket(jetstream.KeyValueConfig{History: uint8(1 + random.IntN(3))})
	stream, err := f.js.Stream(ctx, "KV_b")
	f.must(err)
	r, want := databasetest.Follow(t, s, nil), map[string]string{}
	got := table{map[string]string{}, map[string]string{}}
	saved, at := maps.Clone(got.rows), r.Position()
	for step := range 150 {
		key, restart := strconv.Itoa(random.IntN(12)), random.IntN(6) == 0
		switch delete(want, key); random.IntN(8) {
		case 0:
			err = kv.Delete(ctx, key)
		case 1:
			err = kv.Purge(ctx, key)
		case 2: // without a tombstone
			err, restart = stream.Purge(ctx, jetstream.WithPurgeSubject("$KV.b."+key)), true
		case 3:
			_, err = kv.PutString(ctx, key, `{"s":`)
		default:
			_, err = kv.PutString(ctx, key, fmt.Sprintf(`{"n":-1,"s":"%d"}`, step))
			want[key] = fmt.Sprintf(`{"n":%s,"s":"%d"}`, key, step)
		}
		if f.must(err); restart {
			r.Close()
			r, got.rows = databasetest.Follow(t, s, at), maps.Clone(saved)
		}
		for more := true; more; more = !r.Last.Drained || !maps.Equal(got.rows, want) {
			if got.apply(r.Changes()); random.IntN(5) == 0 {
				saved, at = maps.Clone(got.rows), r.Position()
			}
		}
	}
}

func TestAnExpiredKeyDeletesItsRow(t *testing.T) {
	t.Parallel()
	for _, markers := range []time.Duration{0, time.Second} {
		t.Run(fmt.Sprint(markers), func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, jetstream.StreamConfig{})
			kv, v, s := f.bucket(jetstream.KeyValueConfig{LimitMarkerTTL: markers})
			for _, key := range []string{"01", "x", "1"} {
				_, err := kv.PutString(t.Context(), key, `{"s":"a"}`)
				f.must(err)
			}
			r := databasetest.Follow(t, s, nil)
			databasetest.Same(t, r.Take(1), []string{`~{"n":1,"s":"a"}`})
			idle := &connector.IdleSource{Options: v, At: map[string]connector.Position{onlySplit: r.Position()}}
			before := f.hasNews(idle)
			_, err := f.js.UpdateKeyValue(t.Context(), jetstream.KeyValueConfig{Bucket: "b", TTL: time.Second / 2, LimitMarkerTTL: markers})
			f.must(err)
			if databasetest.Same(t, r.Take(1)[:1], []string{`-{"n":1,"s":null}`}); before || !f.hasNews(idle) {
				t.Errorf("news before the expiration: %t, after it: %t", before, f.hasNews(idle))
			}
		})
	}
}

func TestABucketSinkIgnoresAnEarlierTransaction(t *testing.T) {
	f := newFixture(t, jetstream.StreamConfig{})
	kv, _, _ := f.bucket(jetstream.KeyValueConfig{})
	open := func() connector.Sink {
		s, err := openBucketSink(t.Context(), envOf(nil), valuesOf(t, bucketSinkSpec, `"url":"`+f.url+`","bucket":"b","key":"s;n"`), databasetest.Schema, connector.SinkPlan{})
		f.must(err)
		t.Cleanup(func() { s.Close() })
		return s
	}
	first, _ := f.prepare(open(), 1, databasetest.Made(t, databasetest.Schema, `{"n":1,"s":"a"}`, `{"n":2,"s":"a"}`))
	second, _ := f.prepare(open(), 2, databasetest.Made(t, databasetest.Schema, `-{"n":1,"s":"a"}`))
	for _, txn := range []connector.Transaction{first, second, first} {
		f.must(open().Publish(t.Context(), txn))
	}
	if refused := databasetest.Put(t, open(), 1, databasetest.Made(t, databasetest.Schema, `{"n":1}`, `{"n":1,"s":"a.b"}`, `{"n":1,"s":"*"}`, `{"n":1,"s":""}`)); len(refused) != 4 {
		t.Errorf("rejected rows: %q", refused)
	}
	keys, err := kv.Keys(t.Context())
	f.must(err)
	databasetest.Same(t, keys, []string{"a.2"})
}
