package source

import (
	"context"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

// Limits of a writerHold. Intervals without a type are in microseconds.
const (
	// A task polls every minWriterPoll while its watermark is held, and more slowly the longer the watermark stays in place.
	minWriterPoll = 100_000
	maxWriterPoll = 1_000_000
	// heldSleep is how long a held pipeline sleeps to free its slots for the writer.
	heldSleep = 30_000_000
	// maxHoldEntries limits the samples, and the grants that wait for their positions.
	maxHoldEntries = 128

	firstWritersTimeout = time.Second
	writersTimeout      = 10 * time.Second
)

// pipelineInput is a source to which other pipelines of the cluster can write.
type pipelineInput interface {
	TopicName() (namespace, name string)
	Producers() (pipelines, others bool)
}

// writerHold keeps the watermark of a task from overtaking the pipelines that write to its topic. Otherwise most rows of
// a writer that is catching up would be dropped as late.
//
// A writer interleaves its input partitions, so the watermark that the task computes from the rows is only a candidate.
// The task polls the writers' progress and turns each response into a grant, which applies when the task has read the
// positions that the response names. Every failure therefore delays the watermark, and none advances it.
type writerHold struct {
	input   pipelineInput
	request WritersRequest
	timeout int64 // the explicit idle timeout; not positive if there is none

	engaged   bool  // the topic has a writer, or records of one
	mixed     bool  // the topic has records of other producers, whose progress is unknown
	candidate int64 // the watermark without the hold
	granted   grant
	waiting   []grant
	samples   []candidateSample // in ascending order

	responses        chan writersResponse
	inFlight         bool
	asked, advanced  int64 // when the last request was sent, and when the task was last not held or advanced
	checked          int64 // when the waiting grants were last compared with the positions
	busy, needsSlots bool  // see Writer
}

// grant is the range of the watermark after the task has read up to ends.
type grant struct {
	ends        *jetstream.Ends
	least, most int64
}

type candidateSample struct{ at, watermark int64 }

type writersResponse struct {
	Writers
	err error
}

// newWriterHold returns nil unless a task reads event time from a topic.
func newWriterHold(o *Operator) *writerHold {
	input, ok := o.source.(pipelineInput)
	timed := o.tracker != nil || o.config.EventTime != "" || o.config.Declared.fromRows()
	if !ok || !timed || len(o.splits) == 0 || !o.held() && (o.deps.Writers == nil || o.config.Hold != "") {
		return nil
	}
	h := &writerHold{
		input: input, timeout: o.config.IdleMs * 1000, candidate: element.MinTime, granted: grant{least: element.MinTime, most: element.MinTime},
		request:   WritersRequest{Pipeline: o.ctx.PipelineUID, Source: o.ctx.Operator, Time: o.config.TimeAttribute()},
		responses: make(chan writersResponse, 1), asked: o.ctx.Clock(), advanced: o.ctx.Clock(),
	}
	h.request.Namespace, h.request.Topic = input.TopicName()
	restored := element.MaxTime
	for _, s := range o.splits {
		if h.mixed = h.mixed || s.Mixed; s.Granted != nil {
			restored = min(restored, *s.Granted)
			h.engaged, h.granted = true, grant{least: restored, most: restored}
		}
	}
	if !o.held() { // a writer that has not written yet holds the first rows of other producers too
		h.request.Ends = h.engaged
		h.receive(o, o.askWriters(h.request, firstWritersTimeout))
	}
	return h
}

func (o *Operator) askWriters(request WritersRequest, timeout time.Duration) (r writersResponse) {
	ctx, cancel := context.WithTimeout(o.life, timeout)
	defer cancel()
	r.Writers, r.err = o.deps.Writers(ctx, request)
	return r
}

// limit returns the watermark to emit in place of w. h can be nil.
func (h *writerHold) limit(o *Operator, w element.Watermark) element.Watermark {
	if h == nil || w.Status == element.Finished {
		return w
	}
	pipelines, others := h.input.Producers()
	h.engaged, h.mixed, h.candidate = h.engaged || pipelines, h.mixed || others, w.Time
	switch {
	case !h.engaged:
	case o.held(): // a replay has no record of the writers' progress before its bounds
		if slices.ContainsFunc(o.splits, func(s *split) bool { return s.Hold == connector.BeforeHold }) {
			w.Time = h.granted.most
		} else if !o.config.Until.OtherTime {
			w.Time = o.config.Until.Watermark
		}
	case w.Status == element.Idle && h.timeout > 0:
	default:
		if w.Time = min(max(w.Time, h.granted.least), h.granted.most); h.busy || h.holds(o) {
			w.Status = element.Active
		}
	}
	w.Time = max(w.Time, o.passed.Time)
	return w
}

// holds reports whether the watermark waits for a writer. h can be nil.
func (h *writerHold) holds(o *Operator) bool {
	return h != nil && h.engaged && !o.held() && h.candidate > max(h.granted.most, o.passed.Time)
}

// poll applies the progress that has arrived, and requests more if that is due. h can be nil.
func (h *writerHold) poll(o *Operator, now int64) {
	if h == nil || o.held() {
		return
	}
	if len(h.responses) > 0 {
		h.inFlight, h.checked = false, 0
		h.receive(o, <-h.responses)
	}
	if len(h.waiting) > 0 && now-h.checked >= minWriterPoll/4 {
		h.apply(o, now)
	}
	interval, holds := int64(maxWriterPoll), h.holds(o)
	if holds {
		interval = min(max((now-h.advanced)/8, minWriterPoll), maxWriterPoll)
	} else {
		h.advanced = now
	}
	if h.inFlight || now-h.asked < interval || o.Done() {
		return
	}
	if n := len(h.samples); n == 0 || h.candidate > h.samples[n-1].watermark {
		h.samples = appendThinned(h.samples, candidateSample{now, h.candidate})
	}
	h.inFlight, h.asked, h.request.Ends = true, now, h.engaged
	go func(request WritersRequest) {
		if h.responses <- o.askWriters(request, writersTimeout); holds {
			o.ctx.Wake()
		}
	}(h.request)
}

// receive turns the response to the last request into a grant.
func (h *writerHold) receive(o *Operator, r writersResponse) {
	if r.err != nil {
		o.ctx.Log.Debug("cannot read the progress of the topic's writers", "error", r.err)
		return
	}
	if r.Ends == nil {
		return
	}
	g := grant{ends: r.Ends, least: r.Advance(), most: element.MaxTime}
	h.engaged, h.busy, h.needsSlots = true, false, false
	if len(r.Writers.Writers) == 0 {
		g.most = h.candidateAt(h.asked - r.Age.Microseconds())
	}
	for _, w := range r.Writers.Writers {
		behind := w.Behind.Microseconds()
		if h.timeout > 0 {
			behind = min(behind, h.timeout)
		}
		g.most = min(g.most, max(w.Watermark, h.candidateAt(h.asked-behind)))
		h.busy, h.needsSlots = h.busy || w.Busy, h.needsSlots || w.NeedsSlots
	}
	h.waiting = appendThinned(h.waiting, g)
}

// candidateAt returns a candidate watermark that the task had reached at a time.
func (h *writerHold) candidateAt(at int64) int64 {
	for _, s := range slices.Backward(h.samples) {
		if s.at <= at {
			return s.watermark
		}
	}
	return element.MinTime
}

// apply activates the newest grant whose positions have been read.
func (h *writerHold) apply(o *Operator, now int64) {
	h.checked = now
	for i, g := range slices.Backward(h.waiting) {
		if slices.ContainsFunc(o.splits, func(s *split) bool { return !s.Ended && !g.ends.Reached(s.id, s.Position) }) {
			continue
		}
		if _, others := h.input.Producers(); others || h.mixed {
			g.least = element.MinTime
		}
		if g.most > h.granted.most {
			h.advanced = now
		}
		h.granted, h.waiting = g, slices.Delete(h.waiting, 0, i+1)
		h.samples = slices.DeleteFunc(h.samples, func(s candidateSample) bool { return s.watermark < o.passed.Time })
		return
	}
}

// appendThinned appends to a list. If the list is full, it first drops every second entry, which only delays the watermark.
func appendThinned[T any](list []T, entry T) []T {
	if len(list) >= maxHoldEntries {
		for i := range len(list) / 2 {
			list[i] = list[2*i]
		}
		list = list[:len(list)/2]
	}
	return append(list, entry)
}

// resting reports whether the pipeline can sleep. h can be nil.
func (h *writerHold) resting(o *Operator) bool {
	return h == nil || len(h.waiting) == 0 && (!h.holds(o) || h.needsSlots)
}

// record stores the hold in a split before a checkpoint. h can be nil.
func (h *writerHold) record(o *Operator, s *split) {
	if s.Granted = nil; h != nil && h.engaged {
		s.Granted, s.Mixed = new(max(o.passed.Time, h.granted.least)), h.mixed
	}
}

// close waits for the request in flight, whose context is already canceled. h can be nil.
func (h *writerHold) close() {
	if h != nil && h.inFlight {
		h.inFlight = false
		<-h.responses
	}
}
