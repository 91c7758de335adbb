package storecheck

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"hash/crc32"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/base/durable"
	"github.com/weirstream/weir/platform/store/embednats/blockfile"
)

const (
	consumersDir = "obs"
	// ConsumerState has a consumer's position. It has no checksum, and NATS treats an empty file like a new consumer.
	ConsumerState = "o.dat"
)

// ConsumerDir returns the directory of one of the stream's consumers.
func (s Store) ConsumerDir(name string) string { return filepath.Join(string(s), consumersDir, name) }

func (s Store) consumers() []string {
	entries, _ := os.ReadDir(s.path(consumersDir)) // CheckFiles reports an unreadable directory
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	return names
}

// StartedConsumers returns the consumers that have a stored position.
func (s Store) StartedConsumers() []string {
	return slices.DeleteFunc(s.consumers(), func(name string) bool {
		info, err := os.Stat(filepath.Join(s.ConsumerDir(name), ConsumerState))
		return err != nil || info.Size() == 0
	})
}

// isDurable returns false for an ephemeral consumer, and for one whose creation was interrupted.
func (s Store) isDurable(consumer string) bool {
	var config server.ConsumerConfig
	text, _ := os.ReadFile(filepath.Join(s.ConsumerDir(consumer), server.JetStreamMetaFile)) // handled like an empty file
	return json.Unmarshal(text, &config) == nil && (config.Durable != "" || config.InactiveThreshold <= 0)
}

// AddConsumers lists the durable consumers of a stream that Add has listed. It passes what changed after a time to sync.
func (l *Listing) AddConsumers(s Store, synced time.Time, sync func(path string) error) error {
	l.Consumers = map[string]map[string]*listedFile{}
	for _, name := range s.consumers() {
		dir, files := s.ConsumerDir(name), map[string]*listedFile{}
		if !s.isDurable(name) {
			continue
		}
		paths := []string{dir, filepath.Dir(dir)}
		for _, file := range []string{server.JetStreamMetaFile, ConsumerState} {
			path := filepath.Join(dir, file)
			if content, err := os.ReadFile(path); err == nil {
				files[file], paths = &listedFile{Size: int64(len(content)), CRC: new(crc32.ChecksumIEEE(content))}, append(paths, path)
			}
		}
		for _, path := range paths {
			if info, err := os.Stat(path); err == nil && info.ModTime().After(synced) {
				if err := sync(path); err != nil {
					return err
				}
			}
		}
		l.Consumers[name] = files
	}
	return nil
}

// CheckConsumers compares the consumers with a sealed inventory. It restores the checksum file of an intact configuration.
// Without that inventory, it finds the empty state files, which NATS never writes.
func (c *Closed) CheckConsumers() error {
	var listed map[string]map[string]*listedFile
	names := c.Store.consumers()
	if c.Listing != nil && (c.Listing.sealed || c.Listing.DamagedConsumers) {
		listed, names = c.Listing.Consumers, slices.Sorted(maps.Keys(c.Listing.Consumers))
	}
	var damage *Damage
	for _, name := range names {
		dir := Store(c.Store.ConsumerDir(name))
		err := classify(dir.compare(listed[name]))
		if info, statErr := os.Stat(dir.path(ConsumerState)); err == nil && statErr == nil && info.Size() == 0 && c.Store.isDurable(name) {
			err = damagef("%s is empty", dir.path(ConsumerState))
		}
		if err == nil && listed != nil {
			err = c.Store.restoreConsumerSum(name)
		}
		if found, ok := errors.AsType[*Damage](err); ok {
			if damage == nil {
				damage = found
			} else {
				damage.Cause += "; " + found.Cause
			}
			damage.Consumers = append(damage.Consumers, name)
		} else if err != nil {
			return err
		}
	}
	if damage == nil {
		return nil
	}
	return damage
}

// restoreConsumerSum writes a missing checksum file, without which NATS skips the consumer. NATS never reads that file.
func (s Store) restoreConsumerSum(name string) error {
	dir := Store(s.ConsumerDir(name))
	if dir.exists(server.JetStreamMetaFileSum) {
		return nil
	}
	text, err := os.ReadFile(dir.path(server.JetStreamMetaFile))
	if err != nil {
		return err
	}
	h := blockfile.NewHash(s.Name() + "/" + name)
	h.Write(text)
	return durable.Replace(dir.path(server.JetStreamMetaFileSum), strings.NewReader(hex.EncodeToString(h.Sum(nil))), 0o600)
}

// RetireConsumer moves a damaged consumer to the originals, so that its client can create it again.
func (s Store) RetireConsumer(name string) error {
	if err := durable.MkdirAll(s.path(originalsDir), 0o700); err != nil {
		return err
	}
	dir, err := os.MkdirTemp(s.path(originalsDir), "consumer-")
	if err == nil {
		err = move(s.ConsumerDir(name), filepath.Join(dir, name))
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
