package kafka

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
)

// noteRetractions implements rowdecoder.Config.Complete for checkRetractions.
func (r *reader) noteRetractions(record *format.Record, _ int, kinds []batch.Kind) error {
	if len(record.Key) == 0 && slices.ContainsFunc(kinds, batch.TakesBack) {
		r.unkeyedRetraction = true
	}
	return nil
}

// checkRetractions fails if the current fetch has a retraction without a record key, and another partition can contain its row.
// Weir's sink writes such a changelog to one partition.
func (r *reader) checkRetractions(ctx context.Context) error {
	if !r.unkeyedRetraction {
		return nil
	}
	r.unkeyedRetraction = false
	now, err := r.look(ctx)
	if partitions := now.high[r.cfg.Topic]; err == nil && len(partitions) > 1 && partitions[r.partition].Offset < r.pos.Offset {
		now, err = r.refresh(ctx) // the listing is older than the retraction
	}
	for partition, high := range now.high[r.cfg.Topic] {
		if err == nil && partition != r.partition && high.Offset > 0 {
			return fmt.Errorf("%w: a retraction in partition %d of topic %s has no record key, so it can overtake its row in partition %d "+
				"and leave an outdated row in the sink; declare the PRIMARY KEY of the source table, publish with a key, use a topic with one partition, "+
				"or set the option unordered_keys if all changes of a row are in one partition", connector.ErrPermanent, r.partition, r.cfg.Topic, partition)
		}
	}
	return err
}
