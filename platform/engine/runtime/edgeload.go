package runtime

const (
	// sampleRowsPerTarget is the size of the sample from which the shares of an edge's targets are estimated.
	sampleRowsPerTarget = 8
	// negligibleRows is the weight below which a target's rows leave the sample.
	negligibleRows = 0.05
)

// windowed is a Sender that reports the window of its channel, in rows. 0 means that there is no limit.
type windowed interface{ Window() int }

// edgeLoad tracks how the rows of an edge are distributed over its targets. A small batch reaches few targets, and would
// look like a hot key. That would make the next batch even smaller, so the shares also depend on earlier rows.
type edgeLoad struct {
	rows   int       // since the last call of takeWindowsUsed
	sent   []int     // the same, by target
	sample []float64 // recent rows, by target
}

func newEdgeLoad(targets int) edgeLoad {
	return edgeLoad{sent: make([]int, targets), sample: make([]float64, targets)}
}

func (l *edgeLoad) add(target, rows int) {
	l.rows += rows
	l.sent[target] += rows
}

// takeWindowsUsed returns the slowest target's share of the rows since the last call, as a multiple of its window.
func (l *edgeLoad) takeWindowsUsed(targets []Sender) float64 {
	if l.rows == 0 {
		return 0
	}
	rows := float64(l.rows)
	decay := max(1-rows/float64(sampleRowsPerTarget*len(targets)), 0)
	var sampled, most float64
	for t := range targets {
		if l.sample[t] = l.sample[t]*decay + float64(l.sent[t]); l.sample[t] < negligibleRows {
			l.sample[t] = 0
			continue
		}
		sampled += l.sample[t]
		if target, ok := targets[t].(windowed); ok {
			if window := target.Window(); window > 0 {
				most = max(most, l.sample[t]/float64(window))
			}
		}
	}
	l.rows = 0
	clear(l.sent)
	return most * rows / sampled
}
