package mqtt

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/connectors/shared/messaging/messagetest"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

func TestTopicToTopicPipelineSurvivesCrashesAndOutages(t *testing.T) {
	// The broker stores messages only for clients that have already subscribed.
	first, err := messagetest.Source(t, Kind.Source, nil, with(t, `"topic":"from","client_id":"way"`))
	if err != nil {
		t.Fatal(err)
	}
	if err := databasetest.Follow(t, first, nil).Close(); err != nil {
		t.Fatal(err)
	}
	heard, err := sourceOf(t, `"topic":"to"`)
	if err != nil {
		t.Fatal(err)
	}
	f := databasetest.Follow(t, heard, nil)
	connectortest.Survive(t, messagetest.Way(t, &Kind, with(t, `"topic":"from","client_id":"way"`), with(t, `"topic":"to"`), with(t, `"topic":"from"`), func(t *testing.T) (all []string) {
		s, err := messagetest.Sink(t, Kind.Sink, nil, with(t, `"topic":"to"`), -1)
		if err != nil {
			t.Fatal(err)
		}
		messagetest.Put(t, s, -1, 1) // after all other rows
		const last = `+{"n":-1,"s":"text -1"}`
		for !slices.Contains(all, last) {
			all = append(all, f.Changes()...)
		}
		return slices.DeleteFunc(all, func(row string) bool { return row == last })
	}))
}
