package groupagg

import (
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/record/batch"
)

// openExpiry prepares an updating aggregation for a state TTL, if it has one.
func (o *Operator) openExpiry() {
	if o.config.TTLMs == 0 {
		return
	}
	o.rows.Expiring = o.config.Changes
	if o.kept != nil {
		o.renewing = &aggfunc.Renewing{GroupMaps: o.kept}
	}
}

// skipExpired returns the rows of the current batch without the retractions for expired groups.
func (o *Operator) skipExpired(b *batch.Batch) (*aggfunc.Rows, error) {
	if !o.rows.Expiring {
		return &o.rows, nil
	}
	if err := o.set.RejectRetractions(&o.rows, b, o.ctx.Refuse); err != nil {
		return nil, err
	}
	rows, emptied := o.set.SkipExpired(&o.rows)
	if o.kept == nil {
		return rows, nil
	}
	for _, g := range emptied {
		if err := o.set.ClearAggregates(o.kept, g); err != nil {
			return nil, err
		}
	}
	return rows, nil
}

// writeAfter writes the new results. The values that they are computed from then expire with their group.
func (o *Operator) writeAfter(b *batch.Batch) error {
	if o.renewing == nil {
		return o.write(b, batch.UpdateAfter, o.rows.GroupMaps)
	}
	if err := o.write(b, batch.UpdateAfter, o.renewing); err != nil {
		return err
	}
	return o.renewing.Renew()
}
