// Package storecheck finds damage in the files of embedded NATS. See ADR 200.
//
// NATS itself reports none. Its readers skip a record with a wrong checksum, and when it rebuilds an index, it cuts each block at
// the first such record and ignores missing blocks. The checks of this package therefore run before NATS opens a store, and when a
// reader may have skipped a record. They never modify a block; only Salvage does.
package storecheck

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/base/durable"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
)

// topicPrefix starts the name of each topic's stream.
const topicPrefix = "WEIR_"

// IsTopic reports whether a stream stores a topic. The catalog has its configuration, and its messages are rarely deleted
// out of order.
func IsTopic(stream string) bool { return strings.HasPrefix(stream, topicPrefix) }

// Store is the directory of a stream or of a Raft group.
type Store string

// Stream returns the store of a stream in a data directory.
func Stream(dataDir, name string) Store { return Store(filepath.Join(streamsDir(dataDir), name)) }

// Group returns the store of a Raft group in a data directory.
func Group(dataDir, name string) Store { return Store(filepath.Join(groupsDir(dataDir), name)) }

func streamsDir(dataDir string) string {
	return filepath.Join(dataDir, server.JetStreamStoreDir, server.DEFAULT_GLOBAL_ACCOUNT, "streams")
}

func groupsDir(dataDir string) string {
	return filepath.Join(dataDir, server.JetStreamStoreDir, server.DEFAULT_SYSTEM_ACCOUNT, "_js_")
}

// List returns the stores in a data directory. NATS would treat a directory that it cannot read as empty.
func List(dataDir string) (stores []Store, err error) {
	for _, dir := range []string{streamsDir(dataDir), groupsDir(dataDir)} {
		entries, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, e := range entries {
			if !e.Type().IsRegular() && !strings.HasPrefix(e.Name(), ".") { // a dot marks a stream that is being deleted
				stores = append(stores, Store(filepath.Join(dir, e.Name())))
			}
		}
	}
	return stores, nil
}

// Name returns the name of the stream or the group.
func (s Store) Name() string { return filepath.Base(string(s)) }

// IsStream reports whether the store is not that of a Raft group.
func (s Store) IsStream() bool { return filepath.Base(filepath.Dir(string(s))) == "streams" }

func (s Store) path(name string) string { return filepath.Join(string(s), name) }

const (
	blockDir  = "msgs"
	indexFile = blockDir + "/index.db"
)

func (s Store) blockPath(n uint64) string { return blockfile.Path(s.path(blockDir), n) }

// blocks returns the numbers of the blocks in ascending order.
func (s Store) blocks() (numbers []uint64, err error) {
	entries, err := os.ReadDir(s.path(blockDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, e := range entries {
		if n, ok := blockfile.Number(e.Name()); ok {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	return numbers, nil
}

// Exists reports whether the directory exists.
func (s Store) Exists() bool {
	_, err := os.Stat(string(s))
	return !errors.Is(err, fs.ErrNotExist)
}

func (s Store) exists(name string) bool {
	_, err := os.Stat(s.path(name))
	return err == nil
}

// Config returns the configuration of a stream, and whether NATS accepts it. A crash during a creation or an update also leaves
// a configuration that NATS ignores.
func (s Store) Config() (c server.StreamConfig, valid bool) {
	text, _ := os.ReadFile(s.path(server.JetStreamMetaFile)) // handled like an empty file
	sum, _ := os.ReadFile(s.path(server.JetStreamMetaFileSum))
	return c, json.Unmarshal(text, &c) == nil && string(sum) == s.configSum(text)
}

// RestoreConfig repairs a closed stream's configuration if that is provably intact. NATS completes an update from a staged file
// that matches the checksum. A changed configuration has an unrelated checksum, so a checksum that is missing, incomplete or
// wrong in one character is itself damaged.
func (s Store) RestoreConfig() error {
	if _, valid := s.Config(); valid {
		return nil
	}
	sum, _ := os.ReadFile(s.path(server.JetStreamMetaFileSum)) // handled like an empty file
	staged := s.path(server.JetStreamMetaFile + ".tmp")
	if text, err := os.ReadFile(staged); err == nil && string(sum) == s.configSum(text) {
		return move(staged, s.path(server.JetStreamMetaFile))
	}
	var c server.StreamConfig
	text, _ := os.ReadFile(s.path(server.JetStreamMetaFile)) // likewise
	want, wrong := s.configSum(text), 0
	for i := range min(len(sum), len(want)) {
		if sum[i] != want[i] {
			wrong++
		}
	}
	if damaged := wrong == 0 || wrong == 1 && len(sum) == len(want); !damaged || json.Unmarshal(text, &c) != nil || c.Name != s.Name() {
		return nil //nolint:nilerr // the checks report the configuration
	}
	return durable.Replace(s.path(server.JetStreamMetaFileSum), strings.NewReader(want), 0o600)
}

func (s Store) configSum(text []byte) string {
	h := blockfile.NewHash(s.Name())
	h.Write(text)
	return hex.EncodeToString(h.Sum(nil))
}

// Damage is the first defect that a check has found in a store.
type Damage struct {
	Cause string `json:"cause"`
	// Missing has sequences that the store should contain, if NATS may no longer know that they are lost.
	Missing Range `json:"missing,omitzero"`
	// Removed has a sequence of each block that was removed while NATS had the stream open.
	Removed []uint64 `json:"removed,omitempty"`
	// Last is a sequence that the stream has reached.
	Last uint64 `json:"last,omitempty"`
	// End is set if a crash was followed by the loss of messages that had been synced.
	End *End `json:"end,omitempty"`
	// Unlinked means that NATS may still be writing to a file that has been removed.
	Unlinked bool `json:"-"`
	// Consumers has the names of the damaged consumers, if the rest of the stream is intact.
	Consumers []string `json:"-"`
	// Denied means that the file may be intact, but the process has no permission to read it.
	Denied bool `json:"-"`
}

func (d *Damage) Error() string { return d.Cause }

func damagef(format string, args ...any) *Damage { return &Damage{Cause: fmt.Sprintf(format, args...)} }

// classify turns the errors that concern one file into a *Damage, but not those of the process, such as too many open files.
func classify(err error) error {
	denied := errors.Is(err, fs.ErrPermission)
	for _, errno := range []syscall.Errno{syscall.EIO, syscall.EBADMSG, syscall.EISDIR, syscall.ENOTDIR, syscall.ELOOP} {
		if denied || errors.Is(err, errno) {
			return &Damage{Cause: "cannot " + err.Error(), Denied: denied}
		}
	}
	return err
}

// Range is a range of sequences, including both ends.
type Range struct {
	From uint64 `json:"from"`
	To   uint64 `json:"to"`
}

func (r Range) String() string {
	if r.From == r.To {
		return fmt.Sprintf("message %d", r.From)
	}
	return fmt.Sprintf("messages %d to %d", r.From, r.To)
}

// without returns the parts of r that are not in the ascending ranges.
func (r Range) without(ranges []Range) (rest []Range) {
	for _, other := range ranges {
		if other.From > r.From && r.From <= r.To {
			rest = append(rest, Range{r.From, min(other.From-1, r.To)})
		}
		r.From = max(r.From, other.To+1)
	}
	if r.From <= r.To {
		rest = append(rest, r)
	}
	return rest
}
