package raftmeta

import (
	"math/rand"
	"reflect"
	"testing"
	"testing/quick"

	"github.com/weirstream/weir/raftmeta/catalog"
)

// A leader and its followers must apply the same commands.
func TestCachedEntriesEqualDecodedEntries(t *testing.T) {
	var cache entryCache
	property := func(commits [3]catalog.CommitCheckpoints, grouped bool) bool {
		var entries [][]byte
		for i := range commits {
			commands := []catalog.Command{&commits[i]}
			if grouped {
				commands = append(commands, &catalog.CreateNamespace{Name: "other"})
			}
			entry, err := cache.encode(commands...)
			if err != nil {
				t.Fatal(err)
			}
			entries = append(entries, entry)
			clear(commits[i].Items)
		}
		for _, entry := range entries {
			got, err := cache.decode(entry)
			want, wantErr := catalog.DecodeEntry(entry)
			if err != nil || wantErr != nil || !reflect.DeepEqual(got, want) {
				return false
			}
		}
		return true
	}
	if err := quick.Check(property, &quick.Config{MaxCount: 50, Rand: rand.New(rand.NewSource(1))}); err != nil {
		t.Error(err)
	}
}
