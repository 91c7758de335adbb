package controller

import (
	"sync"
	"time"

	"github.com/weirstream/weir/raftmeta/catalog"
)

// Report is what is known of a pipeline's last checkpoint beyond the catalog.
type Report struct {
	ID         uint64
	Triggered  time.Time
	Took       time.Duration // from trigger to commit
	SizeBytes  int64         // what it added
	TotalBytes int64         // what its manifest names
	Align      time.Duration
	Freeze     time.Duration

	attempt uint64
	// NoOmissions is set if the manifest is known to contain no counts of missing rows.
	NoOmissions bool
}

// history keeps one report a pipeline. It is lost with the leader, like all that
// only people look at.
type history struct {
	mu      sync.Mutex // guards what follows
	pending map[string]Report
	reports map[string]Report
	tallies map[string]*Tally
}

// Tally counts a pipeline's checkpoints since this process began to lead.
type Tally struct {
	Committed, Failed uint64
	Seconds           float64
	Within            [len(TallyBounds)]uint64 // how many took no longer than each of TallyBounds
}

// TallyBounds are seconds from trigger to commit.
var TallyBounds = [...]float64{0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300}

func (h *history) tally(uid string) *Tally {
	t := h.tallies[uid]
	if t == nil {
		t = new(Tally)
		h.tallies[uid] = t
	}
	return t
}

func (h *history) triggered(uid string, attempt, id uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.pending == nil {
		h.pending = map[string]Report{}
	}
	last, open := h.pending[uid]
	if open && last.attempt != attempt {
		h.tally(uid).Failed++ // its attempt ended before it was complete
	}
	if !open || last.ID != id || last.attempt != attempt { // a trigger may be given again
		h.pending[uid] = Report{ID: id, Triggered: time.Now(), attempt: attempt}
	}
}

func (h *history) note(uid string, id uint64, change func(*Report)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if r, ok := h.pending[uid]; ok && r.ID == id {
		change(&r)
		h.pending[uid] = r
	}
}

// dropped forgets a checkpoint that was not needed.
func (h *history) dropped(uid string, id uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.pending[uid].ID == id {
		delete(h.pending, uid)
	}
}

func (h *history) committed(c *catalog.CommitCheckpoints) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, item := range c.Items {
		if r, ok := h.pending[item.UID]; ok && r.ID == item.ID {
			r.Took = time.Since(r.Triggered)
			h.reports[item.UID] = r
			t := h.tally(item.UID)
			t.Committed++
			t.Seconds += r.Took.Seconds()
			for i, most := range TallyBounds {
				if r.Took.Seconds() <= most {
					t.Within[i]++
				}
			}
			delete(h.pending, item.UID)
		}
	}
}

// Report gives the last committed checkpoint's report.
func (c *Controller) Report(uid string) (Report, bool) {
	c.history.mu.Lock()
	defer c.history.mu.Unlock()
	r, ok := c.history.reports[uid]
	return r, ok
}

// Tally gives the counts of a pipeline's checkpoints.
func (c *Controller) Tally(uid string) Tally {
	c.history.mu.Lock()
	defer c.history.mu.Unlock()
	if t := c.history.tallies[uid]; t != nil {
		return *t
	}
	return Tally{}
}

// Measured notes a worker's share of a checkpoint.
func (c *Controller) Measured(uid string, id uint64, align, freeze time.Duration) {
	c.history.note(uid, id, func(r *Report) {
		r.Align, r.Freeze = max(r.Align, align), max(r.Freeze, freeze)
	})
}

// stuck says of pipelines why a manifest cannot be written.
type stuck struct {
	mu    sync.Mutex // guards texts
	texts map[string]string
}

// set notes or, with an empty text, takes back; true if it was not noted before.
func (s *stuck) set(uid, text string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, known := s.texts[uid]
	if text == "" {
		delete(s.texts, uid)
		return false
	}
	if s.texts == nil {
		s.texts = map[string]string{}
	}
	s.texts[uid] = text
	return !known
}

// StuckText is why a pipeline's manifest cannot be written; empty if it can.
func (c *Controller) StuckText(uid string) string {
	c.stuck.mu.Lock()
	defer c.stuck.mu.Unlock()
	return c.stuck.texts[uid]
}
