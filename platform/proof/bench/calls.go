package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
)

const (
	answerType     = "bench.weir/answer"
	callsLast      = 10 * time.Second
	callsWarmUp    = 2 * time.Second
	callsAddresses = 100_000
	// callsConnections is how many a client has: with HTTP/2, as gRPC has it, many
	// calls wait on one.
	callsConnections = 16
)

// load is calls that are made as often a second as is said, whether answers have come or not.
type load struct {
	rate      int
	last      time.Duration
	committed bool
	message   func(id string) *weirv1.FunctionMessage
}

func answerMessage(id string) *weirv1.FunctionMessage {
	return &weirv1.FunctionMessage{Type: answerType, Id: id, Typename: "io.weir/bytes", Value: make([]byte, bounceBytes)}
}

// runCalls calls functions through the API.
func runCalls(ctx context.Context, c *config) error {
	r, err := newRig(ctx)
	if err != nil {
		return err
	}
	defer r.close()
	if err := r.push(ctx, "answer", "bin/bench.wasm"); err != nil {
		return err
	}
	if err := r.apply(ctx, fmt.Sprintf("pipeline: answer\nmodule: answer\ncheckpoint: {interval: 1s}\nfunctions: {types: [%s], parallelism: 2}\n", answerType)); err != nil {
		return err
	}
	for _, l := range []load{{1000, callsLast, false, answerMessage}, {2000, callsLast, false, answerMessage}, {2000, callsLast, true, answerMessage}} {
		name := "immediate"
		if l.committed {
			name = "committed"
		}
		stop, err := c.profiled(fmt.Sprintf("calls-%d-%t", l.rate, l.committed))
		if err != nil {
			return err
		}
		from := readOdometer()
		times, err := calls(ctx, r, l)
		stop()
		if err != nil {
			return err
		}
		m := from.to(readOdometer(), uint64(l.rate)*uint64((callsWarmUp+l.last)/time.Second))
		fmt.Printf("%-9s at %d/s  p50 %7.1f ms  p90 %7.1f  p99 %7.1f  p99.9 %7.1f  max %7.1f  (%d calls), %.0f us of CPU and %.0f objects each\n", name, l.rate,
			quantile(times, 0.5), quantile(times, 0.9), quantile(times, 0.99), quantile(times, 0.999), times[len(times)-1], len(times), m.cpuNs/1000, m.objects)
	}
	return nil
}

// calls gives how long after it was due each call had its answer, in milliseconds,
// sorted, without those of the warm-up.
func calls(ctx context.Context, r *rig, l load) ([]float64, error) {
	connections := callsClient()
	defer connections.CloseIdleConnections()
	client := weirv1connect.NewFunctionServiceClient(connections, r.server.URL())
	return timeCalls(l.rate, l.last, func(id string) error {
		_, err := client.Call(ctx, connect.NewRequest(&weirv1.CallRequest{Message: l.message(id), Committed: &l.committed}))
		return err
	})
}

func callsClient() *http.Client {
	transport := &http.Transport{Protocols: new(http.Protocols), MaxConnsPerHost: callsConnections}
	transport.Protocols.SetUnencryptedHTTP2(true)
	return &http.Client{Transport: transport}
}

// timeCalls calls random addresses at a fixed rate, and returns the sorted latencies after the warm-up in milliseconds.
func timeCalls(rate int, duration time.Duration, call func(id string) error) ([]float64, error) {
	if err := call("first"); err != nil { // until it is answered the pipeline may still be starting
		return nil, err
	}
	var (
		wait   sync.WaitGroup
		mu     sync.Mutex // guards times and failed
		times  []float64
		failed error
	)
	rng := rand.New(rand.NewPCG(1, 2))
	begin := time.Now()
	for i := range int((callsWarmUp + duration).Seconds() * float64(rate)) {
		due := begin.Add(time.Duration(i) * time.Second / time.Duration(rate))
		time.Sleep(time.Until(due))
		id := fmt.Sprint(rng.IntN(callsAddresses))
		wait.Go(func() {
			err := call(id)
			took := time.Since(due)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failed = err
			} else if due.Sub(begin) >= callsWarmUp {
				times = append(times, took.Seconds()*1000)
			}
		})
	}
	wait.Wait()
	slices.Sort(times)
	return times, failed
}
