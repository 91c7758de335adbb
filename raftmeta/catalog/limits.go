package catalog

import "fmt"

// Limits bound what a namespace may have; zero means no bound.
type Limits struct {
	Slots       int   `json:"slots,omitempty"`        // of pipelines that are to run, together
	Pipelines   int   `json:"pipelines,omitempty"`    // running or not
	Modules     int   `json:"modules,omitempty"`      // names
	ModuleBytes int64 `json:"module_bytes,omitempty"` // of all versions that are kept

	Guests GuestLimits  `json:"guests,omitzero"`
	Memory MemoryLimits `json:"memory,omitzero"`

	// Hosts and Folders are all that connectors may reach, with commas between them.
	Hosts   string `json:"hosts,omitempty"  `
	Folders string `json:"folders,omitempty"`

	// TopicBytes bounds the sum of the size limits of the topics.
	TopicBytes int64 `json:"topic_bytes,omitempty"`
	// ReadTokenRequests is RequestsAllowed, RequestsDenied or empty; see State.ReadTokenRequests.
	ReadTokenRequests string `json:"read_token_requests,omitempty"`
}

// The values of Limits.ReadTokenRequests.
const (
	RequestsAllowed = "allow"
	RequestsDenied  = "deny"
)

// ReadTokenRequests reports whether a query with a read token may call models and endpoints.
func (s *State) ReadTokenRequests(namespace string) bool {
	n, ok := s.Namespace(namespace)
	return ok && n.Limits.ReadTokenRequests == RequestsAllowed
}

// GuestLimits bound the guests of a namespace in each worker process, which alone knows what they use.
type GuestLimits struct {
	Share       int   `json:"share,omitempty"`        // of the time of a CPU, in thousandths
	MemoryBytes int64 `json:"memory_bytes,omitempty"` // of instances, the most that each may grow to
}

// MemoryLimits bound the memory that a namespace reserves in each process.
type MemoryLimits struct {
	Total    int64 `json:"total,omitempty"`
	Pipeline int64 `json:"pipeline,omitempty"` // for each pipeline
	Query    int64 `json:"query,omitempty"`    // for each ad hoc query
}

// Bounds of a share of a CPU, in thousandths. Below the least a call at its time
// limit would stop its task, and the checkpoint with it, for longer than 20 s.
const (
	MinGuestShare = 50
	MaxGuestShare = 1_000_000
)

// LimitChange names the limits that change: nil leaves one as it is, zero takes it away.
type LimitChange struct {
	Slots       *int   `json:"slots,omitempty"`
	Pipelines   *int   `json:"pipelines,omitempty"`
	Modules     *int   `json:"modules,omitempty"`
	ModuleBytes *int64 `json:"module_bytes,omitempty"`
	GuestShare  *int   `json:"guest_share,omitempty"`
	GuestMemory *int64 `json:"guest_memory,omitempty"`

	TotalMemory    *int64 `json:"total_memory,omitempty"   `
	PipelineMemory *int64 `json:"pipeline_memory,omitempty"`
	QueryMemory    *int64 `json:"query_memory,omitempty"   `

	Hosts   *string `json:"hosts,omitempty"  `
	Folders *string `json:"folders,omitempty"`

	TopicBytes        *int64  `json:"topic_bytes,omitempty"        `
	ReadTokenRequests *string `json:"read_token_requests,omitempty"`
}

// SetMemory names the memory limits that differ between now and to.
func (c *LimitChange) SetMemory(now, to MemoryLimits) {
	differing := func(now, to int64) *int64 {
		if now == to {
			return nil
		}
		return &to
	}
	c.TotalMemory, c.PipelineMemory, c.QueryMemory = differing(now.Total, to.Total), differing(now.Pipeline, to.Pipeline), differing(now.Query, to.Query)
}

// SetLimits changes limits of a namespace. What is above them already stays; only
// what would grow is refused.
type SetLimits struct {
	At        int64       `json:"at"`
	Namespace string      `json:"namespace"`
	Limits    LimitChange `json:"limits"`
}

func (c *SetLimits) apply(tx *txn) error {
	what := "set limits for namespace " + c.Namespace
	n, ok := tx.Namespace(c.Namespace)
	if !ok {
		return refuse(ErrNotFound, "%s: the namespace does not exist", what)
	}
	next := *n
	change(&next.Limits.Slots, c.Limits.Slots)
	change(&next.Limits.Pipelines, c.Limits.Pipelines)
	change(&next.Limits.Modules, c.Limits.Modules)
	change(&next.Limits.ModuleBytes, c.Limits.ModuleBytes)
	change(&next.Limits.Guests.Share, c.Limits.GuestShare)
	change(&next.Limits.Guests.MemoryBytes, c.Limits.GuestMemory)
	change(&next.Limits.Memory.Total, c.Limits.TotalMemory)
	change(&next.Limits.Memory.Pipeline, c.Limits.PipelineMemory)
	change(&next.Limits.Memory.Query, c.Limits.QueryMemory)
	change(&next.Limits.Hosts, c.Limits.Hosts)
	change(&next.Limits.Folders, c.Limits.Folders)
	change(&next.Limits.TopicBytes, c.Limits.TopicBytes)
	change(&next.Limits.ReadTokenRequests, c.Limits.ReadTokenRequests)
	l := next.Limits
	if l.Slots < 0 || l.Pipelines < 0 || l.Modules < 0 || l.ModuleBytes < 0 || l.TopicBytes < 0 || l.Guests.MemoryBytes < 0 || min(l.Memory.Total, l.Memory.Pipeline, l.Memory.Query) < 0 {
		return refuse(ErrInvalid, "%s: a limit must not be negative; 0 means no limit", what)
	}
	if s := l.Guests.Share; s != 0 && (s < MinGuestShare || s > MaxGuestShare) {
		return refuse(ErrInvalid, "%s: invalid CPU limit of %d millicores; expected %d to %d, or 0 for no limit", what, s, MinGuestShare, MaxGuestShare)
	}
	if r := l.ReadTokenRequests; r != "" && r != RequestsAllowed && r != RequestsDenied {
		return refuse(ErrInvalid, "%s: invalid value %.20q for the requests of read tokens; expected %s or %s", what, r, RequestsAllowed, RequestsDenied)
	}
	if n.Limits.TopicBytes == 0 && l.TopicBytes != 0 {
		if err := tx.checkTopicsLimited(what, c.Namespace); err != nil {
			return err
		}
	}
	if n.Limits == next.Limits {
		return nil
	}
	tx.namespaces = tx.namespaces.with(c.Namespace, &next)
	tx.changed(KindNamespace, c.Namespace)
	return nil
}

func change[T any](limit, to *T) {
	if to != nil {
		*limit = *to
	}
}

// Used counts what a namespace has of what its limits bound.
func (s *State) Used(namespace string) Limits {
	h, _ := s.held.get(namespace)
	used := Limits{Pipelines: h.pipelines, Slots: h.slots}
	for m := range s.Modules(namespace) {
		used.Modules++
		for _, v := range m.Versions {
			used.ModuleBytes += v.SizeBytes
		}
	}
	return used
}

// held is what a namespace's pipelines come to. It is counted as they change: adding them up
// would take longer with each one that is made.
type held struct {
	pipelines int
	slots     int // of those that are to run
}

// keep stores a pipeline.
func (s *State) keep(p *Pipeline) {
	if old, ok := s.pipelines.get(p.UID); !ok {
		s.count(p, 1)
	} else if wanted(old) != wanted(p) {
		s.count(old, -1)
		s.count(p, 1)
	}
	s.pipelines = s.pipelines.with(p.UID, p)
	s.names = s.names.with(Key(p.Namespace, p.Name), p)
	s.hide(p)
}

// drop removes one that is there.
func (s *State) drop(p *Pipeline) {
	s.count(p, -1)
	s.pipelines = s.pipelines.without(p.UID)
	s.names = s.names.without(Key(p.Namespace, p.Name))
	s.beside = s.beside.without(p.UID)
}

func (s *State) count(p *Pipeline, sign int) {
	h, _ := s.held.get(p.Namespace)
	s.held = s.held.with(p.Namespace, held{h.pipelines + sign, h.slots + sign*wanted(p)})
}

// wanted is how many slots a pipeline is to have.
func wanted(p *Pipeline) int {
	if p.Desired != DesiredRunning {
		return 0
	}
	return p.Current.Slots()
}

// usedBefore is what a namespace has before a change, for within.
func (tx *txn) usedBefore(namespace string) Limits {
	if n, ok := tx.Namespace(namespace); !ok || n.Limits == (Limits{}) {
		return Limits{}
	}
	return tx.Used(namespace)
}

// within refuses a change that makes a namespace have more than it may. It compares
// with what there was, so that a namespace above a new limit can still shrink.
func (tx *txn) within(what, namespace string, before Limits) error {
	n, ok := tx.Namespace(namespace)
	if !ok || n.Limits == (Limits{}) {
		return nil
	}
	limit, now := n.Limits, tx.Used(namespace)
	for _, l := range []struct {
		name               string
		limit, before, now int64
		way                string
	}{
		{"pipelines", int64(limit.Pipelines), int64(before.Pipelines), int64(now.Pipelines), "delete one"},
		{"slots", int64(limit.Slots), int64(before.Slots), int64(now.Slots), "stop a pipeline or reduce its parallelism"},
		{"modules", int64(limit.Modules), int64(before.Modules), int64(now.Modules), "delete one"},
		{"bytes", limit.ModuleBytes, before.ModuleBytes, now.ModuleBytes, "delete modules that no pipeline uses"},
	} {
		if l.limit > 0 && l.now > l.limit && l.now > l.before {
			return &LimitError{What: what, Namespace: namespace, Limit: l.name, Is: l.limit, Wanted: l.now, way: l.way}
		}
	}
	return nil
}

// LimitError refuses what would take a namespace beyond a limit.
type LimitError struct {
	What, Namespace, Limit string
	Is, Wanted             int64
	way                    string
}

func (e *LimitError) Error() string {
	return fmt.Sprintf("%s: namespace %s would have %d %s, but its limit is %d", e.What, e.Namespace, e.Wanted, e.Limit, e.Is)
}

// Hint is the way out.
func (e *LimitError) Hint() string {
	return fmt.Sprintf("%s, or ask an administrator to raise the limit: weir namespace limit %s --%s %d", e.way, e.Namespace, e.Limit, e.Wanted)
}

// Unwrap makes it an ErrLimit.
func (e *LimitError) Unwrap() error { return ErrLimit }
