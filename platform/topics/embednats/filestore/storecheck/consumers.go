package storecheck

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/base/durable"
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

// DurableConsumers returns the consumers that the inventory lists.
func (s Store) DurableConsumers() []string {
	return slices.DeleteFunc(s.consumers(), func(name string) bool {
		return !s.isDurable(name) || !s.exists(filepath.Join(consumersDir, name, consumerCopy))
	})
}

// CheckConsumers finds the consumers that RestoreConsumers had no copy for: those in a sealed inventory that are missing, and
// those with an empty state file, which NATS never writes.
func (c *Closed) CheckConsumers() error {
	names, listed := c.Store.consumers(), c.Listing != nil && (c.Listing.sealed || c.Listing.DamagedConsumers)
	if listed {
		names = c.Listing.Consumers
	}
	var damage *Damage
	for _, name := range names {
		var found *Damage
		dir := Store(c.Store.ConsumerDir(name))
		if _, err := c.Store.ConsumerConfig(name); listed && err != nil {
			found = damagef("the configuration in %s is missing or corrupt", dir)
		} else if info, err := os.Stat(dir.path(ConsumerState)); err == nil && info.Size() == 0 && c.Store.isDurable(name) {
			found = damagef("%s is empty", dir.path(ConsumerState))
		} else {
			continue
		}
		if damage == nil {
			damage = found
		} else {
			damage.Cause += "; " + found.Cause
		}
		damage.Consumers = append(damage.Consumers, name)
	}
	if damage == nil {
		return nil
	}
	return damage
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
