package topicarchive

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/memblob"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func randomMessage(rng *rand.Rand, after uint64) Message {
	m := Message{Sequence: after + 1 + rng.Uint64N(2), Partition: rng.IntN(4), Subject: "abc"[rng.IntN(3):], Data: bytes.Repeat([]byte{byte(after)}, rng.IntN(2*alignedBytes))}
	if m.TimeNanos = int64(m.Sequence) * 10; rng.IntN(2) == 0 {
		m.Header = map[string][]string{"a": {"", "x"}, "b": {"y"}}
	}
	return m
}

func compareWithModel(t *testing.T, a *Archive, model []Message, partition int, from uint64) {
	t.Helper()
	want := slices.DeleteFunc(slices.Clone(model), func(m Message) bool {
		return m.Sequence < from || partition != AllPartitions && m.Partition != partition
	})
	got := []Message{}
	for batch := range a.Read(t.Context(), partition, from) {
		check(t, batch.Err)
		got = append(got, batch.Messages...)
	}
	count, err := a.Count(t.Context(), partition, from)
	check(t, err)
	first, err := a.Find(t.Context(), partition, 0, int64(from)*10)
	check(t, err)
	if !reflect.DeepEqual(got, want) || count != uint64(len(want)) || (first == nil) != (count == 0) || first != nil && first.Sequence != want[0].Sequence {
		t.Fatalf("partition %d from %d: read %d and counted %d messages, expected %d", partition, from, len(got), count, len(want))
	}
}

func TestArchiveEqualsAListThroughAppendsExpiryAndGarbageCollection(t *testing.T) {
	rng, blobs, ctx := rand.New(rand.NewPCG(1, 2)), memblob.New(memblob.Options{}), t.Context()
	a, model, highest := NewStore(blobs).Empty("t/", 1), []Message{}, 0
	for step := range 1500 {
		e := a.Edit()
		if step > 1100 && step%20 == 0 {
			before := a.First + rng.Uint64N(100)
			_, err := e.Expire(ctx, func(segment, _ *Node) bool { return segment.Last < before })
			check(t, err)
			model = startingAt(model, e.First)
		}
		for range 1 + rng.IntN(4) {
			model = append(model, randomMessage(rng, e.Last))
			check(t, e.Append(ctx, &model[len(model)-1]))
		}
		var err error
		a, err = e.Finish(ctx)
		check(t, err)
		if highest = max(highest, a.Nodes[0].Level); len(a.Nodes) > 5*pageNodes {
			t.Fatalf("the root has %d nodes", len(a.Nodes))
		}
		if step%50 != 0 {
			continue
		}
		garbage, err := a.Garbage(ctx)
		for _, name := range garbage {
			check(t, blobs.Delete(ctx, name))
		}
		newest, listErr := a.store.Newest(ctx, a.Dir)
		check(t, errors.Join(err, listErr))
		a, err = NewStore(blobs).Open(ctx, a.Dir, newest)
		check(t, err)
		compareWithModel(t, a, model, rng.IntN(6)-1, rng.Uint64N(a.Last+2))
	}
	if highest != segmentLevel+2 {
		t.Errorf("the tree reached level %d", highest)
	}
}

func TestEveryDamagedByteOfASegmentIsReported(t *testing.T) {
	blobs, ctx := memblob.New(memblob.Options{}), t.Context()
	e := NewStore(blobs).Empty("t/", 1).Edit()
	check(t, e.Append(ctx, &Message{Sequence: 1, Data: []byte("value")}))
	a, err := e.Finish(ctx)
	check(t, err)
	name := a.Dir + a.Nodes[0].Object
	original, err := blob.ReadRange(ctx, blobs, name, 0, -1)
	check(t, err)
	for i := range original {
		flipped := bytes.Clone(original)
		flipped[i] ^= 4
		for _, damaged := range [][]byte{flipped, original[:i]} {
			check(t, blobs.Delete(ctx, name))
			_, err = blob.PutBytes(ctx, blobs, name, damaged)
			check(t, err)
			a.store = NewStore(blobs)
			if batch := <-a.Read(ctx, 0, 1); !errors.As(batch.Err, new(*ReadError)) {
				t.Fatalf("byte %d: %v", i, batch)
			}
			if a.Export(ctx, func(context.Context, string, []byte) error { return nil }) == nil {
				t.Fatalf("byte %d: the damage is exported", i)
			}
		}
	}
}

func FuzzBlock(f *testing.F) {
	var b blockBuilder
	for i := range uint64(3) {
		b.add(new(randomMessage(rand.New(rand.NewPCG(i, 0)), 2*i)))
		f.Add(bytes.Clone(b.content))
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		messages, err := decodeBlock(nil, content, 0)
		if err != nil {
			return
		}
		var b blockBuilder
		for i := range messages {
			b.add(&messages[i])
		}
		if again, err := decodeBlock(nil, b.content, 0); err != nil || !reflect.DeepEqual(again, messages) {
			t.Fatalf("the messages changed: %v", err)
		}
	})
}
