package equijoin

import "github.com/weirstream/weir/platform/store/state"

// remainsPresent reports whether the current row is stored both before and after its count changes by sign.
func (o *Operator) remainsPresent(own *side, slot state.Slot, sign int64) bool {
	return o.current(own, slot).count+min(sign, 0) > 0
}

// keepDuplicate changes the count of a right row without affecting any result; see Config.DistinctPartners. The row's
// own number of matches is required only with a TTL; see neverPaired.
func (o *Operator) keepDuplicate(own *side, slot state.Slot, sign int64) error {
	matches := int64(0)
	o.changeSign = 0
	if o.config.TTLMs != [sides]int64{} {
		if err := o.eachPartner(1, slot, own.row, func(*stored) error { matches++; return nil }); err != nil {
			return err
		}
	}
	return o.keep(own, slot, sign, matches)
}

// changedPairs implements pairing.weight.
func (o *Operator) changedPairs(partner *stored) int64 {
	if o.config.DistinctPartners && o.changedInput == 0 {
		return o.changeSign * min(partner.count, 1)
	}
	return o.changeSign * partner.count
}
