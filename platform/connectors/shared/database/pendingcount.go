package database

import (
	"context"
	"strconv"
)

// CountPending implements connector.SinkHooks.CountPending.
func (s *Sink) CountPending(ctx context.Context, pipeline string) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	store, ok := s.to.Link.(PendingStore)
	if !ok {
		return 0, nil
	}
	s.pending = &pendingTable{PendingStore: store, pipeline: pipeline}
	defer s.to.Close()
	if err := s.to.Open(ctx); err != nil {
		return 0, err
	}
	if usable, err := store.HasPendingTable(ctx); err != nil || !usable {
		return 0, err
	}
	rows, err := store.Query(ctx, "SELECT COUNT(*) FROM "+store.PendingTable()+" WHERE owner LIKE '"+s.ownerPrefix()+"%'")
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(string(rows[0][0]))
}
