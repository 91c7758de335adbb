// Package baseline runs Raft without a catalog, as a lower bound for benchmarks. It cannot recover.
package baseline

import (
	"errors"
	"io"

	"github.com/hashicorp/raft"

	"github.com/weirstream/weir/raftmeta/journal"
)

// Start returns the leader of a single-node cluster that syncs its entries to a journal and has no state.
func Start(path string) (*raft.Raft, error) {
	config := raft.DefaultConfig()
	config.LocalID, config.LogOutput = "minimal", io.Discard
	address, transport := raft.NewInmemTransport("")
	log := journaledLog{raft.NewInmemStore(), journal.NewWriter(path)}
	node, err := raft.NewRaft(config, noState{}, log, log, raft.NewDiscardSnapshotStore(), transport)
	if err != nil {
		return nil, err
	}
	if err := node.BootstrapCluster(raft.Configuration{Servers: []raft.Server{{ID: config.LocalID, Address: address}}}).Error(); err != nil {
		return nil, err
	}
	<-node.LeaderCh()
	return node, nil
}

type journaledLog struct {
	*raft.InmemStore
	journal *journal.Writer
}

func (l journaledLog) StoreLogs(entries []*raft.Log) error {
	for _, entry := range entries {
		if entry.Type != raft.LogCommand {
			continue
		}
		if err := l.journal.Append(entry.Data); err != nil {
			return err
		}
	}
	return l.InmemStore.StoreLogs(entries)
}

type noState struct{}

func (noState) Apply(*raft.Log) any                 { return nil }
func (noState) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.ErrUnsupported }
func (noState) Restore(io.ReadCloser) error         { return errors.ErrUnsupported }
