package connector

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
)

// LookoutKind describes how to detect new input for the sources of sleeping pipelines.
type LookoutKind struct {
	// Place names what is asked for a source with these options: those of one place share a
	// lookout. Empty: nobody can be asked for this one.
	Place func(Env, Values) string
	// Open makes the lookout of the place that these options name. It asks nothing yet.
	Open func(context.Context, Env, Values) (Lookout, error)
}

// Lookout polls one system for many sources together. It is safe for concurrent use.
type Lookout interface {
	// News tells for each source whether a reader would have something to do: to read, or to
	// find out that something is lost. An error says that nothing is known of any.
	News(ctx context.Context, of []*Left) ([]bool, error)
	Close() error
}

// Left is a source that is not currently being read.
type Left struct {
	Options Values
	At      map[string]Position // where its splits were left
	Known   any                 // what the lookout has made of them, for itself
}

// PlaceOf returns a digest of the values of fields, for LookoutKind.Place. Secrets cannot be read from it.
func PlaceOf(v Values, fields []Field) string {
	sum := sha256.New()
	for _, f := range fields {
		sum.Write([]byte(f.Name + "\x00" + v.Text(f.Name) + "\x00"))
	}
	return hex.EncodeToString(sum.Sum(nil))
}
