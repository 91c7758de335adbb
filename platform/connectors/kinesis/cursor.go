package kinesis

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
)

// cursor fetches the records of one shard in order and detects records that expired before they were read.
//
// Sequence numbers are not consecutive, so a gap cannot be seen in them. Instead, a new iterator starts at the last
// record that was read. If that record still exists, so do all later ones. If it has expired, nothing was lost only if
// the shard is known to have had no newer record at a time that is still within the retention period.
type cursor struct {
	client    *client
	shard     string
	retention time.Duration // zero until it is needed
	at        place         // after the last record that was fetched
	iterator  string        // empty if a new one is required
	verifying bool          // the iterator starts at the record at.After, which has not been returned yet
	limit     int           // the most records of a page; 0 means maxRecords
}

// checkInterval is the resolution of place.Checked. An idle shard changes its position this often.
const checkInterval = 10 * time.Minute

// next returns the next page. lost is not nil if records before it may have expired.
func (c *cursor) next(ctx context.Context) (p page, lost *connector.DataLost, err error) {
	if c.iterator == "" {
		from := c.at
		c.at.latest = false // a second LATEST iterator would skip the records that arrived in between
		if c.iterator, err = c.client.iterator(ctx, c.shard, from); err != nil {
			return p, nil, err
		}
		c.verifying = true
	}
	if p, err = c.client.records(ctx, c.iterator, cmp.Or(c.limit, maxRecords)); err != nil {
		if !hasCode(err, throughputExceeded, limitExceeded) {
			c.iterator = ""
		}
		return p, nil, err
	}
	if c.retention == 0 && c.needsRetention(&p) {
		limits, err := c.client.limits(ctx)
		if err != nil {
			return p, nil, err // the iterator returns the page again
		}
		c.retention = limits.retention
	}
	c.iterator = p.next
	horizon := p.at.Add(-cmp.Or(c.retention, defaultLimits.retention)).UnixMilli()
	if c.verifying {
		fresh := slices.IndexFunc(p.records, func(r record) bool { return compareSequences(r.SequenceNumber, c.at.After) > 0 })
		if fresh < 0 {
			fresh = len(p.records)
		}
		c.verifying = len(p.records) == 0 && p.behind // an empty page proves nothing
		if fresh == 0 && !c.verifying {
			lost = c.expired(horizon)
		}
		p.records = p.records[fresh:]
	}
	if n := len(p.records); n > 0 {
		c.at = after(&p.records[n-1])
		if c.at.Arrived < horizon && p.behind { // expiration may overtake the iterator, which would skip silently
			c.iterator = ""
		}
	}
	if !p.behind {
		c.at.Checked = p.at.Truncate(checkInterval).UnixMilli()
	}
	return p, lost, nil
}

// needsRetention reports whether the stream's retention period affects how a page is judged.
func (c *cursor) needsRetention(p *page) bool {
	horizon := p.at.Add(-defaultLimits.retention).UnixMilli()
	old := func(millis int64) bool { return millis != 0 && millis < horizon }
	return old(c.at.Arrived) || old(c.at.Checked) || len(p.records) > 0 && old(p.records[0].ArrivalMillis)
}

// expired decides whether records may have been lost, given that the shard no longer has the last record that was read.
// Records that arrived before horizon are outside the retention period.
func (c *cursor) expired(horizon int64) *connector.DataLost {
	complete := max(c.at.Arrived, c.at.Checked)
	switch {
	case complete == 0: // nothing was read yet, or the position has no times
		return nil
	case c.at.Arrived >= horizon:
		return &connector.DataLost{Split: c.shard, Reason: fmt.Sprintf("the last record that was read (%s) is no longer in the shard, so later records may be missing too", c.at.After)}
	case complete < horizon:
		return &connector.DataLost{Split: c.shard, Reason: fmt.Sprintf("records may have expired: the shard was read up to %s, and the retention period is %s",
			time.UnixMilli(complete).UTC().Format(time.RFC3339), c.retention)}
	}
	return nil
}

// after returns the position that follows a record.
func after(r *record) place { return place{After: r.SequenceNumber, Arrived: r.ArrivalMillis} }

// compareSequences compares two sequence numbers, which are decimal integers of any length.
func compareSequences(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) }
