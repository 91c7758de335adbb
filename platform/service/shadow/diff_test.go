package shadow

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/service/workerjob"
)

// compareRows compares two append-only outputs with the columns k and v, whose rows the functions return as JSON values.
// It also returns the memory that remains reserved.
func compareRows(ctx context.Context, t *testing.T, limit int64, rows int, versions ...func(i int) (k, v string)) (out *weirv1.ShadowOutput, used int64, err error) {
	runner := workerjob.Runner{Memory: memory.NewRoot(1 << 30), MemoryLimit: limit, SpillDir: t.TempDir()}
	c := &comparison{report: &weirv1.ShadowRun{}}
	err = runner.Run(ctx, "default", memory.Limits{}, "run", func(e *workerjob.Execution) error {
		var outputs []map[string]*output
		for _, row := range versions {
			o := &output{columns: []string{"k", "v"}}
			o.open(e.SpillContext())
			defer o.close()
			for i := range rows {
				k, v := row(i)
				if err := o.add(nil, []byte(k+separator+v+separator), 1); err != nil {
					return err
				}
			}
			if err := o.fold(); err != nil {
				return err
			}
			outputs = append(outputs, map[string]*output{"sink out": o})
		}
		c.execution = e
		if err := c.addOutputs(outputs[0], outputs[1], nil); err != nil {
			return err
		}
		out, used = c.report.GetOutputs()[0], e.Account.Used()
		return nil
	})
	return out, used, err
}

func TestAComparisonObeysTheMemoryLimitAndCancellation(t *testing.T) {
	row := func(i int) (k, v string) { return strconv.Itoa(i), "0" }
	if _, used, err := compareRows(t.Context(), t, 64<<20, 10_000, row, row); err != nil || used != 0 {
		t.Errorf("%d bytes remain reserved: %v", used, err)
	}
	if _, _, err := compareRows(t.Context(), t, 256<<10, 10_000, row, row); !errors.As(err, new(*memory.LimitError)) {
		t.Errorf("got %v, want a memory limit error", err)
	}
	canceled, cancel := context.WithCancelCause(t.Context())
	cancel(errCanceled)
	if _, _, err := compareRows(canceled, t, 64<<20, 10_000, row, row); !errors.Is(err, errCanceled) {
		t.Errorf("got %v, want %v", err, errCanceled)
	}
}

// Each output is twice as large as the memory limit, and half of its rows have the key 0.
func TestAComparisonSpillsAndListsTheFirstKeys(t *testing.T) {
	const rows, limit = 40_000, 8 << 20
	production := func(i int) (k, v string) { return strconv.Itoa(i % 2 * i), fmt.Sprintf(`"%0420d"`, i) }
	shadow := func(i int) (k, v string) {
		if k, v = production(i); i%8 == 1 {
			v = "null"
		}
		return k, v
	}
	var want, got []string
	for i := 1; i < rows; i += 8 {
		want = append(want, strconv.Itoa(i))
	}
	slices.Sort(want)
	out, _, err := compareRows(t.Context(), t, limit, rows, production, shadow)
	for _, d := range out.GetDifferences() {
		got = append(got, d.GetKey())
	}
	if err != nil || out.GetKeys() != rows/2+1 || out.GetDifferingKeys() != rows/8 || !slices.Equal(got, want[:MaxKeys]) {
		t.Errorf("%d of %d keys differ, and %d are listed: %v", out.GetDifferingKeys(), out.GetKeys(), len(got), err)
	}
}

// Each output is twice as large as the memory limit.
func TestTheDifferingRowsOfOneKeyNeedNotFitIntoMemory(t *testing.T) {
	version := func(first int) func(int) (k, v string) {
		return func(i int) (k, v string) { return "7", fmt.Sprintf(`"%0420d"`, first+2*i) }
	}
	rows := func(first int) (want []string) {
		for i := range MaxRowsPerKey {
			_, v := version(first)(i)
			want = append(want, `{"k":7,"v":`+v+`}`)
		}
		return want
	}
	out, _, err := compareRows(t.Context(), t, 8<<20, 40_000, version(0), version(1))
	if err != nil || out.GetKeys() != 1 || out.GetDifferingKeys() != 1 {
		t.Fatalf("%d of %d keys differ: %v", out.GetDifferingKeys(), out.GetKeys(), err)
	}
	if d := out.GetDifferences()[0]; !slices.Equal(d.GetProductionRows(), rows(0)) || !slices.Equal(d.GetShadowRows(), rows(1)) {
		t.Errorf("listed %v", d)
	}
}
