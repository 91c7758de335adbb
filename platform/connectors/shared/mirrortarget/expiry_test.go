package mirrortarget

import (
	"context"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/record/connector"
)

var orders = &mirror.Table{Name: "orders"}

func withExpiredDelete() *Tables {
	tables := new(Tables)
	tables.Resume(orders.Name, "original")
	tables.Expire(mirror.Event{Table: orders, Checkpoint: 5})
	return tables
}

func TestATopicIsRepairableOnlyIfItIsEmptyOrShowsTheExpiredDeletes(t *testing.T) {
	for state, repairable := range map[TopicState]bool{{}: true, {HasRecords: true}: false, {HasRecords: true, Last: 4}: false, {HasRecords: true, Last: 5}: true} {
		lost := new(connector.OutputLost)
		_ = withExpiredDelete().ExplainLoss(lost, func(connector.WriterID, string, string) (TopicState, error) { return state, nil })
		if (lost.Irreparable == "") != repairable {
			t.Errorf("%+v: got the reason %q", state, lost.Irreparable)
		}
	}
}

// copiedTopics have records, and another ID than the original.
type copiedTopics struct{ Topics }

func (copiedTopics) Create(_ context.Context, table string, requireEmpty bool) (string, error) {
	if requireEmpty {
		return "", UnknownRows(table)
	}
	return "copy", nil
}

func TestACopyOfATopicIsNotResynchronizedAfterADeleteHasExpired(t *testing.T) {
	w := &recordWriter{Topics: copiedTopics{}, ctx: t.Context(), tables: withExpiredDelete()}
	for range 2 {
		if err := w.apply(mirror.Event{Action: mirror.Mark, Table: orders}); err != nil || !strings.Contains(w.tables.StaleTables()[orders.Name], "delete it") {
			t.Fatalf("got %v, and the stale tables %v", err, w.tables.StaleTables())
		}
	}
}
