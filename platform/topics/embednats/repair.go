package embednats

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/weirstream/weir/platform/topics/embednats/filestore/storecheck"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/streamsync"
)

// Repaired is a stream that Repair has made usable.
type Repaired struct {
	Stream, Cause string
	// Missing has the sequences that the stream lacks.
	Missing []storecheck.Range
}

// StreamsDir returns the directory that contains the streams. It exists from the first start on, even without any stream.
func StreamsDir(dataDir string) string { return filepath.Dir(storecheck.EndsPath(dataDir)) }

// Repair makes the damaged streams in a data directory usable, without the records that are lost. The directory must not be in use.
// With dryRun, it only lists them. It skips replicas, which the server replaces with intact copies.
func Repair(dataDir string, dryRun bool) (repaired []Repaired, err error) {
	g := &storeGuard{dir: dataDir, log: newLogger(nil)}
	if IsClusterMember(dataDir) {
		g.options.Cluster = &Cluster{}
	}
	if err := errors.Join(storecheck.PutBack(dataDir), streamsync.ReplayJournal(dataDir, g.log.log)); err != nil {
		return nil, err
	}
	inventory := storecheck.LoadInventory(dataDir)
	damaged, err := g.check(inventory)
	if err != nil {
		return nil, err
	}
	for store, damage := range damaged { // each write of the inventory breaks its seal
		inventory.Keep(store, damage)
	}
	if !dryRun && len(damaged) > 0 { // the inventory and the notes replace the ends, which a repair makes obsolete
		if err := inventory.Write(dataDir); err != nil {
			return nil, err
		}
		if err := storecheck.RemoveEnds(dataDir); err != nil {
			return nil, err
		}
	}
	for _, store := range slices.Sorted(maps.Keys(damaged)) {
		if config, _ := store.Config(); g.options.Cluster != nil && (!store.IsStream() || config.Replicas != 1) {
			continue
		}
		r := Repaired{Stream: store.Name(), Cause: damaged[store].Cause}
		if _, valid := store.Config(); !valid && !storecheck.IsTopic(r.Stream) {
			r.Cause += "; after the repair, create the stream again with its earlier limits, which keeps its messages"
		}
		if !dryRun {
			if r.Missing, err = salvage(store, damaged[store], inventory[r.Stream]); err == nil {
				delete(inventory, r.Stream)
				err = inventory.Write(dataDir)
			}
			if err != nil {
				return repaired, fmt.Errorf("repair stream %s: %w", r.Stream, err)
			}
		}
		repaired = append(repaired, r)
	}
	return repaired, nil
}

func salvage(store storecheck.Store, damage *storecheck.Damage, listing *storecheck.Listing) (missing []storecheck.Range, err error) {
	if damage.Consumers != nil {
		for _, name := range damage.Consumers {
			err = errors.Join(err, store.RetireConsumer(name))
		}
		return nil, err
	}
	if !store.Exists() {
		if err := store.Recreate(damage); err != nil {
			return nil, err
		}
	}
	if listing == nil {
		return store.Salvage(0)
	}
	return store.Salvage(listing.Last)
}
