package controller

import (
	"context"
	"crypto/sha256"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/objects"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Limits of keeping a failure's whole text.
const (
	maxFailureBytes = 64 << 10
	failureLimit    = 2 * time.Second // the job's next step waits for it no longer
)

// keepFailure stores the text of a failure that is too long for the catalog, and
// gives the command that names it. Without it a person sees only the beginning.
func (c *Controller) keepFailure(ctx context.Context, command catalog.Command) catalog.Command {
	var reason *catalog.JobError
	var uid string
	switch c := command.(type) {
	case *catalog.SetJobState:
		reason, uid = c.Error, c.UID
	case *catalog.TakeBack:
		reason, uid = c.Error, c.UID
	}
	if reason == nil || !reason.Evidence.IsZero() || !catalog.CutsError(reason.Text) {
		return command
	}
	text := strings.ToValidUTF8(reason.Text[:min(len(reason.Text), maxFailureBytes)], "?")
	digest := catalog.Digest(sha256.Sum256([]byte(text)))
	ctx, cancel := context.WithTimeout(ctx, failureLimit)
	defer cancel()
	if err := blob.PutContent(ctx, c.options.Blobs, objects.Failure(digest), []byte(text)); err != nil {
		c.options.Log.Warn("failed to store the full error message", "pipeline", uid, "text", text, "error", err)
		return command
	}
	// The core keeps what it has proposed: its command stays as it is.
	whole := *reason
	whole.Evidence = digest
	switch c := command.(type) {
	case *catalog.SetJobState:
		named := *c
		named.Error = &whole
		return &named
	case *catalog.TakeBack:
		named := *c
		named.Error = &whole
		return &named
	}
	return command
}
