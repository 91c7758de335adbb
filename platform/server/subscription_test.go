package server

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/service/views"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// subscriber folds the server-sent events of a view, and reconnects like an EventSource.
type subscriber struct {
	app       *application
	path      string
	response  *http.Response
	lines     *bufio.Scanner
	lastID    string
	rows      map[string]int
	snapshots int
}

func (a *application) subscribe(path string) *subscriber {
	s := &subscriber{app: a, path: path}
	s.connect()
	a.t.Cleanup(func() { _ = s.response.Body.Close() })
	return s
}

func (s *subscriber) connect() {
	if s.response != nil {
		_ = s.response.Body.Close()
	}
	s.response = s.app.open("GET /v1/views/"+s.path, "", "Accept", "text/event-stream", "Last-Event-ID", s.lastID) //nolint:bodyclose // see subscribe
	s.lines = bufio.NewScanner(s.response.Body)
	s.lines.Buffer(nil, 4<<20)
}

// next applies one event, and reports whether it ends at a checkpoint.
func (s *subscriber) next() (consistent bool) {
	t := s.app.t
	t.Helper()
	for s.lines.Scan() {
		if id, ok := strings.CutPrefix(s.lines.Text(), "id: "); ok {
			s.lastID = id
		}
		data, ok := strings.CutPrefix(s.lines.Text(), "data: ")
		if !ok {
			continue
		}
		var e struct {
			Snapshot *struct{}
			Changes  []struct {
				Op  string
				Row json.RawMessage
			}
			Consistent bool
			Code       string
		}
		if err := json.Unmarshal([]byte(data), &e); err != nil || e.Code != "" {
			t.Fatalf("%s: %s: %v", s.path, data, err)
		}
		if e.Snapshot != nil {
			s.rows, s.snapshots = map[string]int{}, s.snapshots+1
		}
		for _, c := range e.Changes {
			switch row := string(c.Row); {
			case c.Op == "insert" || c.Op == "update_after":
				s.rows[row]++
			case s.rows[row] == 0:
				t.Fatalf("%s: %s of %s, which was not inserted", s.path, c.Op, row)
			case s.rows[row] == 1:
				delete(s.rows, row)
			default:
				s.rows[row]--
			}
		}
		return e.Consistent
	}
	t.Fatalf("%s: the stream has ended with %d distinct rows: %v", s.path, len(s.rows), s.lines.Err())
	return false
}

// await applies events until the rows are the wanted ones.
func (s *subscriber) await(snapshots int, rows ...string) {
	s.app.t.Helper()
	want := map[string]int{}
	for _, row := range rows {
		want[row]++
	}
	for !s.next() || !maps.Equal(s.rows, want) {
	}
	if s.snapshots != snapshots {
		s.app.t.Errorf("%s: %d snapshots, want %d", s.path, s.snapshots, snapshots)
	}
}

func TestSubscribersResumeAfterRestartsAndFollowABackfill(t *testing.T) {
	t.Parallel()
	a := startApplication(t)
	const script = `CREATE MATERIALIZED VIEW totals AS SELECT k, %s AS total FROM events GROUP BY k HAVING COUNT(*) <> 3;
		CREATE MATERIALIZED VIEW plain AS SELECT k FROM events;`
	a.apply("p", fmt.Sprintf(script, "SUM(id)"), false)
	all, one, plain := a.subscribe("totals/changes"), a.subscribe("totals/changes?key=b"), a.subscribe("plain/changes")
	all.await(1)
	a.publish(`{"k":"a","id":1}`, `{"k":"b","id":2}`, `{"k":"b","id":3}`)
	all.await(1, `{"k":"a","total":1}`, `{"k":"b","total":5}`)
	one.await(1, `{"k":"b","total":5}`)
	plain.await(1, `{"k":"a"}`, `{"k":"b"}`, `{"k":"b"}`)

	// The changes that a disconnected subscriber has missed come from the history.
	a.publish(`{"k":"a","id":4}`, `{"k":"b","id":5}`)
	one.await(1)
	all.connect()
	all.await(1, `{"k":"a","total":5}`)

	// A cursor for other keys does not describe the subscriber's rows.
	other := &subscriber{app: a, path: "totals/changes", lastID: one.lastID}
	other.connect()
	other.await(1, `{"k":"a","total":5}`)
	a.check(other.response.Body.Close())

	a.check(a.Close())
	a.launch()
	a.publish(`{"k":"b","id":6}`)
	a.await("SELECT total FROM totals WHERE k = 'b'", "[[16]]")
	// After a restart, they come from the retained checkpoints.
	p, _ := a.controller().raft.View().PipelineNamed(catalog.DefaultNamespace, "p")
	retained := slices.ContainsFunc(p.Job.Retained, func(cp catalog.Checkpoint) bool { return strings.Contains(all.lastID, fmt.Sprintf(".%d.", cp.ID)) })
	all.connect()
	if all.next(); retained && all.snapshots > 1 && a.lastCheckpoint("p") == p.Job.Last.ID {
		t.Error("a cursor of a retained checkpoint starts a snapshot")
	}
	if want := map[string]int{`{"k":"a","total":5}`: 1, `{"k":"b","total":16}`: 1}; !maps.Equal(all.rows, want) {
		t.Errorf("after a restart, the rows are %v, want %v", all.rows, want)
	}

	a.apply("p", fmt.Sprintf(script, "-COUNT(*)"), true)
	all.await(all.snapshots+1, `{"k":"a","total":-2}`, `{"k":"b","total":-4}`)
}

func (a *application) lastCheckpoint(pipeline string) uint64 {
	p, _ := a.controller().raft.View().PipelineNamed(catalog.DefaultNamespace, pipeline)
	return p.Job.Last.ID
}

// A subscriber that stalls in the middle of a snapshot delays nobody, and continues from the newer checkpoints.
func TestASnapshotSpansCheckpoints(t *testing.T) {
	t.Parallel()
	a := startApplication(t)
	a.apply("p", "CREATE MATERIALIZED VIEW latest AS SELECT id, MAX(k) AS k FROM events GROUP BY id;", false)
	const keys = 2000
	publish := func(letter string) (rows []string) {
		for id := range keys {
			rows = append(rows, fmt.Sprintf(`{"id":%d,"k":"%s"}`, id, strings.Repeat(letter, 500)))
		}
		a.publish(rows...)
		return rows
	}
	fast := a.subscribe("latest/changes")
	fast.await(1, publish("a")...)

	got, responses, done := map[string]int{}, 0, errors.New("done")
	err := a.controller().services.views.Subscribe(a.ctx, &weirv1.SubscribeViewRequest{View: "latest"}, func(m *weirv1.SubscribeViewResponse) error {
		if responses++; (m.GetSnapshot() != nil) != (responses == 1) || m.GetConsistent() == (m.GetCursor() == views.SnapshotCursor) {
			t.Errorf("response %d: snapshot %v, cursor %s, consistent %t", responses, m.GetSnapshot(), m.GetCursor(), m.GetConsistent())
		}
		for i, row := range m.GetRows() {
			if got[row] += []int{1, -1, 1, -1}[m.GetKinds()[i]]; got[row] == 0 {
				delete(got, row)
			}
		}
		if responses == 1 {
			fast.await(1, publish("b")...)
		}
		if m.GetConsistent() {
			return done
		}
		return nil
	})
	if !errors.Is(err, done) || responses < 3 || !maps.Equal(got, fast.rows) {
		t.Errorf("after %d responses: %d distinct rows, want %d; error %v", responses, len(got), keys, err)
	}
}

func TestRowsExpireForSubscribersWhileThePipelineSleeps(t *testing.T) {
	t.Parallel()
	a := startApplication(t)
	a.apply("p", "SET 'pipeline.sleep' = '1 s'; SET 'table.exec.state.ttl' = '2 s'; CREATE MATERIALIZED VIEW recent AS SELECT k FROM events;", false)
	s := a.subscribe("recent/changes")
	s.await(1)
	// On a slow machine, a row can expire before its checkpoint is committed.
	for seen := false; !seen; seen = s.next() && len(s.rows) > 0 {
		a.publish(`{"k":"a"}`)
	}
	for !s.next() || len(s.rows) > 0 {
	}
	for p := (&catalog.Pipeline{}); p.Job.State != catalog.JobDormant; p, _ = a.controller().raft.View().PipelineNamed(catalog.DefaultNamespace, "p") {
		a.check(a.ctx.Err())
		time.Sleep(20 * time.Millisecond)
	}

	_, err := weirv1connect.NewPipelineServiceClient(http.DefaultClient, a.URL()).StopPipeline(a.ctx, connect.NewRequest(&weirv1.StopPipelineRequest{Name: "p"}))
	a.check(err)
	for deleted := false; !deleted; time.Sleep(20 * time.Millisecond) { // it must have stopped first
		a.check(a.ctx.Err())
		_, err = weirv1connect.NewPipelineServiceClient(http.DefaultClient, a.URL()).DeletePipeline(a.ctx, connect.NewRequest(&weirv1.DeletePipelineRequest{Name: "p"}))
		deleted = err == nil
	}
	for s.lines.Scan() && s.lines.Text() != "event: error" {
	}
	if s.lines.Scan(); !strings.Contains(s.lines.Text(), `"code":"not_found"`) {
		t.Errorf("the subscription to a deleted view ends with %q", s.lines.Text())
	}
}
