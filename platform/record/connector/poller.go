package connector

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
)

// PollerKind describes how to detect new input for the sources of sleeping pipelines.
type PollerKind struct {
	// Requires names an option without which the source cannot be polled. It can be empty.
	Requires string
	// Place identifies the system to poll for a source with these options. Sources with the same value share a Poller.
	// It returns an empty string if the source cannot be polled.
	Place func(Env, Values) string
	// Open creates the Poller for these options. It sends no request.
	Open func(context.Context, Env, Values) (Poller, error)
}

// Poller polls one system for many sources together. It is safe for concurrent use.
type Poller interface {
	// News reports for each source whether a reader would find new records or lost data. After an error, the state of
	// all sources is unknown.
	News(ctx context.Context, of []*IdleSource) ([]bool, error)
	Close() error
}

// IdleSource is a source that is not currently being read.
type IdleSource struct {
	Options Values
	At      map[string]Position // the last positions of its splits
	Known   any                 // private state of the Poller
}

// PlaceOf returns a digest of the values of fields, for PollerKind.Place. Secrets cannot be read from it.
func PlaceOf(v Values, fields []Field) string {
	sum := sha256.New()
	for _, f := range fields {
		sum.Write([]byte(f.Name + "\x00" + v.Text(f.Name) + "\x00"))
	}
	return hex.EncodeToString(sum.Sum(nil))
}
