package metamorphic

import (
	"slices"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/changelog/retractioncheck"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/proof/metamorphic/scenario"
)

// deadLetters counts the dead letters of a run. A retraction that closes an error counts as -1.
type deadLetters struct {
	undecodable map[[2]string]int // by operator and topic
	unmatched   int               // retractions
	retractable int               // other errors in changelogs
	permanent   int
	example     string // the reason of one of the last two kinds
}

func (r *workerRun) deadLetters() deadLetters {
	found := deadLetters{undecodable: map[[2]string]int{}}
	field := func(row model.Row, name string) model.Value { return row[deadletter.Schema.Index(name)] }
	for _, letter := range r.destination(planner.DeadLetterTopic(names.Pipeline())).written() {
		key, _ := field(letter.Row, "key").(model.Binary)
		reason, decoded, count := field(letter.Row, "reason").(string), field(letter.Row, "decoded") == true, 1
		id, closes := deadletter.ErrorID([]byte(key), decoded)
		if closes {
			count = -1
		}
		switch {
		case !decoded:
			found.undecodable[[2]string{field(letter.Row, "operator").(string), field(letter.Row, "topic").(string)}]++
		case reason == retractioncheck.Reason:
			found.unmatched += count
		case id != "":
			found.retractable, found.example = found.retractable+count, reason
		default:
			found.permanent, found.example = found.permanent+1, reason
		}
	}
	return found
}

// checkDeadLetters requires a dead letter for each invalid record, unmatched delete and row that has overflowed, and no others
// unless a row can fail.
func (r *workerRun) checkDeadLetters() *failure {
	got, ev := r.deadLetters(), r.c.Evaluator(time.Now(), functions())
	ev.Events = append(ev.Events, r.deletions...)
	canFail, overflowed := false, 0
	for _, q := range r.c.Queries {
		some, rows := ev.Overflows(q.Relation)
		canFail = canFail || some || q.Relation.CanFail() || q.Output == scenario.UpsertSink // an intermediate key can be NULL
		if q.Specified(ev) && !q.ReadsClock() {
			overflowed = max(overflowed, rows) // queries can share an operator
		}
	}
	// An edit can split an operator that two queries share, or move a condition, and expired state loses changes.
	isExact := r.c.Options.TTL == "" && !slices.ContainsFunc(r.c.Steps, func(s scenario.Step) bool { return s.Action == scenario.Respell || s.Action == scenario.Forget })
	switch errors := got.retractable + got.permanent; {
	case !canFail && got.example != "" && (r.c.Options.Wraps || isExact && errors != 0):
		return failf("dead letter: "+generatedNames.ReplaceAllString(got.example, "#"), "%+v", got)
	case isExact && got.retractable < 0:
		return failf("unmatched retraction of an error", "%d more errors were closed than opened", -got.retractable)
	case isExact && errors < overflowed:
		return failf("missing dead letters", "%d rows have overflowed, but there are %d dead letters", overflowed, errors)
	}
	for source, n := range got.undecodable {
		if n != r.bad[source[1]] {
			return failf("wrong number of dead letters", "%s has %d, want %d", source[0], n, r.bad[source[1]])
		}
	}
	want := 0
	for range physical.Nodes[retractioncheck.Config](r.graph) {
		want += r.unmatched
	}
	if got.unmatched < want || got.unmatched > want && !r.c.Options.Keyless { // the order of equal rows is then unknown
		return failf("wrong number of unmatched deletes", "got %d dead letters, want %d", got.unmatched, want)
	}
	return nil
}
