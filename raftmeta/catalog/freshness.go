package catalog

// Freshness is the setting of a pipeline that contains only materialized tables. Their views may lag, so new input does
// not wake the sleeping job immediately, and one run processes the input of a whole interval.
type Freshness struct {
	// Ms is how far the views may lag behind their input. With 0, any input wakes the job.
	Ms int64 `json:"ms"`
	// OnePass is set if the job sleeps as soon as it has read its backlog, even if more input has arrived.
	OnePass bool `json:"pass,omitempty"`
}

// Freshness returns the setting that is in effect. A backfill runs continuously.
func (p *Pipeline) Freshness() Freshness {
	if p.Hidden() || p.Current.SleepMs == 0 {
		return Freshness{}
	}
	return p.Current.Freshness
}
