package windowagg

import (
	"fmt"
	"math"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/window/assigner"
	"github.com/weirstream/weir/platform/engine/operator/window/trigger"
	"github.com/weirstream/weir/platform/record/sqltype/timezone"
	"github.com/weirstream/weir/platform/record/sqlvalue"
)

// frames is the geometry of windows in local time: the slice that a row falls into, and the slices that make up each
// window. Slices are as long as the window bounds allow, so a row is counted once regardless of how many windows contain
// it.
type frames struct {
	kind                string
	size, slide, offset int64
	slice               int64
	zone                *time.Location // nil if times are already local
}

func newFrames(c *Config, instants bool) (*frames, error) {
	f := &frames{kind: c.Window, size: c.Size, slide: c.Slide, offset: c.Offset}
	switch c.Window {
	case assigner.Tumble:
		f.slide, f.slice = c.Size, c.Size
	case assigner.Hop:
		f.slice = divisor(c.Size, c.Slide)
	case assigner.Cumulate:
		f.slice = c.Slide
	default:
		return nil, fmt.Errorf("unknown window type %q; upgrade Weir", c.Window)
	}
	if instants && c.Zone != "" && c.Zone != "UTC" {
		zone, err := timezone.Load(c.Zone)
		if err != nil {
			return nil, fmt.Errorf("invalid time zone %q: %w", c.Zone, err)
		}
		f.zone = zone
	}
	return f, nil
}

func divisor(a, b int64) int64 {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}

// onGrid returns the last time on a grid that is not after v.
func onGrid(v, unit, offset int64) int64 { return sqlvalue.Floor(v-offset, unit) + offset }

// lastEnd returns the end of the last window that contains a slice. It returns false if there is none, which happens if
// the window size is less than the slide.
func (f *frames) lastEnd(slice int64) (int64, bool) {
	if f.kind == assigner.Cumulate {
		return onGrid(slice, f.size, f.offset) + f.size, true
	}
	end := onGrid(slice, f.slide, f.offset) + f.size
	return end, end > slice
}

// firstEnd returns the end of the first window that contains a slice.
func (f *frames) firstEnd(slice int64) int64 {
	if f.kind == assigner.Cumulate {
		return slice + f.slice
	}
	return onGrid(slice, f.slide, f.offset+f.size) + f.slide
}

// next returns the end of the window after the one with the given end.
func (f *frames) next(end int64) int64 { return end + f.slide }

// start returns the start of the window with the given end.
func (f *frames) start(end int64) int64 {
	if f.kind == assigner.Cumulate {
		return onGrid(end-f.slice, f.size, f.offset)
	}
	return end - f.size
}

// needed returns the first slice that windows after this one require.
func (f *frames) needed(end int64) int64 { return f.start(f.next(end)) }

// firstOpen returns a time below which no slice belongs to a window that is open at a watermark.
func (f *frames) firstOpen(watermark int64) int64 {
	if watermark < -1<<62 || watermark > 1<<62 {
		return math.MinInt64
	}
	if f.zone != nil {
		watermark -= (24 * time.Hour).Microseconds() // more than any UTC offset
	}
	return f.start(f.firstEnd(onGrid(watermark+1, f.slice, f.offset)))
}

// due returns the watermark, as an instant, that closes the window with the given end.
func (f *frames) due(end int64) int64 { return f.endInstant(end) - 1 }

// last returns the last millisecond of the window with the given end.
func (f *frames) last(end int64) int64 { return f.endInstant(end) - trigger.Millisecond }

// endInstant returns the instant at which a window with the given local end is complete.
func (f *frames) endInstant(end int64) int64 {
	if f.zone == nil {
		return end
	}
	return assigner.EndInstant(end, f.zone)
}

// instants converts the local bounds of a window to instants.
func (f *frames) instants(start, end int64) (int64, int64) {
	if f.zone == nil {
		return start, end
	}
	return assigner.StartInstant(start, f.zone), assigner.EndInstant(end, f.zone)
}

// placing finds the slices of rows. Consecutive rows usually fall into the same slice, so it caches the time range of its last result.
type placing struct {
	*frames
	from, to int64 // instants
	slice    int64
	state    placed

	ahead, offsetFrom, offsetTo int64 // the zone's UTC offset, and the range in which it applies
}

type placed uint8

const (
	open placed = iota
	late
	between // the row falls between windows
)

func newPlacing(f *frames) *placing { return &placing{frames: f, to: -1, offsetTo: -1} }

// forget clears the cached result, because a slice that was open may now be late.
func (p *placing) forget() { p.from, p.to = 0, -1 }

func (p *placing) place(at, passed int64) (int64, placed) {
	if at >= p.from && at < p.to {
		return p.slice, p.state
	}
	wall := at
	if p.zone != nil {
		if at < p.offsetFrom || at >= p.offsetTo {
			p.bounds(at)
		}
		wall += p.ahead
	}
	p.slice = onGrid(wall, p.frames.slice, p.offset)
	p.from, p.to = p.slice-p.ahead, p.slice+p.frames.slice-p.ahead
	if p.zone != nil {
		p.from, p.to = max(p.from, p.offsetFrom), min(p.to, p.offsetTo)
	}
	end, any := p.lastEnd(p.slice)
	switch {
	case !any:
		p.state = between
	case p.due(end) <= passed:
		p.state = late
	default:
		p.state = open
	}
	return p.slice, p.state
}

// bounds finds the zone's UTC offset and the range in which it applies.
func (p *placing) bounds(at int64) {
	t := time.UnixMicro(at).In(p.zone)
	_, seconds := t.Zone()
	from, to := t.ZoneBounds()
	p.ahead, p.offsetFrom, p.offsetTo = int64(seconds)*1e6, -1<<62, 1<<62
	if !from.IsZero() {
		p.offsetFrom = from.UnixMicro()
	}
	if !to.IsZero() {
		p.offsetTo = to.UnixMicro()
	}
}
