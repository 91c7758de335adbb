package rpc

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"connectrpc.com/connect"

	"github.com/weirstream/weir/abi"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/panics"
)

const (
	// checkLimit bounds the doctor's checks, which run concurrently.
	checkLimit = 12 * time.Second
	// fullCheckLimit replaces it for the checks that read all stored data.
	fullCheckLimit = 24 * time.Hour
	// checkGrace is how long a check can take to return after its deadline, before it is abandoned.
	checkGrace = 500 * time.Millisecond
)

// Severity says how bad a finding is.
type Severity = weirv1.Finding_Severity

// The severities.
const (
	OK      = weirv1.Finding_SEVERITY_OK
	Warning = weirv1.Finding_SEVERITY_WARNING
	Error   = weirv1.Finding_SEVERITY_ERROR
)

// Finding is what a check found.
type Finding struct {
	Severity Severity
	Text     string
	Hint     string // what to do; empty with OK
}

// Check is one thing that the doctor looks at. An error means that the check
// itself could not be made.
type Check struct {
	Name string
	// Full means that the check reads all data of its kind, and runs only on request.
	Full bool
	Do   func(context.Context) ([]Finding, error)
}

// systemHandler answers SystemService.
type systemHandler struct {
	deps      Deps
	fullCheck sync.Mutex
}

func (h *systemHandler) GetVersion(context.Context, *connect.Request[weirv1.GetVersionRequest]) (*connect.Response[weirv1.GetVersionResponse], error) {
	return connect.NewResponse(&weirv1.GetVersionResponse{
		Version: h.deps.Version, GoVersion: runtime.Version(), AbiMajor: abi.Major, AbiMinor: abi.Minor,
		ClusterId: h.deps.Node.View().Settings.ClusterID,
	}), nil
}

func (h *systemHandler) Doctor(ctx context.Context, r *connect.Request[weirv1.DoctorRequest]) (*connect.Response[weirv1.DoctorResponse], error) {
	out := &weirv1.DoctorResponse{}
	run := func(full bool, limit time.Duration) {
		checks := slices.DeleteFunc(slices.Clone(h.deps.Checks), func(c Check) bool { return c.Full != full })
		for i, found := range examineWithin(ctx, checks, limit) {
			for _, f := range found {
				out.Findings = append(out.Findings, &weirv1.Finding{Severity: f.Severity, Check: checks[i].Name, Text: f.Text, Hint: f.Hint})
			}
		}
	}
	if r.Msg.GetFull() {
		if !h.fullCheck.TryLock() {
			return nil, connect.NewError(connect.CodeResourceExhausted, errors.New("another full check is running; retry when it has finished"))
		}
		defer h.fullCheck.Unlock()
	}
	if run(false, checkLimit); r.Msg.GetFull() {
		run(true, fullCheckLimit)
	}
	return connect.NewResponse(out), nil
}

// Examine runs checks concurrently, and returns at least one finding for each. It does not wait for a check that hangs,
// for example in a system call on a failed disk.
func Examine(ctx context.Context, checks []Check) [][]Finding {
	return examineWithin(ctx, checks, checkLimit)
}

func examineWithin(ctx context.Context, checks []Check, limit time.Duration) [][]Finding {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	results := make([]chan []Finding, len(checks))
	for i, c := range checks {
		results[i] = make(chan []Finding, 1)
		go func() { results[i] <- examine(ctx, c) }()
	}
	deadline, _ := ctx.Deadline()
	abandoned, abandon := context.WithDeadline(context.WithoutCancel(ctx), deadline.Add(checkGrace))
	defer abandon()
	found := make([][]Finding, len(checks))
	for i, result := range results {
		select {
		case found[i] = <-result:
		case <-abandoned.Done():
			if found[i] = []Finding{checkFailed(ctx.Err())}; len(result) > 0 {
				found[i] = <-result
			}
		}
	}
	return found
}

func checkFailed(err error) Finding {
	return Finding{Severity: Error, Text: fmt.Sprintf("the check could not be run: %v", err), Hint: "check the server log, then retry"}
}

func examine(ctx context.Context, c Check) (found []Finding) {
	err := panics.Catch(func() (err error) {
		found, err = c.Do(ctx)
		return err
	})
	if err != nil {
		found = append(found, checkFailed(err))
	}
	if len(found) == 0 {
		found = []Finding{{Severity: OK, Text: "no problems found"}}
	}
	return found
}
