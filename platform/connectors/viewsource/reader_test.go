package viewsource

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

func TestALimitDividesASnapshotButNotACommit(t *testing.T) {
	entries := make([]*weirv1.ViewEntry, 5)
	for i := range entries {
		entries[i] = &weirv1.ViewEntry{Key: []byte{byte(i)}}
	}
	table := schema.MustParse("n:int64")
	updates, err := Updates(table)
	if err != nil {
		t.Fatal(err)
	}
	s := &source{table: table, updates: updates, server: func(ctx context.Context, _ *weirv1.FollowViewRequest, receive func(*weirv1.FollowViewResponse) error) error {
		_ = receive(&weirv1.FollowViewResponse{Snapshot: true, Entries: entries, Cursor: "first", Consistent: true})
		_ = receive(&weirv1.FollowViewResponse{Entries: entries, Cursor: "second", Consistent: true})
		<-ctx.Done()
		return ctx.Err()
	}}
	r, err := s.Open(t.Context(), connector.Split{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	var got []string
	for range 4 {
		limit := &fetchsize.Limit{}
		limit.Begin(2)
		f, err := r.Next(fetchsize.With(t.Context(), limit))
		if err != nil {
			t.Fatal(err)
		}
		var at position
		if err := json.Unmarshal(f.After, &at); err != nil {
			t.Fatal(err)
		}
		got = append(got, fmt.Sprintf("%d rows, cursor %q, drained %t", f.Batch.Len(), at.Cursor, f.Drained))
		f.Batch.Release()
	}
	want := []string{
		`2 rows, cursor "", drained false`,
		`2 rows, cursor "", drained false`,
		fmt.Sprintf(`%d rows, cursor "first", drained true`, 1+buckets), // each bucket receives the end of the snapshot
		`5 rows, cursor "second", drained true`,
	}
	if !slices.Equal(got, want) {
		t.Errorf("got fetches %q; want %q", got, want)
	}
}
