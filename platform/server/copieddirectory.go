package server

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/url"
	"path"
	"time"

	"github.com/weirstream/weir/platform/base/dirorigin"
	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// A copy of a data directory names the same NATS streams and replication slots as the original, which may still be in use.
// The copy therefore deletes none of them until a takeover. Package dirorigin tells a copy from a move; see ADR 118.

const (
	takeoverHint = "if the original is permanently gone, run weir store claim --takeover"
	// restoreWarningPeriod is how long the restore of an older data directory is reported.
	restoreWarningPeriod = 24 * time.Hour
)

// openOrigin starts to track whether a controller's data directory is a copy.
func (own *ownership) openOrigin() error {
	o := dirorigin.Options{Run: rand.Text(), StoreID: storeID(own.options.BlobURL), Clock: own.options.Clock}
	if !own.nats.embedded {
		registry, err := newOriginRegistry(own.nats.conn, own.raft.clusterID, o.Run)
		if err != nil {
			return fmt.Errorf("cannot respond to copies of the data directory: %w", err)
		}
		o.Registry, o.RegistryID = registry, dirorigin.Digest(embednats.Public(own.options.NATSURL)+" "+own.options.NATSDomain)
	}
	own.origin = dirorigin.Open(own.options.DataDir, o)
	own.shutdown.do(stepOrigin, own.closeOrigin)
	return nil
}

// storeID identifies the objects that a --blob URL names, whatever its other options are.
func storeID(blobURL string) string {
	u, err := url.Parse(blobURL)
	if blobURL == "" || err != nil {
		return ""
	}
	return dirorigin.Digest(u.Scheme + " " + path.Join(u.Host, u.Path) + " " + u.Query().Get("endpoint"))
}

// singleController reports whether the data directory holds the only catalog. With several controllers, a copied
// directory is a member's new disk.
func (own *ownership) singleController() bool {
	members, err := own.raft.Members()
	return err != nil || len(members) == 1
}

// checkOrigin updates the status of the data directory. With renew, the original also outdates its existing copies. It
// reports whether the check was complete.
func (own *ownership) checkOrigin(ctx context.Context, renew bool) bool {
	ctx, cancel := context.WithTimeout(ctx, quickClaimTimeout)
	defer cancel()
	before := own.origin.Status()
	var err error
	switch {
	case !own.singleController():
		err = own.origin.Adopt()
	case own.raft.View().Settings.ClusterID == "":
	case renew:
		err = own.origin.Renew(ctx)
	default:
		err = own.origin.Check(ctx)
	}
	if err != nil { // neither a full disk nor an unavailable NATS may stop the server
		own.log().Debug("cannot check whether the data directory is a copy; the check will be retried", "error", err)
	}
	after := own.origin.Status()
	if before.Copy != nil && after.Copy == nil {
		own.log().Info("the data directory was moved or has replaced the original, and keeps the original's streams and replication slots")
	}
	if warning := own.restoreWarning(); warning != "" && before.Restore != after.Restore {
		own.log().Warn(warning)
	}
	return err == nil
}

// watchOrigin renews the directory's claim after the catalog has changed, and looks for new evidence while the directory
// counts as a copy. An idle original sends no request.
func (own *ownership) watchOrigin(ctx context.Context) {
	tick := time.NewTicker(sweepEvery)
	defer tick.Stop()
	for renewed := uint64(0); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if revision := own.raft.View().Revision; (revision != renewed || own.copiedCatalog() != nil) && own.checkOrigin(ctx, true) {
			renewed = revision
		}
	}
}

// renewOrigin outdates the copies that were made while the server ran.
func (own *ownership) renewOrigin() {
	if own.nats.conn.IsConnected() {
		own.checkOrigin(context.Background(), true)
	}
}

func (own *ownership) closeOrigin() {
	if err := own.origin.Close(); err != nil {
		own.log().Warn("cannot record the shutdown in the data directory", "error", err)
	}
}

// verifyOwner is called before an external resource is deleted. It returns an error if the store is foreign, and
// updates the result of copiedCatalog.
func (own *ownership) verifyOwner(ctx context.Context) error {
	own.checkOrigin(ctx, false)
	return own.verifyStore(ctx)
}

// copiedCatalog returns nil unless the whole catalog is a copy.
func (own *ownership) copiedCatalog() *dirorigin.Copy {
	if c := own.origin.Status().Copy; c != nil && own.singleController() {
		return c
	}
	return nil
}

// yieldsStore reports whether the running original uses the same object store.
func (own *ownership) yieldsStore() bool {
	return own.origin.Status().YieldsStore && own.singleController()
}

// streamOwner returns the IDs that mark this cluster's streams. The embedded NATS is copied together with the catalog.
func (own *ownership) streamOwner() topics.Owner {
	o := topics.Owner{ID: own.raft.View().Settings.ClusterID}
	if c := own.copiedCatalog(); c != nil && !own.nats.embedded {
		o.ID, o.CopiedAt = o.ID+"/"+c.ID, c.Detected
	} else if former := own.origin.Status().FormerID; former != "" {
		o.FormerID = o.ID + "/" + former
	}
	return o
}

// checkSharedLog returns an error if the checkpoint log may also be that of the original, whose objects look like garbage here.
func (own *ownership) checkSharedLog() error {
	if !own.nats.embedded && own.copiedCatalog() != nil {
		return errors.New("the checkpoint log is read-only, because the data directory is a copy; " + takeoverHint)
	}
	return nil
}

// checkInherited returns an error if the pipeline also exists in the directory that this one is a copy of.
func (own *ownership) checkInherited(p *catalog.Pipeline) error {
	if c := own.copiedCatalog(); c != nil && time.UnixMicro(p.Created).Before(c.Detected) {
		return errors.New("the data directory is a copy, and the original may still use these resources")
	}
	return nil
}

// restoreWarning returns an empty string unless the data directory has recently replaced a newer one.
func (own *ownership) restoreWarning() string {
	r := own.origin.Status().Restore
	if r == nil || own.options.Clock().Sub(r.Detected) > restoreWarningPeriod || !own.singleController() {
		return ""
	}
	const effect = "pipelines continue from their older checkpoints, and fail if an exactly-once sink already contains later output"
	at := r.Detected.UTC().Format(time.RFC3339)
	if r.Proven {
		return fmt.Sprintf("the data directory was restored from an older copy (detected at %s); %s", at, effect)
	}
	return fmt.Sprintf("the data directory was replaced (detected at %s); if it was restored from an older copy, %s", at, effect)
}

// withOriginFindings adds warnings to a check if the data directory is a copy or was restored.
func (own *ownership) withOriginFindings(check rpc.Check) rpc.Check {
	do := check.Do
	check.Do = func(ctx context.Context) ([]rpc.Finding, error) {
		if own.copiedCatalog() != nil {
			own.checkOrigin(ctx, false)
		}
		findings, err := do(ctx)
		if c := own.copiedCatalog(); c != nil {
			cause, hint := "is a copy, and the original has run since the copy was made", takeoverHint
			if !c.Confirmed {
				cause = "was copied or moved from " + c.Origin.Path + ", and the original may still be in use"
				hint = "after a move, remove the old directory; " + hint
			}
			text := "the data directory " + cause + ", so this server does not delete the original's external NATS streams and replication slots"
			findings = append(findings, rpc.Finding{Severity: rpc.Warning, Text: text, Hint: hint})
		}
		if warning := own.restoreWarning(); warning != "" {
			findings = append(findings, rpc.Finding{Severity: rpc.Warning, Text: warning, Hint: "check at-least-once destinations for duplicates; this warning ends after 24 hours"})
		}
		return findings, err
	}
	return check
}
