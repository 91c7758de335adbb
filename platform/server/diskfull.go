package server

import (
	"context"
	"maps"
	"path/filepath"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/diskspace"
	"github.com/weirstream/weir/platform/topics/embednats"
)

const (
	// minFreeBytes is the free space below which the disk counts as full. The embedded NATS requires as much to recover.
	minFreeBytes = 1 << 20
	// lowFreeBytes is the free space below which a stream's failure is attributed to the disk. A write that did not fit
	// can leave up to its own size free.
	lowFreeBytes = 32 << 20
	// diskCheckInterval is how long the result of a check is reused, if it has found more than ampleFreeBytes.
	diskCheckInterval = 50 * time.Millisecond
	ampleFreeBytes    = 1 << 30
	// A server of a cluster publishes its node ID on fullDiskSubject once per fullReportInterval while its disk is full.
	fullDiskSubject    = "$WEIR.FULL"
	fullReportInterval = 500 * time.Millisecond
	fullReportLifetime = 4 * fullReportInterval
)

// fullDisks reports whether the embedded NATS cannot store records because disks are full.
type fullDisks struct {
	mu          sync.Mutex // guards what follows
	checked     time.Time
	total, free int64                // of this process's disk
	others      map[string]time.Time // when each server of the cluster last reported a full disk
}

// ownDiskFull reports whether the disk of this process's NATS server is full. It is cheap enough for each request.
func (b *broker) ownDiskFull() bool {
	d := &b.fullDisks
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.free <= ampleFreeBytes || time.Since(d.checked) > diskCheckInterval {
		d.total, d.free = diskspace.Of(filepath.Join(b.options.DataDir, "nats"))
		d.checked = time.Now()
	}
	return d.total > 0 && (d.free < minFreeBytes || d.free < lowFreeBytes && b.embedded.Trouble() != "")
}

// diskFull reports whether the only disk is full, or whether full disks leave a cluster without a majority.
func (b *broker) diskFull() bool {
	own := b.ownDiskFull()
	if !b.options.clustersNATS() {
		return own
	}
	full, d := 0, &b.fullDisks
	if own {
		full++
	}
	d.mu.Lock()
	for _, at := range d.others {
		if time.Since(at) < fullReportLifetime {
			full++
		}
	}
	d.mu.Unlock()
	return full > 1 || full == 1 && b.embedded.Peers() < embednats.ClusterSize-1
}

// shareDiskState exchanges the reports of full disks with the other servers of a cluster, until ctx is canceled.
func (b *broker) shareDiskState(ctx context.Context) {
	if !b.options.clustersNATS() {
		return
	}
	d := &b.fullDisks
	reports, err := b.nats.conn.Subscribe(fullDiskSubject, func(m *nats.Msg) {
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.others == nil {
			d.others = map[string]time.Time{}
		}
		maps.DeleteFunc(d.others, func(_ string, at time.Time) bool { return time.Since(at) > fullReportLifetime })
		if name := string(m.Data); name != b.options.NodeID && len(d.others) < embednats.ClusterSize {
			d.others[name] = time.Now()
		}
	})
	if err != nil {
		b.log().Warn("cannot receive the disk state of the other servers", "error", err)
		return
	}
	defer func() { _ = reports.Unsubscribe() }() // fails only on a closed connection
	for backoff.Sleep(ctx, fullReportInterval) {
		if b.ownDiskFull() {
			_ = b.nats.conn.Publish(fullDiskSubject, []byte(b.options.NodeID)) // the report is repeated
		}
	}
}
