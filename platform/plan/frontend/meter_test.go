package frontend

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sql/budget"
)

func TestTheMeterStopsThePlannerAndLocalRuns(t *testing.T) {
	var queries []string // their operators require more memory than planning gets without a reservation
	for q := range 4 {
		var columns []string
		for i := range 45 {
			columns = append(columns, fmt.Sprintf("s || '%d%s%d'", q, strings.Repeat("x", 4000), i))
		}
		queries = append(queries, "SELECT "+strings.Join(columns, ", ")+" FROM t")
	}
	text := []byte("CREATE TABLE t (s STRING) WITH ('connector' = 'topic', 'topic' = 't'); " + strings.Join(queries, " UNION ALL "))
	file, problems := parseOnce(text)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	for name, step := range map[string]func(*budget.Meter) error{
		"compile": func(m *budget.Meter) error { _, _, err := Parse(nil, text).CompileLocal(m, true); return err },
		"parse": func(m *budget.Meter) error {
			_, _, err := Parse(m, []byte("VALUES 1"+strings.Repeat(", 1", 10_000)+" x")).Compile(nil, nil)
			return err
		},
		"edit": func(m *budget.Meter) error {
			return ParseSQL(nil, "VALUES 1").WithMeter(m).Append("; VALUES 1" + strings.Repeat(", 1", 10_000)).SQL.Stopped
		},
		"plan": func(m *budget.Meter) error {
			_, _, err := planner.MakeMetered(m, file, revisedWorld{}, nil)
			return err
		},
	} {
		if err := step(budget.New(canceled, nil)); !errors.Is(err, context.Canceled) {
			t.Errorf("%s after cancellation: %v", name, err)
		}
		if _, ok := errors.AsType[*memory.LimitError](step(budget.New(t.Context(), memory.NewRoot(1<<10)))); !ok {
			t.Errorf("%s does not exhaust 1 KiB", name)
		}
		if err := step(budget.New(t.Context(), memory.NewRoot(1<<30))); err != nil {
			t.Errorf("%s with 1 GiB: %v", name, err)
		}
	}
}
