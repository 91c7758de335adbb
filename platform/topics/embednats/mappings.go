package embednats

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"sync"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/base/durable"
)

// mappingsFile holds a JSON object of destinations by source subject. The mappings are stored so that they apply before
// the first client connects: a client that reconnects immediately sends its buffered messages.
const mappingsFile = "mappings.json"

// mappings are the subject mappings of the server's account.
type mappings struct {
	path string

	mu      sync.Mutex
	account *server.Account
	stored  map[string]string
}

func loadMappings(dir string) (*mappings, error) {
	m := &mappings{path: filepath.Join(dir, mappingsFile), stored: map[string]string{}}
	data, err := os.ReadFile(m.path)
	if errors.Is(err, fs.ErrNotExist) {
		return m, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &m.stored)
	}
	return m, m.loadError(err)
}

// attach applies the mappings to the account of a new server.
func (m *mappings) attach(account *server.Account) (err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.account = account
	for source, destination := range m.stored {
		err = errors.Join(err, account.AddMapping(source, destination))
	}
	return m.loadError(err)
}

func (m *mappings) loadError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("cannot load subject mappings from %s: %w; delete the file to recreate it from the catalog", m.path, err)
}

// SetMapping durably maps the subjects that match source. An empty destination removes the mapping.
func (s *Server) SetMapping(source, destination string) error {
	if err := s.mappings.set(source, destination); err != nil {
		return fmt.Errorf("cannot map subject %s: %w", source, err)
	}
	return nil
}

// SetMappings replaces all mappings with the given destinations by source.
func (s *Server) SetMappings(all map[string]string) (err error) {
	s.mappings.mu.Lock()
	stored := s.mappings.stored // replaced, but never modified
	s.mappings.mu.Unlock()
	for _, sources := range []map[string]string{stored, all} {
		for source := range sources {
			err = errors.Join(err, s.SetMapping(source, all[source]))
		}
	}
	return err
}

func (m *mappings) set(source, destination string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.stored[source] == destination {
		return nil
	}
	next := map[string]string{}
	maps.Copy(next, m.stored)
	if next[source] = destination; destination == "" {
		delete(next, source)
	}
	if err := m.save(next); err != nil {
		return err
	}
	m.stored = next
	if destination == "" {
		m.account.RemoveMapping(source)
		return nil
	}
	return m.account.AddMapping(source, destination)
}

func (m *mappings) save(all map[string]string) error {
	data, err := json.Marshal(all)
	if err != nil {
		return err
	}
	return durable.Replace(m.path, bytes.NewReader(data), 0o600)
}
