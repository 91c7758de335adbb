// Package maxprocs owns the GOMAXPROCS setting of a process, and lowers it to 1 while the process is almost idle. Go
// otherwise wakes a second thread, which finds no work, at almost every switch between goroutines. See ADR 197.
package maxprocs

import (
	"os"
	"runtime"
	"sync"
	"time"
)

var state struct {
	sync.Mutex
	original int       // the setting to restore, or 0 if it is not lowered
	spares   int       // see AddSpare
	busyAt   time.Time // of the last call of Restore
}

// Available returns the number of CPUs that the process can use when it is busy. Use it instead of runtime.GOMAXPROCS(0).
func Available() int {
	state.Lock()
	defer state.Unlock()
	return max(state.original, runtime.GOMAXPROCS(0))
}

// Restore makes all CPUs available immediately. Call it before work that is likely to require them.
func Restore() {
	state.Lock()
	defer state.Unlock()
	restore()
}

func restore() {
	if state.busyAt = time.Now(); state.original != 0 {
		state.original = 0
		runtime.SetDefaultGOMAXPROCS() // Go follows the CPU limit of a container again
	}
}

// AddSpare raises the setting by one, and keeps it from being lowered, until remove is called.
func AddSpare() (remove func()) {
	changeSpares(1)
	return func() { changeSpares(-1) }
}

func changeSpares(by int) {
	state.Lock()
	defer state.Unlock()
	restore()
	state.spares += by
	runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + by)
}

// lower reports whether the setting is lowered.
func lower() bool {
	state.Lock()
	defer state.Unlock()
	if state.original == 0 && state.spares == 0 && time.Since(state.busyAt) >= window && runtime.GOMAXPROCS(0) > 1 {
		state.original = runtime.GOMAXPROCS(1)
	}
	return state.original != 0
}

// isDefault reports whether neither the environment nor a custom binary has chosen the setting.
func isDefault() bool {
	if os.Getenv("GOMAXPROCS") != "" {
		return false
	}
	state.Lock()
	defer state.Unlock()
	chosen := runtime.GOMAXPROCS(0)
	if runtime.SetDefaultGOMAXPROCS(); runtime.GOMAXPROCS(0) == chosen {
		return true
	}
	runtime.GOMAXPROCS(chosen)
	return false
}

// Adapt adjusts the setting until stop is closed, if it is Go's default. cpuTime returns the total CPU time of the process.
func Adapt(stop <-chan struct{}, cpuTime func() time.Duration) {
	if !isDefault() {
		return
	}
	defer Restore()
	var p policy
	timer := time.NewTimer(window)
	defer timer.Stop()
	for sampled, used, lowered := time.Now(), cpuTime(), false; ; timer.Reset(interval(lowered)) {
		select {
		case <-stop:
			return
		case <-timer.C:
		}
		now, total := time.Now(), cpuTime()
		if p.idle(lowered, now.Sub(sampled), total-used) {
			lowered = lower()
		} else {
			Restore()
			lowered = false
		}
		sampled, used = now, total
	}
}
