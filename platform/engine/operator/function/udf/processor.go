package udf

import (
	"runtime"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/support/quota"
)

// Measuring the CPU time of a call costs about a microsecond. A call is therefore always measured if the previous one
// took at least measureFrom, and otherwise only one call in measureEvery is measured.
const (
	measureFrom  = 200 * time.Microsecond
	measureEvery = 16
	// measureWindow is the total call time after which the weight of earlier calls is halved.
	measureWindow = time.Second
)

// processor sums the CPU time of calls. Wall-clock time is longer on a busy machine, where a call waits for other threads,
// and the user must not be charged for that wait.
type processor struct {
	spent time.Duration // of all calls

	calls          uint
	last           time.Duration // wall-clock time of the last call
	worked, passed time.Duration // CPU time and wall-clock time of the measured calls
}

func (p *processor) due() bool {
	p.calls++
	return p.last >= measureFrom || p.calls%measureEvery == 1
}

// run makes a call and returns its wall-clock duration.
func (p *processor) run(started time.Time, call func() ([]byte, error)) (out []byte, took time.Duration, err error) {
	if !p.due() {
		out, err = call()
		took = time.Since(started)
		p.like(took)
		return out, took, err
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	before := quota.ThreadTime()
	out, err = call()
	worked := quota.ThreadTime() - before
	took = time.Since(started)
	p.measured(worked, took)
	return out, took, err
}

func (p *processor) measured(worked, took time.Duration) {
	worked = min(worked, took) // the two clocks are read one after the other
	p.last = took
	p.spent += worked
	p.worked += worked
	p.passed += took
	if p.passed > measureWindow {
		p.worked /= 2
		p.passed /= 2
	}
}

// like estimates the CPU time of a call from the measured calls.
func (p *processor) like(took time.Duration) {
	p.last = took
	if p.passed > 0 {
		took = time.Duration(float64(took) * float64(p.worked) / float64(p.passed))
	}
	p.spent += took
}
