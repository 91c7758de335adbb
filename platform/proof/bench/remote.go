package main

import (
	"bufio"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
)

const (
	remoteBinary    = "bin/bench-remote"
	remoteOperator  = "functions.remote.bench.remote/*"
	remoteAddresses = 1000
	remoteFlying    = 20_000 // messages under way at a time, 20 for each address
	remoteLast      = 8 * time.Second
	stringTypename  = "io.statefun.types/string"

	neighbourRate   = 200 // calls a second, and as many messages to the endpoint beside
	neighbourLast   = 8 * time.Second
	neighbourRounds = 2
)

// remoteServer starts the server with StateFun's Go SDK, and gives where it listens.
func remoteServer(ctx context.Context) (address string, stop func(), err error) {
	p := exec.CommandContext(ctx, remoteBinary)
	p.Stderr = os.Stderr
	out, err := p.StdoutPipe()
	if err != nil {
		return "", nil, err
	}
	if err := p.Start(); err != nil {
		return "", nil, fmt.Errorf("%w; build it with: go tool task bench:remote", err)
	}
	stop = func() { _, _ = p.Process.Kill(), p.Wait() }
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		stop()
		return "", nil, err
	}
	return strings.TrimSpace(line), stop, nil
}

// runRemote lets messages go round between functions at a server of their own,
// which shares the processors.
func runRemote(ctx context.Context, c *config) error {
	address, stop, err := remoteServer(ctx)
	if err != nil {
		return err
	}
	defer stop()
	for _, kind := range []struct {
		name             string
		addresses, batch int
	}{{"1000 addresses", remoteAddresses, 1000}, {"1000 addresses, unbatched", remoteAddresses, 1}, {"one address", 1, 1000}} {
		if err := remoteRound(ctx, c, address, kind.name, kind.addresses, kind.batch); err != nil {
			return err
		}
	}
	return nil
}

func remoteRound(ctx context.Context, c *config, address, name string, addresses, batch int) error {
	r, err := newRig(ctx)
	if err != nil {
		return err
	}
	defer r.close()
	width := min(2, addresses)
	err = r.apply(ctx, fmt.Sprintf("pipeline: bounce\ncheckpoint: {interval: 1s}\nfunctions: {parallelism: %d, remote: [{types: bench.remote/*, url: \"http://%s/statefun\", wait_for_checkpoint: false, max_batch: %d}]}\n", width, address, batch))
	if err != nil {
		return err
	}
	client := weirv1connect.NewFunctionServiceClient(http.DefaultClient, r.server.URL())
	rng := rand.New(rand.NewPCG(1, 2))
	for from := 0; from < remoteFlying; from += bounceAtOnce {
		var messages []*weirv1.FunctionMessage
		for range bounceAtOnce {
			text := fmt.Sprintf("%d %d ", rng.Uint64()|1, addresses)
			text += strings.Repeat("x", bounceBytes-len(text))
			messages = append(messages, remoteMessage("bench.remote/bounce", fmt.Sprint(rng.IntN(addresses)), text))
		}
		if _, err := client.Send(ctx, connect.NewRequest(&weirv1.SendRequest{Messages: messages})); err != nil {
			return err
		}
	}
	if err := r.until(ctx, "bounce", func(s *weirv1.PipelineStatus) bool { return taken(s, remoteOperator) > 2*remoteFlying }); err != nil {
		return err
	}
	end, err := c.profiled(fmt.Sprintf("remote-%d-%d", addresses, batch))
	if err != nil {
		return err
	}
	defer end()
	m, err := r.during(ctx, "bounce", remoteOperator, remoteLast)
	if err != nil {
		return err
	}
	fmt.Printf("%-30s  %8.0f messages/s  %6.0f ns of CPU in Weir and %.2f allocations per message\n", name, m.rate, m.cpuNs, m.objects)
	return nil
}

// remoteMessage is one of StateFun's type string: a protobuf message with the text as field 1.
func remoteMessage(typ, id, text string) *weirv1.FunctionMessage {
	value := append([]byte{0x0a, byte(len(text))}, text...) // lengths below 128 are one byte
	return &weirv1.FunctionMessage{Type: typ, Id: id, Typename: stringTypename, Value: value}
}

// runNeighbours calls functions at one endpoint while another one works, fails or
// is slow: what the callers of the first see of it.
func runNeighbours(ctx context.Context, c *config) error {
	address, stop, err := remoteServer(ctx)
	if err != nil {
		return err
	}
	defer stop()
	paths := []string{"statefun", "failing", "slow"}
	p99 := map[string][]float64{}
	for range neighbourRounds {
		for _, path := range paths {
			times, err := neighbour(ctx, address, path)
			if err != nil {
				return err
			}
			fmt.Printf("  next to /%-9s p50 %6.1f ms  p99 %6.1f ms (%d calls)\n", path, quantile(times, 0.5), quantile(times, 0.99), len(times))
			p99[path] = append(p99[path], quantile(times, 0.99))
		}
	}
	healthy := median(p99[paths[0]])
	for _, path := range paths[1:] {
		fmt.Printf("p99 next to an endpoint that is %s: %+.0f%% compared with a healthy one\n", path, 100*(median(p99[path])/healthy-1))
	}
	return nil
}

func neighbour(ctx context.Context, address, path string) ([]float64, error) {
	r, err := newRig(ctx)
	if err != nil {
		return nil, err
	}
	defer r.close()
	err = r.apply(ctx, fmt.Sprintf(`
pipeline: two
checkpoint: {interval: 1s}
functions:
  parallelism: 2
  remote:
    - {types: bench.remote/*, url: "http://%[1]s/statefun", wait_for_checkpoint: false}
    - {types: bench.neighbour/*, url: "http://%[1]s/%[2]s", wait_for_checkpoint: false}
`, address, path))
	if err != nil {
		return nil, err
	}
	client := weirv1connect.NewFunctionServiceClient(http.DefaultClient, r.server.URL())
	sending, stop := context.WithCancel(ctx)
	sent := make(chan error, 1)
	go func() {
		const every = 20 * time.Millisecond
		tick := time.NewTicker(every)
		defer tick.Stop()
		rng := rand.New(rand.NewPCG(3, 4))
		for {
			var messages []*weirv1.FunctionMessage
			for range int(neighbourRate * every.Seconds()) {
				messages = append(messages, remoteMessage("bench.neighbour/answer", fmt.Sprint(rng.IntN(remoteAddresses)), "hello"))
			}
			if _, err := client.Send(sending, connect.NewRequest(&weirv1.SendRequest{Messages: messages})); err != nil {
				sent <- err
				return
			}
			select {
			case <-tick.C:
			case <-sending.Done():
				sent <- nil
				return
			}
		}
	}()
	times, err := calls(ctx, r, load{rate: neighbourRate, last: neighbourLast, message: func(id string) *weirv1.FunctionMessage {
		return remoteMessage("bench.remote/answer", id, "hello")
	}})
	stop()
	if failed := <-sent; failed != nil && sending.Err() == nil {
		return nil, failed
	}
	slices.Sort(times)
	return times, err
}
