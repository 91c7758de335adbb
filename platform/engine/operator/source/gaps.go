package source

import "strings"

// storedGapPrefix starts the stored loss of a split that has skipped input. Other losses only prevent a replay.
const storedGapPrefix = "data_lost in split "

// SplitsWithGaps returns the number of the task's splits that have ever skipped input.
func (o *Operator) SplitsWithGaps() (n uint64) {
	for _, s := range o.splits {
		if strings.HasPrefix(s.Loss, storedGapPrefix) {
			n++
		}
	}
	return n
}
