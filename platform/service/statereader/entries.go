package statereader

import (
	"context"

	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Entries visits an operator's entries in an inclusive range of key hashes, in order, as of the latest checkpoint. It
// returns catalog.ErrStale if that checkpoint is deleted meanwhile. An entry is valid until visit returns.
func (s *Service) Entries(ctx context.Context, uid, operator string, first, last uint64, visit func(state.Entry) error) error {
	p, ok := s.options.Node.View().Pipeline(uid)
	if !ok || p.Job.Last == nil {
		return nil
	}
	return s.gone(uid, p.Job.Last.ID, s.entries(ctx, p, operator, first, last, visit))
}

func (s *Service) entries(ctx context.Context, p *catalog.Pipeline, operator string, first, last uint64, visit func(state.Entry) error) error {
	m, err := snapshot.ReadManifest(ctx, s.options.Blobs, s.options.ManifestName(p.UID, *p.Job.Last), snapshot.Digest(p.Job.Last.Manifest))
	if err != nil {
		return err
	}
	const shift = 64 - snapshot.GroupBits
	reader, err := snapshot.OpenReader(ctx, s.options.Blobs, m, operator, snapshot.Groups{First: uint16(first >> shift), Last: uint16(last >> shift)})
	if err != nil {
		return err
	}
	return reader.Range(ctx, first, last, visit)
}
