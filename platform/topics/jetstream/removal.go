package jetstream

import (
	"context"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go"
)

// removalAnswer is the part of a stream's description that shows which messages were removed.
type removalAnswer struct {
	apiError
	Config struct {
		Replicas int `json:"num_replicas"`
	} `json:"config"`
	State struct {
		First   uint64   `json:"first_seq"`
		Last    uint64   `json:"last_seq"`
		Holes   int      `json:"num_deleted"`
		Deleted []uint64 `json:"deleted"`
		// Lost is set if the server found damaged files at its start.
		Lost *struct {
			Messages []uint64 `json:"msgs"`
		} `json:"lost"`
	} `json:"state"`
}

// removedAfter reports whether retention, a purge or a client has removed any message with a sequence above the given one.
func (t Topic) removedAfter(ctx context.Context, nc *nats.Conn, sequence uint64) (removed, replicated bool, err error) {
	ask := func(body any) (a removalAnswer, err error) {
		if err = request(ctx, nc, "STREAM.INFO."+t.Stream, body, &a); err == nil && a.Error != nil {
			err = a.Error
		}
		if err != nil {
			err = fmt.Errorf("cannot describe stream %s: %w", t.Stream, err)
		}
		return a, err
	}
	a, err := ask(nil)
	if err == nil && a.State.Holes > 0 && a.State.First <= sequence+1 && a.State.Last > sequence {
		a, err = ask(map[string]bool{"deleted_details": true})
	}
	if err == nil {
		archive, err := t.archiveFrom(ctx, nc, 0)
		if err != nil {
			return false, false, err
		}
		if archive != nil { // trimming keeps the marks
			a.State.First = archive.MarksFrom
		}
	}
	later := func(s uint64) bool { return s > sequence }
	damaged := a.State.Lost != nil && slices.ContainsFunc(a.State.Lost.Messages, later)
	return !damaged && (a.State.First > sequence+1 || slices.ContainsFunc(a.State.Deleted, later)), a.Config.Replicas > 1, err
}
