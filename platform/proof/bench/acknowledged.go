package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// waitingClient stores one record per call, and waits for its acknowledgement.
type waitingClient struct {
	store func() error
	close func()
}

// runAcknowledged measures clients that each wait for one record. The peers must store their data on the same disk as the
// temporary directory.
func runAcknowledged(ctx context.Context, c *config) error {
	r, err := newRig(ctx)
	if err != nil {
		return err
	}
	defer r.close()
	if _, err := r.topic(ctx, "waiting", weirv1.Layout_LAYOUT_FRAMES); err != nil {
		return err
	}
	record := jsonValue(rand.New(rand.NewPCG(1, 2)), 1)
	for _, clients := range []int{1, 64} {
		measure := func(dial func() (waitingClient, error)) func() (float64, error) {
			return func() (float64, error) { return waitingRate(clients, c.duration, dial) }
		}
		type side struct {
			name string
			rate func() (float64, error)
		}
		sides := []side{
			{"Weir over HTTP", measure(func() (waitingClient, error) { return dialHTTP(r.server.URL(), record) })},
			{"Weir over JetStream", measure(func() (waitingClient, error) { return dialJetStream(ctx, r.server.NATSURL(), record) })},
		}
		if c.postgres != "" {
			sides = append(sides, side{"PostgreSQL", func() (float64, error) { return postgresRate(ctx, c, clients, record) }})
		}
		if c.nats != "" {
			if err := createPeerStream(ctx, c.nats); err != nil {
				return err
			}
			sides = append(sides, side{"NATS", measure(func() (waitingClient, error) { return dialJetStream(ctx, c.nats, record) })})
		}
		rates := make([][]float64, len(sides))
		for range c.rounds {
			for i, s := range sides {
				stop, err := c.profiled(fmt.Sprintf("%d.%d", clients, i))
				if err != nil {
					return err
				}
				rate, err := s.rate()
				if stop(); err != nil {
					return fmt.Errorf("%s: %w", s.name, err)
				}
				rates[i] = append(rates[i], rate)
			}
		}
		for i, s := range sides {
			fmt.Printf("%2d clients, %-20s %7.0f records/s (median of %d)\n", clients, s.name, median(rates[i]), c.rounds)
		}
	}
	return nil
}

func waitingRate(clients int, duration time.Duration, dial func() (waitingClient, error)) (float64, error) {
	var stored atomic.Int64
	var all errgroup.Group
	start := time.Now()
	for range clients {
		all.Go(func() error {
			client, err := dial()
			if err != nil {
				return err
			}
			defer client.close()
			for ; err == nil && time.Since(start) < duration; stored.Add(1) {
				err = client.store()
			}
			return err
		})
	}
	err := all.Wait()
	return float64(stored.Load()) / time.Since(start).Seconds(), err
}

// dialHTTP avoids http.Client, which takes more of the shared CPUs than pgbench does.
func dialHTTP(url string, record []byte) (waitingClient, error) {
	host := strings.TrimPrefix(url, "http://")
	conn, err := net.Dial("tcp", host)
	if err != nil {
		return waitingClient{}, err
	}
	request := fmt.Appendf(nil, "POST /v1/topics/waiting HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\n%s", host, len(record), record)
	responses := bufio.NewReader(conn)
	return waitingClient{close: func() { _ = conn.Close() }, store: func() error {
		if _, err := conn.Write(request); err != nil {
			return err
		}
		response, err := http.ReadResponse(responses, nil)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if err == nil && response.StatusCode != http.StatusOK {
			err = fmt.Errorf("%s: %s", response.Status, body)
		}
		return err
	}}, nil
}

func dialJetStream(ctx context.Context, url string, record []byte) (waitingClient, error) {
	nc, err := nats.Connect(url)
	if err != nil {
		return waitingClient{}, err
	}
	js, err := jetstream.New(nc)
	return waitingClient{close: nc.Close, store: func() error {
		_, err := js.Publish(ctx, "waiting.key", record)
		return err
	}}, err
}

func createPeerStream(ctx context.Context, url string) error {
	nc, err := nats.Connect(url)
	if err != nil {
		return err
	}
	defer nc.Close()
	js, err := jetstream.New(nc)
	if err == nil {
		_, err = js.CreateStream(ctx, jetstream.StreamConfig{Name: "waiting", Subjects: []string{"waiting.*"}})
	}
	return err
}

var pgbenchRate = regexp.MustCompile(`tps = ([0-9.]+)`)

func postgresRate(ctx context.Context, c *config, clients int, record []byte) (float64, error) {
	if out, err := exec.CommandContext(ctx, "psql", c.postgres, "-c", "CREATE TABLE IF NOT EXISTS waiting (record text)").CombinedOutput(); err != nil {
		return 0, fmt.Errorf("psql: %w: %s", err, out)
	}
	cmd := exec.CommandContext(ctx, "pgbench", "--no-vacuum", "--protocol=prepared", "--file=-", "--jobs=2", "--define=record="+string(record),
		fmt.Sprint("--client=", clients), fmt.Sprint("--time=", int(c.duration.Seconds())), c.postgres)
	cmd.Stdin = strings.NewReader("INSERT INTO waiting VALUES (:record);\n")
	out, err := cmd.CombinedOutput()
	rate := pgbenchRate.FindSubmatch(out)
	if err != nil || rate == nil {
		return 0, fmt.Errorf("pgbench: %v: %s", err, out)
	}
	return strconv.ParseFloat(string(rate[1]), 64)
}
