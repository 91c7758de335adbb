package scheduler

import "github.com/weirstream/weir/raftmeta/catalog"

// idsPerSecond is more than a pipeline can use. Sinks recognize published output by its checkpoint ID, so a catalog that was
// restored from an older copy must not assign the IDs again that the original has used since. A new leader cannot tell a
// restore from downtime, and therefore skips this many IDs for each second since the pipeline's last checkpoint.
const idsPerSecond = 500

// reserve asks for the next range of checkpoint IDs. The job uses the last ReserveIDs of it.
func (c *Core) reserve(j *job) {
	count, since := uint64(ReserveIDs), j.p.Created
	if last := j.p.Job.Last; last != nil {
		since = last.Time
	}
	if j.ids == (catalog.Range{}) && since < c.ledSince {
		count += uint64(max(c.at()-since, 0) / (second / idsPerSecond))
	}
	j.reserving = true
	c.propose(forReserve, j.uid, &catalog.ReserveCheckpoints{At: c.at(), UID: j.uid, Count: min(count, catalog.MaxReservation)})
}
