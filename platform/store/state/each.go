package state

import "time"

const (
	eachAtOnce = 1024
	eachPause  = time.Millisecond
)

// Each visits every live key; the visitor may write or clear it. Only some keys are in memory at a time, so Each works
// for state of any size. Expiration uses the time of the last Advance.
func Each(b Backend, clock func() int64, visit func(Slot) error) error {
	var keys Keys
	var hashes []uint64
	var slots []Slot
	for place := (Place{}); !place.End; {
		keys.Bytes, keys.Offsets, hashes = keys.Bytes[:0], append(keys.Offsets[:0], 0), hashes[:0]
		next := b.Walk(place, func(s Slot) bool {
			key, hash := b.Key(s)
			keys.Bytes, hashes = append(keys.Bytes, key...), append(hashes, hash)
			keys.Offsets = append(keys.Offsets, int32(len(keys.Bytes)))
			return len(hashes) < eachAtOnce
		})
		if next == place { // files are still being written or read
			if r, ok := b.(Restoring); ok {
				r.Step(eachPause)
			}
			b.Advance(clock())
			time.Sleep(eachPause)
			continue
		}
		place = next
		slots = b.Resolve(keys, hashes, slots[:0])
		for _, s := range slots {
			if err := visit(s); err != nil {
				return err
			}
		}
		b.Advance(clock())
	}
	return nil
}
