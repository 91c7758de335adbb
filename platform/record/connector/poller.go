package connector

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
)

// LookoutKind describes how to detect new input for the sources of sleeping pipelines.
type LookoutKind struct {
	// Place identifies the system to poll for a source with these options. Sources with the same value share a Lookout.
	// It returns an empty string if the source cannot be polled.
	Place func(Env, Values) string
	// Open creates the Lookout for these options. It sends no request.
	Open func(context.Context, Env, Values) (Lookout, error)
}

// Lookout polls one system for many sources together. It is safe for concurrent use.
type Lookout interface {
	// News reports for each source whether a reader would find new records or lost data. After an error, the state of
	// all sources is unknown.
	News(ctx context.Context, of []*Left) ([]bool, error)
	Close() error
}

// Left is a source that is not currently being read.
type Left struct {
	Options Values
	At      map[string]Position // the last positions of its splits
	Known   any                 // private state of the Lookout
}

// PlaceOf returns a digest of the values of fields, for LookoutKind.Place. Secrets cannot be read from it.
func PlaceOf(v Values, fields []Field) string {
	sum := sha256.New()
	for _, f := range fields {
		sum.Write([]byte(f.Name + "\x00" + v.Text(f.Name) + "\x00"))
	}
	return hex.EncodeToString(sum.Sum(nil))
}
