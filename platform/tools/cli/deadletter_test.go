package cli

import (
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func TestALetterOfNoTopicHasNoPosition(t *testing.T) {
	if got := position(&weirv1.DeadLetter{Operator: "com.example/counter"}); got != "-" {
		t.Errorf("a message to a function was read at %q", got)
	}
	if got := position(&weirv1.DeadLetter{Topic: "flights", Partition: 3, Sequence: 120, SourceRow: 5}); got != "flights/3@120.5" {
		t.Errorf("a record was read at %q", got)
	}
}
