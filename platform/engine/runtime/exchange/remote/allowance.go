package remote

import "github.com/weirstream/weir/platform/engine/runtime/exchange/local"

// allowance is the limit that a slow receiver places on a channel. It is sent in the sequence field of a credit frame,
// which older workers ignore and set to 0. The value 0 limits nothing.
//
//	 15      13 12                0
//	+----------+-------------------+
//	| withheld |      window       |
//	+----------+-------------------+
type allowance uint16

const windowBits = 13

func newAllowance(window, withheld int) allowance {
	if window == 0 {
		return 0
	}
	return allowance(withheld<<windowBits | min(window, 1<<windowBits-1))
}

// window is in rows; see local.Channel.Window.
func (a allowance) window() int { return int(a & (1<<windowBits - 1)) }

// credits is the number of elements that can be in flight.
func (a allowance) credits() int { return local.Credits - int(a>>windowBits) }

// StartSlowly limits the channel until the receiver has returned its first credit.
func (o *Outlet) StartSlowly() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.allowance = newAllowance(1, local.Credits-local.InitialCredits)
}

// Window returns the window that the receiver has reported last, in rows, or 0 if there is no limit.
func (o *Outlet) Window() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.allowance.window()
}
