package source

import (
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/record/connector"
)

// RecordError identifies the record that failed the job. A restart would fail again.
type RecordError struct{ text string }

func (e *RecordError) Error() string { return e.text }

// UserFault marks the error as caused by the user, so that the job is not restarted.
func (e *RecordError) UserFault() bool { return true }

// reject handles records that cannot be decoded, as configured.
func (o *Operator) reject(s *split, rejected []connector.Rejected) error {
	o.placeholders.note(s, rejected)
	for _, r := range rejected {
		if r.Fatal {
			err := &RecordError{fmt.Sprintf("cannot continue past the record at %s: %s", r.Position, r.Reason)}
			if o.isCDC() {
				return operator.OrderlyFailure{Err: err}
			}
			return err
		}
		if err := o.guard.checkRecord(&r); err != nil {
			return err
		}
		if o.dead == nil && o.held() && o.isCDC() { // the replay has turned off dead letters, so the hint below would not help
			return &RecordError{fmt.Sprintf("cannot decode the replayed record at %s: %s", r.Position, r.Reason)}
		}
		if o.dead == nil {
			return &RecordError{fmt.Sprintf("cannot decode the record at %s (set errors: dead_letter to skip such records): %s", r.Position, r.Reason)}
		}
		o.ctx.Meter.DeadLetters.Add(1)
		raw := r.Record
		err := o.dead.At(r.Time).Partial(r.Reason, deadletter.Record{Topic: raw.Topic, Partition: raw.Partition, Sequence: raw.Sequence,
			Row: raw.Row, Key: raw.Key, Value: raw.Value, TimeMicros: raw.TimeMicros}, r.Missing)
		if err != nil {
			return err
		}
	}
	return nil
}
