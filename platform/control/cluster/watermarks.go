package cluster

import (
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// SourceID identifies a source within one run of its region.
type SourceID struct {
	UID      string
	Attempt  uint64 // in which the region started
	Operator string
}

// SourceProgress is how far the tasks of one or more workers have read a source. Workers exchange
// it through the leader, so that a partition without records can follow the other partitions.
type SourceProgress struct {
	SourceID
	Watermark int64  // the highest of any split
	Stored    int64  // when the record that raised Watermark was stored; 0 if unknown
	Records   uint64 // read in this attempt
	Workers   int    // in a Reply, the number of workers that contributed
}

// Reply is the leader's response to a Report.
type Reply struct {
	// Sources is the merged progress of the other workers, for the sources in the report.
	Sources []SourceProgress
	// Paused is the union of Report.Paused of the other workers.
	Paused []string
}

// exchange stores the source progress of a worker and returns that of the others. The caller holds d.mu.
func (d *Desk) exchange(epoch uint64, own []SourceProgress) []SourceProgress {
	if len(own) == 0 {
		delete(d.sources, epoch)
		return nil
	}
	reported := make(map[SourceID]SourceProgress, len(own))
	var out []SourceProgress
	for _, p := range own {
		reported[p.SourceID] = p
		merged := SourceProgress{SourceID: p.SourceID}
		for other, sources := range d.sources {
			theirs, ok := sources[p.SourceID]
			if !ok || other == epoch {
				continue
			}
			if merged.Workers == 0 || theirs.Watermark > merged.Watermark {
				merged.Watermark, merged.Stored = theirs.Watermark, theirs.Stored
			}
			merged.Records += theirs.Records
			merged.Workers++
		}
		if merged.Workers > 0 {
			out = append(out, merged)
		}
	}
	d.sources[epoch] = reported
	return out
}

// exchangePaused stores the paused jobs of a worker and returns those of the others. The caller holds d.mu.
func (d *Desk) exchangePaused(epoch uint64, own []string) (others []string) {
	delete(d.paused, epoch)
	for _, uids := range d.paused {
		others = append(others, uids...)
	}
	if len(own) > 0 {
		d.paused[epoch] = own
	}
	return others
}

// ReplyMessage returns the wire form of a reply.
func ReplyMessage(r Reply) *weirv1.ReportResponse {
	return &weirv1.ReportResponse{Sources: sourceMessages(r.Sources), Paused: r.Paused}
}

func sourceMessages(sources []SourceProgress) (out []*weirv1.SourceProgress) {
	for _, p := range sources {
		out = append(out, &weirv1.SourceProgress{
			Uid: p.UID, Attempt: p.Attempt, Operator: p.Operator, WatermarkMicros: p.Watermark, StoredMicros: p.Stored, Records: p.Records, Workers: uint32(p.Workers),
		})
	}
	return out
}

func sourcesOf(messages []*weirv1.SourceProgress) (out []SourceProgress) {
	for _, m := range messages {
		out = append(out, SourceProgress{
			SourceID:  SourceID{UID: m.GetUid(), Attempt: m.GetAttempt(), Operator: m.GetOperator()},
			Watermark: m.GetWatermarkMicros(), Stored: m.GetStoredMicros(), Records: m.GetRecords(), Workers: int(m.GetWorkers()),
		})
	}
	return out
}
