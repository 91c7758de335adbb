package savepoints

import (
	"context"
	"io"

	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// unpackedUID is the prefix of an unpacked archive's objects.
const unpackedUID = "unpacked"

// Unpacked is an archive whose objects are in a private store, so that its manifest can be read and changed.
type Unpacked struct {
	Graph    *jobgraph.Graph
	Manifest *snapshot.Manifest
	Blobs    blob.Store

	contents *contents
}

// Unpack verifies an archive and copies its objects into an empty store.
func Unpack(ctx context.Context, blobs blob.Store, in io.Reader) (*Unpacked, error) {
	staged, err := stage(ctx, blobs, unpackedUID, in)
	if err != nil {
		return nil, err
	}
	graph, err := migrate.DecodeGraph(staged.contents.graph)
	return &Unpacked{Graph: graph, Manifest: staged.manifest, Blobs: blobs, contents: staged.contents}, err
}

// Pack writes an archive of the current job graph and manifest.
func (u *Unpacked) Pack(ctx context.Context, out io.Writer) (err error) {
	c := *u.contents
	c.manifest, c.file = u.Manifest, migrate.TextOf(u.Graph, c.file) // the graph is encoded in today's format
	if c.graph, err = jobgraph.Encode(u.Graph); err != nil {
		return err
	}
	return writeArchive(ctx, out, u.Blobs, &c)
}
