//go:build amd64 || arm64

package sysmon

import (
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

// Without CAP_SYS_NICE, a thread can change only its own timer slack, and the monitor thread runs no goroutines. It
// therefore receives a signal, whose handler calls prctl(PR_SET_TIMERSLACK, slackNanos) and nothing else.
const slackSignal = syscall.Signal(58) // a real-time signal that neither Go nor libc uses

var slackNanos atomic.Int64

// handlerAddresses returns the signal handler, and the code to which it returns.
func handlerAddresses() (handler, restorer uintptr)

// sigaction is the argument of rt_sigaction.
type sigaction struct {
	handler  uintptr
	flags    uint64
	restorer uintptr
	mask     uint64
}

const saRestorer, saOnStack, saRestart = 0x4000000, 0x8000000, 0x10000000

// monitorThread installs the handler, and returns the ID of the monitor thread, or 0 if either fails.
var monitorThread = sync.OnceValue(func() int {
	action := sigaction{flags: saRestorer | saOnStack | saRestart, mask: ^uint64(0)}
	action.handler, action.restorer = handlerAddresses()
	if _, _, errno := syscall.RawSyscall6(syscall.SYS_RT_SIGACTION, uintptr(slackSignal), uintptr(unsafe.Pointer(&action)), 0, unsafe.Sizeof(action.mask), 0, 0); errno != 0 {
		return 0
	}
	return secondThread()
})

// secondThread returns the first thread that the runtime has created, or 0. The kernel lists threads by age.
func secondThread() int {
	dir, err := os.Open("/proc/self/task")
	if err != nil {
		return 0
	}
	defer dir.Close()
	names, err := dir.Readdirnames(2)
	if err != nil || len(names) < 2 {
		return 0
	}
	id, _ := strconv.Atoi(names[1])
	return id
}

func setTimerSlack(slack time.Duration) {
	if id := monitorThread(); id != 0 {
		slackNanos.Store(slack.Nanoseconds())
		_ = syscall.Tgkill(os.Getpid(), id, slackSignal) // a failure only costs CPU time
	}
}
