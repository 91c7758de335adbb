package storecheck

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/base/durable"
)

// A single NATS server keeps a stream offline if the stream requires an API level that the server does not support. It then
// leaves the files alone, rejects all requests but a deletion, and names the level in its errors. While NATS starts, a damaged
// stream is therefore replaced with a placeholder whose required level is the description of the damage.

// asideDir contains the damaged streams while NATS starts. An empty file represents a missing directory.
const asideDir = "damaged-streams"

// Replace moves a stream aside, and puts a placeholder in its place until PutBack.
func Replace(dataDir string, s Store, cause string) error {
	aside := filepath.Join(dataDir, asideDir)
	if err := durable.MkdirAll(aside, 0o700); err != nil {
		return err
	}
	if s.Exists() {
		if err := move(string(s), filepath.Join(aside, s.Name())); err != nil {
			return err
		}
	} else if err := durable.Create(filepath.Join(aside, s.Name()), strings.NewReader(""), 0o600); err != nil {
		return err
	}
	text, err := json.Marshal(server.FileStreamInfo{StreamConfig: server.StreamConfig{
		Name: s.Name(), Storage: server.FileStorage, Replicas: 1,
		Metadata: map[string]string{server.JSRequiredLevelMetadataKey: "none (the stream is damaged: " + cause + ")"},
	}})
	if err == nil {
		err = os.MkdirAll(string(s), 0o700)
	}
	if err == nil {
		err = os.WriteFile(s.path(server.JetStreamMetaFile), text, 0o600)
	}
	if err != nil {
		return err
	}
	return os.WriteFile(s.path(server.JetStreamMetaFileSum), []byte(s.configSum(text)), 0o600)
}

// PutBack reverts all calls of Replace, including those of a process that has crashed.
func PutBack(dataDir string) error {
	aside := filepath.Join(dataDir, asideDir)
	entries, err := os.ReadDir(aside)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, e := range entries {
		s := Stream(dataDir, e.Name())
		for _, name := range []string{server.JetStreamMetaFile, server.JetStreamMetaFileSum, ""} {
			if s.exists(blockDir) { // it is not the placeholder, and the move fails
				break
			}
			if err := os.Remove(s.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		if path := filepath.Join(aside, e.Name()); e.Type().IsRegular() {
			err = errors.Join(syncIfExists(streamsDir(dataDir)), remove(path))
		} else {
			err = move(path, string(s))
		}
		if err != nil {
			return err
		}
	}
	return remove(aside)
}

func syncIfExists(dir string) error {
	if err := durable.SyncDir(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func move(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return errors.Join(durable.SyncDir(filepath.Dir(to)), durable.SyncDir(filepath.Dir(from)))
}

// discardedDir contains a store while it is being deleted.
const discardedDir = "discarded-replica"

// Discard deletes a store atomically, if it exists.
func Discard(dataDir string, s Store) error {
	discarded := filepath.Join(dataDir, discardedDir)
	if err := os.RemoveAll(discarded); err != nil || !s.Exists() {
		return err
	}
	if err := move(string(s), discarded); err != nil {
		return err
	}
	return os.RemoveAll(discarded)
}

// Retire moves a store to a new directory that nothing reads or deletes, and returns that directory.
func Retire(dataDir string, s Store) (string, error) {
	dir, err := os.MkdirTemp(dataDir, "retired-")
	if err == nil {
		err = durable.SyncDir(dataDir)
	}
	if err != nil {
		return "", err
	}
	return dir, move(string(s), filepath.Join(dir, s.Name()))
}
