package redis

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/connector"
)

// SourceConfig configures a Source.
type SourceConfig struct {
	Server     Server
	Stream     string
	Schema     *schema.Schema // each column is read from the field with its name
	Start      string         // earliest, latest, or the ID after which to start
	Bounded    bool
	CheckNames bool
	OnDataLost connector.LostPolicy
}

// The named start positions.
const (
	earliest = "earliest"
	latest   = "latest"
)

// Source reads a stream as a single split.
type Source struct{ cfg SourceConfig }

// NewSource returns a source that connects when its split is opened.
func NewSource(cfg SourceConfig) *Source { return &Source{cfg} }

// Splits returns the only split.
func (s *Source) Splits(context.Context) ([]connector.Split, error) {
	return []connector.Split{{ID: s.cfg.Stream}}, nil
}

// Close does nothing, because readers own the connections.
func (s *Source) Close() error { return nil }

// Open starts reading after a position.
func (s *Source) Open(ctx context.Context, _ connector.Split, after connector.Position) (connector.Reader, error) {
	r := &reader{Source: s, rows: database.NewRowReader("redis:"+s.cfg.Stream, s.cfg.Schema, nil), values: make([][]byte, s.cfg.Schema.Len())}
	for i := range s.cfg.Schema.Fields {
		r.rows.Columns = append(r.rows.Columns, newDecoder(&s.cfg.Schema.Fields[i].Type))
	}
	if after != nil {
		var p position
		err := json.Unmarshal(after, &p)
		if err == nil {
			r.at, err = parseEntry(p.Entry)
		}
		if err != nil {
			return nil, fmt.Errorf("%w: invalid position %s: %w", connector.ErrPermanent, after, err)
		}
		if p.Added != nil {
			r.added, r.counted = *p.Added, true
		}
	}
	err := outage.Retry(ctx, s.cfg.Server.Log, "read stream "+s.cfg.Stream, func() error {
		err := r.open(ctx, after == nil)
		if err != nil {
			r.client.close()
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("stream %s: %w", s.cfg.Stream, err)
	}
	return r, nil
}
