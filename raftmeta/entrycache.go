package raftmeta

import (
	"bytes"
	"slices"
	"sync/atomic"

	"github.com/weirstream/weir/raftmeta/catalog"
)

// entryCache saves the leader from decoding the checkpoint commit that it has just encoded. Other commands are rare, and
// the catalog can keep references to their fields, so they are always decoded.
type entryCache struct{ last atomic.Pointer[encodedCommit] }

type encodedCommit struct {
	entry   []byte
	command catalog.CommitCheckpoints
}

// encode is catalog.EncodeEntry.
func (c *entryCache) encode(commands ...catalog.Command) ([]byte, error) {
	entry, err := catalog.EncodeEntry(commands...)
	if err != nil || len(commands) != 1 {
		return entry, err
	}
	if commit, ok := commands[0].(*catalog.CommitCheckpoints); ok {
		copied := *commit
		copied.Items = slices.Clone(commit.Items) // the proposer can stop waiting and reuse them
		c.last.Store(&encodedCommit{entry, copied})
	}
	return entry, nil
}

// decode is catalog.DecodeEntry.
func (c *entryCache) decode(entry []byte) ([]catalog.Command, error) {
	if last := c.last.Load(); last != nil && bytes.Equal(last.entry, entry) {
		return []catalog.Command{&last.command}, nil
	}
	return catalog.DecodeEntry(entry)
}
