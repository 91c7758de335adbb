package scenario

// focus is a subject that a case for a worker concentrates on, because its bugs require several features at once.
type focus int

// The subjects. Those from onShortTTL on require streaming mode in virtual time.
const (
	onNothing focus = iota
	onZones
	onSessions
	onLongValues
	onLateRows
	onShortTTL
	onLongTTL
	onClock
	onIdleness
	onDroppedState
)

// focusWeights contains the relative frequency of each focus.
var focusWeights = [...]int{
	onNothing: 16, onZones: 4, onSessions: 2, onLongValues: 2, onLateRows: 3,
	onShortTTL: 5, onLongTTL: 2, onClock: 6, onIdleness: 2, onDroppedState: 1,
}

func (g *generator) chooseFocus() focus {
	if g.target != Worker {
		return onNothing
	}
	var all []focus
	for f, weight := range focusWeights {
		for range weight {
			all = append(all, focus(f))
		}
	}
	return pick(g, all...)
}

func (g *generator) options() Options {
	o := Options{
		Mode: pick(g, Streaming, Streaming, Streaming, Streaming, Batch, AdHoc), Parallelism: pick(g, 1, 2, 2, 3),
		Spelling: g.Uint64N(4), Wire: g.oneIn(2), FetchRows: pick(g, 0, 1, 3, 16), LoadSteps: pick(g, 0, 3, 6), Memory: pick(g, "disk", "tiny"),
	}
	o.LazyRestore, o.Wraps = g.oneIn(2), g.oneIn(8)
	if g.focus = g.chooseFocus(); g.focus >= onShortTTL {
		o.Mode = Streaming
	}
	if !g.oneIn(7) {
		o.Memory = ""
	}
	if g.target == Server {
		o.Mode, o.Wire, o.FetchRows, o.Memory = Streaming, false, 0, ""
	}
	if o.Mode == Streaming && g.target != Reference {
		// Without sentinels, a source could become idle while an operator buffers its rows; see mergesBufferedRows.
		o.Sentinels = g.target == Server || g.oneIn(3)
		o.Idleness = g.oneIn(2) && g.target == Worker && o.Sentinels
		o.Lateness, o.EarlyFire = g.oneIn(10), g.oneIn(10)
		o.TTL = pick(g, "", "", "", UnreachedTTL)
	}
	if g.target == Worker && o.Mode != AdHoc && g.oneIn(5) {
		o.SinkRows = pick(g, 4, 30) * g.scale
	}
	g.applyFocus(&o)
	return o
}

func (g *generator) applyFocus(o *Options) {
	switch g.focus {
	case onZones:
		o.Zone, g.hasSessions = pick(g, "Europe/Oslo", "America/St_Johns", "Australia/Lord_Howe"), g.oneIn(2)
	case onSessions:
		g.hasSessions = true
	case onLateRows: // with several tasks, it is unspecified which rows are late
		g.hasLateRows, o.Parallelism, o.Lateness = o.Mode == Streaming, 1, o.Mode == Streaming && g.oneIn(3)
	case onShortTTL: // rows would expire while they wait for the bounded table
		o.TTL, o.LoadSteps = ShortTTL, 0
	case onLongTTL:
		o.TTL = LongTTL
	case onClock:
		o.TTL = pick(g, "", UnreachedTTL)
	case onIdleness:
		o.Quiet, o.Sentinels, o.Idleness, o.SinkRows = true, true, true, 0
	default:
	}
}
