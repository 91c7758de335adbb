package deploy

import (
	"bytes"
	"context"
	"fmt"

	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// originComment returns the comment that ends a stored script and identifies the script before inference. It is empty if
// nothing was inferred.
func originComment(script, inferred []byte) string {
	if bytes.Equal(script, inferred) {
		return ""
	}
	return fmt.Sprintf("\n-- Digest of the script without inferred columns: %.16s\n", jobgraph.DigestOf(script))
}

// compareOrigins sets p.sameScript.
func (s *Service) compareOrigins(ctx context.Context, p *planned, origin string) error {
	if origin == "" || p.old == nil {
		return nil
	}
	running, err := s.ReadObject(ctx, objects.File(p.old.Current.Spec), p.old.Current.Spec)
	p.sameScript = bytes.HasSuffix(running, []byte(origin))
	return err
}

// recomputesAll reports whether the user's file is unchanged, so that --backfill applies to all results.
func (p *planned) recomputesAll() bool { return p.sameScript || p.sameDefinition() }
