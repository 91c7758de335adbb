package cli

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"
)

func TestNexmarkReportsTheCostOfAQuery(t *testing.T) {
	var got NexmarkOptions
	local := Local{Nexmark: []string{"q0", "q5"}, RunNexmark: func(_ context.Context, o NexmarkOptions) error {
		got = o
		o.Tell(NexmarkResult{Query: "q5", Events: 3000, Elapsed: 2 * time.Second, CPU: 4 * time.Second, Making: time.Second})
		return nil
	}}
	out, errs, exit := run(t, "", "", local, "bench", "nexmark", "--queries", "q5", "--events", "3000", "--state", "disk")
	if exit != 0 || errs != "" || !strings.HasSuffix(out, "q5              3,000      2.00      4.00        1.00            1,000\n") {
		t.Errorf("exit %d: %s%s", exit, out, errs)
	}
	if len(got.Queries) != 1 || got.Queries[0] != "q5" || got.Events != 3000 || got.State != "disk" || got.Parallelism != 1 {
		t.Errorf("%+v", got)
	}
	out, _, exit = run(t, "", "", local, "bench", "nexmark", "-o", "json")
	if exit != 0 || !strings.Contains(out, `"events_per_cpu_second": 1000,`) || !strings.Contains(out, `"generator_cpu_seconds": 1,`) {
		t.Errorf("exit %d: %s", exit, out)
	}
}

func TestNexmarkRejectsInvalidArguments(t *testing.T) {
	local := Local{Nexmark: []string{"q0", "q5"}, RunNexmark: func(context.Context, NexmarkOptions) error { return errors.New("it was run") }}
	for want, args := range map[string][]string{
		"available queries: q0, q5":      {"--queries", "q6"},
		"use 'memory' or 'disk'":         {"--state", "ram"},
		"both values must be at least 1": {"--events", "0"},
	} {
		if _, errs, exit := run(t, "", "", local, append([]string{"bench", "nexmark"}, args...)...); exit == 0 || !strings.Contains(errs, want) {
			t.Errorf("%v: exit %d: %s", args, exit, errs)
		}
	}
}
