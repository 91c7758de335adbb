package omissions

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
)

// MaxPeriods bounds History.Periods. The newest ones are kept.
const MaxPeriods = 256

// History identifies the dead letters of one task whose records are missing from a checkpoint. See ADR 154.
type History struct {
	// Periods exclude the dead letters that a recovery or a restore has undone. They are sorted.
	Periods  []Period  `json:"periods,omitempty"`
	Replayed []IDRange `json:"replayed,omitempty"` // sorted and disjoint
}

// Period contains the times of the dead letters from one run of a task.
type Period struct {
	From        int64 `json:"f"`
	To          int64 `json:"t"`
	Parallelism int   `json:"p"`
}

// IDRange is an inclusive range of dead-letter IDs.
type IDRange struct {
	Topic uint64 `json:"i"` // the incarnation of the dead-letter topic
	First uint64 `json:"f"`
	Last  uint64 `json:"l"`
}

// TaskName returns a key of Entry.Tasks. A backfill has another name than the pipeline that runs next to it.
func TaskName(pipeline string, task int) string { return pipeline + "/" + strconv.Itoa(task) }

// PeriodAt returns the period that contains a time.
func (h History) PeriodAt(time int64) (Period, bool) {
	for _, p := range h.Periods {
		if p.From <= time && time <= p.To {
			return p, true
		}
	}
	return Period{}, false
}

// HasReplayed reports whether the last dead letter of a range was replayed.
func (h History) HasReplayed(ids IDRange) bool {
	return slices.ContainsFunc(h.Replayed, func(r IDRange) bool { return r.Topic == ids.Topic && r.First <= ids.Last && ids.Last <= r.Last })
}

// mergeHistories does not modify its arguments.
func mergeHistories(a, b map[string]History) map[string]History {
	if len(a) == 0 {
		return b
	}
	sum := maps.Clone(a)
	for task, h := range b {
		periods, ranges := slices.Concat(a[task].Periods, h.Periods), slices.Concat(a[task].Replayed, h.Replayed)
		slices.SortFunc(periods, func(a, b Period) int { return cmp.Compare(a.From, b.From) })
		slices.SortFunc(ranges, func(a, b IDRange) int { return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.First, b.First)) })
		joined := ranges[:0]
		for _, r := range ranges {
			if n := len(joined) - 1; n >= 0 && joined[n].Topic == r.Topic && r.First <= joined[n].Last+1 {
				joined[n].Last = max(joined[n].Last, r.Last)
			} else {
				joined = append(joined, r)
			}
		}
		sum[task] = History{periods[max(len(periods)-MaxPeriods, 0):], joined}
	}
	return sum
}

// Excludes reports whether a dead letter is known not to belong to the checkpoint's history.
func (t Tally) Excludes(operator, task string, time int64) bool {
	h := t[operator].Tasks[task]
	_, recorded := h.PeriodAt(time)
	_, trimmed := t[overflowID]
	return !recorded && !trimmed && (len(h.Periods) < MaxPeriods || time > h.Periods[0].From)
}
