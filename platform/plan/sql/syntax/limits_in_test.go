package syntax

import (
	"strings"
	"testing"
)

func TestAnOversizedInListIsRejectedBeforeItsValuesAreParsed(t *testing.T) {
	script := func(values int) string { return "SELECT a IN (f(1, 2)" + strings.Repeat(",1", values-1) + "), b, c" }
	if errs := Parse(nil, script(MaxInValues)).Errors; errs != nil {
		t.Fatal(errs)
	}
	oversized := script(MaxInValues + 1)
	allocations := testing.AllocsPerRun(1, func() {
		if errs := Parse(nil, oversized).Errors; len(errs) != 1 || !strings.Contains(errs[0].Message, "limit of 100000 values") {
			t.Errorf("got %v", errs)
		}
	})
	if allocations > MaxInValues/10 {
		t.Errorf("the rejection took %.0f allocations", allocations)
	}
}
