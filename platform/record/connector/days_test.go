package connector

import (
	"testing"
	"time"
)

func TestDurationOptionsAcceptDays(t *testing.T) {
	spec := Spec{Fields: []Field{{Name: "wait", Type: Duration}}}
	v, err := spec.Read([]byte(`{"wait":"1d12h"}`))
	if err != nil || v.Duration("wait") != 36*time.Hour {
		t.Errorf("got %s and error %v, want 36h", v.Duration("wait"), err)
	}
}
