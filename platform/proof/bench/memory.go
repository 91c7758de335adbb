package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"
)

// states are what a key of a burst leaves behind: the accumulators of a counter,
// and 100 B with the key.
var states = []struct{ name, operator string }{
	{"2 numbers", cOperator},
	{"100 B", `{kind: aggregate, input: in, key: [key], config: {aggregates: [` +
		`{fn: sum, column: value, as: a}, {fn: sum, column: value, as: b}, {fn: sum, column: value, as: c}, {fn: sum, column: value, as: d}, {fn: sum, column: value, as: e}, {fn: sum, column: value, as: f}]}}`},
}

// How long after a burst its process is looked at: soon, and when it has come to rest.
const (
	soonAfter = 3 * time.Second
	restAfter = 35 * time.Second
)

// runMemory measures a server process from outside while a million records make
// as many keys, when it has come to rest, and as it is started again.
func runMemory(ctx context.Context, c *config) error {
	for _, s := range states {
		var m remembered
		for range c.rounds {
			if err := m.measure(ctx, s.operator); err != nil {
				return err
			}
		}
		fmt.Printf("%-9s per key: %.0f MiB resident at the peak, %.0f after %s, %.0f after %s, %.0f after a restart; %.1f s of CPU (medians of %d)\n",
			s.name, median(m.most), median(m.soon), soonAfter, median(m.rest), restAfter, median(m.restarted), median(m.seconds), c.rounds)
	}
	return nil
}

// remembered is what was measured, in MiB but for the processor time; a value a round.
type remembered struct{ most, soon, rest, restarted, seconds []float64 }

func (m *remembered) measure(ctx context.Context, operator string) error {
	dir, err := os.MkdirTemp("", "weir-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	p, _, err := startProcess(ctx, dir)
	if err != nil {
		return err
	}
	r, _, _, err := burst(ctx, operator)
	r.conn.Close()
	if err != nil {
		return errors.Join(err, p.Process.Kill(), p.Wait())
	}
	pid := p.Process.Pid
	m.most = append(m.most, mib(mostResident(pid)))
	time.Sleep(soonAfter)
	m.soon = append(m.soon, mib(resident(pid)))
	time.Sleep(restAfter - soonAfter)
	m.rest = append(m.rest, mib(resident(pid)))
	if err := errors.Join(p.Process.Kill(), p.Wait()); err != nil && !killed(err) {
		return err
	}
	m.seconds = append(m.seconds, (p.ProcessState.UserTime() + p.ProcessState.SystemTime()).Seconds())
	if p, _, err = startProcess(ctx, dir); err != nil {
		return err
	}
	time.Sleep(soonAfter)
	m.restarted = append(m.restarted, mib(resident(p.Process.Pid)))
	if err := errors.Join(p.Process.Kill(), p.Wait()); err != nil && !killed(err) {
		return err
	}
	return nil
}

func mib(bytes int64) float64 { return float64(bytes >> 20) }
