package mqtt

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestTemporaryReaderTakesNoMessagesFromAPipeline(t *testing.T) {
	const count = 10
	for topic, options := range map[string]string{
		"named":   `"topic":"named","client_id":"named"`,
		"grouped": `"topic":"$share/group/grouped"`,
	} {
		pipeline := follow(t, options, nil)
		source, err := sourceOf(t, options)
		if err != nil {
			t.Fatal(err)
		}
		ctx := connector.For(t.Context(), connector.Caller{Once: true})
		temporary, err := source.Open(ctx, connector.Split{ID: "messages"}, nil)
		if err != nil {
			t.Fatal(err)
		}
		publish(t, `"topic":"`+topic+`"`, 0, count)
		var want []string
		for i := range count {
			want = append(want, line(i))
		}
		databasetest.Same(t, pipeline.Take(count), want)
		for seen := 0; seen < count; {
			f, err := temporary.Next(ctx)
			if err != nil {
				t.Fatalf("%s: %v", topic, err)
			}
			seen += len(databasetest.Lines(f.Batch))
		}
		if err := temporary.Close(); err != nil {
			t.Error(err)
		}
	}
}

func TestMessagesForAnotherUserOfTheClientIDAreReported(t *testing.T) {
	stop(t, follow(t, `"topic":"copied/a","client_id":"copied"`, nil))
	f := follow(t, `"topic":"copied/b","client_id":"copied"`, nil)
	publish(t, `"topic":"copied/a"`, 1, 1)
	publish(t, `"topic":"copied/b"`, 2, 1)
	databasetest.Same(t, f.Take(1), []string{line(2)})
	if f.Skipped == nil || !strings.Contains(f.Skipped.Reason, `topic "copied/a"`) {
		t.Errorf("got %v, want a report of the discarded message", f.Skipped)
	}
}
