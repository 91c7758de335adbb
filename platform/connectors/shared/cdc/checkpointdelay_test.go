package cdc

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestCheckpointDelayIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d CheckpointDelay
		for _, c := range []struct {
			rows bool
			want time.Duration
		}{{true, maxCheckpointDelay}, {false, maxIdleDelay}} {
			start := time.Now()
			for d.Active(true) {
				if time.Sleep(time.Second); c.rows {
					d.NoteRows()
				}
			}
			if got := time.Since(start); got != c.want+time.Second {
				t.Errorf("the delay lasted %s, want %s", got, c.want+time.Second)
			}
			if d.NoteRows(); d.Active(true) || d.Active(false) {
				t.Error("an expired delay became active again")
			}
		}
	})
}
