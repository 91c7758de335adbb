package batch

// sharedRows is the size of the largest batch that shares its zeros with others, so that it does not have to write them.
const sharedRows = 4096

var (
	zeroTimes [sharedRows]int64
	zeroRows  [sharedRows]int32
)

// ZeroTimes sets the event time of all rows to 0. Times must not be modified afterward.
func (b *Batch) ZeroTimes() {
	if b.rows > sharedRows {
		clear(b.MakeTimes())
		return
	}
	b.Times = zeroTimes[:b.rows:b.rows]
}
