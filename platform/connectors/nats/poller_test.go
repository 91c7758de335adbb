package nats

import (
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

func TestSleepIsTheDefaultOnlyWhereItCannotLoseMessages(t *testing.T) {
	for config, want := range map[*jetstream.StreamConfig][2]bool{ // without and with a filter
		{}:                                   {true, false},
		{DenyPurge: true, MaxAge: time.Hour}: {true, true},
		{DenyPurge: true, MaxMsgs: 100}:      {},
		{MaxAge: time.Second}:                {},
		{MaxBytes: 1, Discard: jetstream.DiscardNew}: {true, false},
	} {
		if got := [2]bool{safeToSleep(config, false), safeToSleep(config, true)}; got != want {
			t.Errorf("%+v: got %v, expected %v", config, got, want)
		}
	}
}
