package server

import (
	"slices"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

const eventsTable = "CREATE TABLE events (k INT, v INT) WITH ('connector' = 'topic', 'topic' = 'events');"

func TestAChangedTTLAppliesToExistingState(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "events")
	e.publish("events", 1, `{"k":1}`)
	const script = editingSettings + eventsTable + "CREATE MATERIALIZED VIEW v AS SELECT k, COUNT(*) AS n FROM events GROUP BY k;"
	for _, step := range []struct {
		setting string
		rows    []string
	}{{"", []string{"[1,1]"}}, {"SET 'table.exec.state.ttl' = '1 s';", nil}, {"SET 'table.exec.state.ttl' = '1 d';", []string{"[1,1]"}}} {
		e.mustApply(&weirv1.ApplyPipelineRequest{File: step.setting + script}, nil)
		e.until("SELECT * FROM v", step.rows)
	}
}

func TestRemovingAnAggregateThatFailedRequiresABackfill(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "events")
	e.publish("events", 1, `{"k":1,"v":0}`)
	e.publish("events", 1, `{"k":1,"v":5}`)
	const failing = ", SUM(10 / v) AS q"
	const script = editingSettings + eventsTable + "CREATE MATERIALIZED VIEW v AS SELECT k, COUNT(*) AS n" + failing + " FROM events GROUP BY k;"
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	e.until("SELECT * FROM v", []string{"[1,1,2]"})
	e.untilDeadLetters(1)
	edited := strings.Replace(script, failing, "", 1)
	if _, err := e.apply(&weirv1.ApplyPipelineRequest{File: edited}, nil); err == nil || !strings.Contains(err.Error(), "dead letters") {
		t.Fatalf("got %v, want an error that names the dead letters", err)
	}
	e.mustApply(&weirv1.ApplyPipelineRequest{File: edited, Backfill: true}, nil)
	e.until("SELECT * FROM v", []string{"[1,2]"})
}

func TestExpiredDeadLettersCountUntilTheyAreDeleted(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "events")
	const script = editingSettings + eventsTable + "CREATE MATERIALIZED VIEW v AS SELECT k, COUNT(*) AS n, SUM(10 / v) AS q FROM events GROUP BY k;"
	edited := &weirv1.ApplyPipelineRequest{File: strings.Replace(script, ", SUM(10 / v) AS q", "", 1)}
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	e.publish("events", 1, `{"k":1,"v":0}`)
	e.untilDeadLetters(1)
	if _, err := e.topics.UpdateTopic(e.ctx, connect.NewRequest(&weirv1.UpdateTopicRequest{Name: "p-dead-letters", MaxAgeMs: new(uint64(1000))})); err != nil {
		t.Fatal(err)
	}
	e.untilDeadLetters(0)
	if _, err := e.apply(edited, nil); err == nil || !strings.Contains(err.Error(), "expired") {
		t.Fatalf("got %v, want an error that names the expired dead letters", err)
	}
	if _, err := e.pipelines.DeleteDeadLetters(e.ctx, connect.NewRequest(&weirv1.DeleteDeadLettersRequest{Name: "p", UpTo: 1})); err != nil {
		t.Fatal(err)
	}
	e.mustApply(edited, nil)
}

func (e *editing) untilDeadLetters(total uint64) {
	e.t.Helper()
	for start := time.Now(); ; pause(start) {
		letters, err := e.pipelines.ListDeadLetters(e.ctx, connect.NewRequest(&weirv1.ListDeadLettersRequest{Name: "p"}))
		if err != nil {
			e.t.Fatal(err)
		}
		if letters.Msg.GetTotal() == total {
			return
		}
	}
}

func TestTheDeadLettersOfABackfillReplaceTheEarlierOnes(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "events")
	for _, v := range []int{0, 1, 6} {
		e.publish("events", 1, `{"k":1,"v":%d}`, v)
	}
	const script = editingSettings + eventsTable + "CREATE MATERIALIZED VIEW v AS SELECT k, COUNT(*) AS n, SUM(30 / v) AS q FROM events GROUP BY k;"
	e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	e.until("SELECT * FROM v", []string{"[1,2,35]"})
	e.untilDeadLetters(1)

	// The first row fails again, and the second one fails for the first time.
	e.mustApply(&weirv1.ApplyPipelineRequest{File: strings.Replace(script, "30 / v", "30 / (v * (v - 1))", 1), Backfill: true}, nil)
	e.until("SELECT * FROM v", []string{"[1,1,1]"})
	eventually(t, "the earlier dead letter is marked as replayed, and two new ones are listed", func() bool {
		listed, err := e.pipelines.ListDeadLetters(e.ctx, connect.NewRequest(&weirv1.ListDeadLettersRequest{Name: "p"}))
		if err != nil {
			t.Fatal(err)
		}
		var replayed []bool
		for _, l := range listed.Msg.GetLetters() {
			replayed = append(replayed, l.GetReplayed())
		}
		return slices.Equal(replayed, []bool{true, false, false})
	})
	replayed, err := e.pipelines.ReplayDeadLetters(e.ctx, connect.NewRequest(&weirv1.ReplayDeadLettersRequest{Name: "p"}))
	if err != nil {
		t.Fatal(err)
	}
	if replayed.Msg.GetRecords() != 2 {
		t.Errorf("replayed %d records, want 2", replayed.Msg.GetRecords())
	}
}
