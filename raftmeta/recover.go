package raftmeta

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// ErrNotLost is returned for an attempt to recover a cluster that has not lost its majority.
var ErrNotLost = errors.New("there is nothing to recover")

// Remains describes the directory of a stopped node.
type Remains struct {
	Members []Member
	Cluster string
	// Term, Entry and Written describe the newest Raft log entry. Among several nodes, the one with the highest term,
	// and then the highest entry, has lost the least.
	Term, Entry uint64
	Written     time.Time // zero if there is only a snapshot
}

// Inspect reads the directory of a stopped node.
func Inspect(dir string) (Remains, error) {
	f, err := openFolder(dir)
	if err != nil {
		return Remains{}, err
	}
	defer f.log.Close()
	return f.remains, nil
}

// Recover makes a node the only voter after the majority is permanently lost. It treats every entry
// of the node's Raft log as committed; see catalog.State.Recovered for the entries that it lacks.
// The other nodes must not restart with their old directories, because they would continue as the
// old cluster.
func Recover(dir, id string) (Remains, error) {
	f, err := openFolder(dir)
	if err != nil {
		return Remains{}, err
	}
	r := f.remains
	at := slices.IndexFunc(r.Members, func(m Member) bool { return m.ID == id })
	switch {
	case at < 0:
		err = fmt.Errorf("cannot recover %s: %w: %q is not a controller of this cluster; the controllers are %s", dir, ErrOptions, id, names(r.Members))
	case len(r.Members) == 1:
		err = fmt.Errorf("cannot recover %s: %w: %s is the only controller; start that controller instead", dir, ErrNotLost, id)
	default:
		config := raft.DefaultConfig()
		config.LocalID, config.Logger = raft.ServerID(id), f.logger
		_, nowhere := raft.NewInmemTransport("")
		alone := raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(id), Address: raft.ServerAddress(r.Members[at].Address)}}}
		err = raft.RecoverCluster(config, &survivor{newMachine(), id}, f.log, f.log, f.images, nowhere, alone)
		r.Members = []Member{{ID: id, Address: r.Members[at].Address, Voter: true}}
	}
	return r, errors.Join(err, f.log.Close())
}

// folder is the data directory of a stopped node.
type folder struct {
	log     *store
	images  *snapshotStore
	logger  hclog.Logger
	remains Remains
}

func openFolder(dir string) (*folder, error) {
	path := filepath.Join(dir, "raft.db")
	if _, err := os.Stat(path); err != nil {
		return nil, fmt.Errorf("cannot open the controller's data directory: %w", err) // opening it would create it
	}
	log, err := openLogStore(dir, func() bool { return false })
	if err != nil {
		return nil, err
	}
	f := &folder{log: log.store, logger: newLogger(slog.New(slog.DiscardHandler))}
	if err := f.look(dir); err != nil {
		return nil, errors.Join(err, log.Close())
	}
	return f, nil
}

// look reads the snapshot and the Raft log after it.
func (f *folder) look(dir string) (err error) {
	if f.images, err = openSnapshotStore(dir, f.logger); err != nil {
		return err
	}
	m := newMachine()
	if err := restore(f.images, m, f.log); err != nil {
		return err
	}
	var members raft.Configuration
	r := &f.remains
	if list, err := f.images.List(); err != nil {
		return err
	} else if len(list) > 0 {
		members, r.Entry, r.Term = list[0].Configuration, list[0].Index, list[0].Term
	}
	first, last, err := f.log.edges()
	for i := max(first, r.Entry+1); err == nil && i <= last && last > 0; i++ {
		var entry raft.Log
		if err = f.log.GetLog(i, &entry); err != nil {
			return err
		}
		switch entry.Type {
		case raft.LogConfiguration:
			members = raft.DecodeConfiguration(entry.Data)
		case raft.LogCommand:
			m.Apply(&entry)
		}
		r.Entry, r.Term, r.Written = entry.Index, entry.Term, entry.AppendedAt
	}
	r.Members, r.Cluster = membersOf(members), m.view.Load().Settings.ClusterID
	return errors.Join(err, m.failure())
}

func names(members []Member) string {
	text := ""
	for i, m := range members {
		if i > 0 {
			text += ", "
		}
		text += fmt.Sprintf("%s (%s)", m.ID, m.Address)
	}
	return text
}

// survivor is the state machine of a node that continues alone.
type survivor struct {
	*machine
	id string
}

// Snapshot implements raft.FSM.
func (s *survivor) Snapshot() (raft.FSMSnapshot, error) {
	if err := s.failure(); err != nil {
		return nil, err
	}
	return &image{s.view.Load().Recovered(s.id)}, nil
}
