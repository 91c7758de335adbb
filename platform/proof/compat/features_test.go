package compat

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/proof/e2e"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/platform/store/blob/s3test"
)

// feature is a SQL pipeline that stores something in a format that release 9edf33cb introduced. All features use plan
// version 2 and on-demand checkpoints, which are committed to the checkpoint log if the object store is a bucket.
//
// A feature advances in steps, which different versions of Weir can run. Step i adds the amount i+1 to every key.
type feature struct {
	part                     // only the name and the file
	create  func(*site)      // creates the topics
	advance func(*site, int) // feeds a step and checks the results of all steps so far
}

// featureKeys is the number of keys. It is large enough for every task and partition to have some.
const featureKeys = 9

// features returns the features that require no external server other than a bucket.
func features() []*feature {
	return []*feature{totalsFeature("ondisk", "disk", 1), totalsFeature("spread", "auto", 2), upsertFeature(), cursorFeature()}
}

func (f *feature) open(s *site) {
	s.t.Helper()
	f.create(s)
	s.weir(f.file, "pipeline", "apply", "-")
	f.advance(s, 0)
}

// amountRows returns the input records of a step.
func amountRows(step int) (rows []string) {
	for k := range featureKeys {
		rows = append(rows, fmt.Sprintf(`{"k":%d,"n":%d}`, k, step+1))
	}
	return rows
}

// totalRows returns the sum of every key after a step.
func totalRows(step int) (rows []string) {
	for k := range featureKeys {
		rows = append(rows, fmt.Sprintf(`{"k":%d,"total":%d}`, k, (step+1)*(step+2)/2))
	}
	return rows
}

func featureHeader(name string) string {
	return fmt.Sprintf("SET 'pipeline.name' = '%s';\nSET 'parallelism.default' = '2';\n", name)
}

// newFeature returns a feature whose statements read the topic NAME_in.
func newFeature(name string, streams int, statements string, check func(*site, int)) *feature {
	return &feature{
		part: part{name: name, file: featureHeader(name) + topicTable(name+"_in", "k INT, n INT") + statements},
		create: func(s *site) {
			for _, topic := range []string{name + "_in", name + "_out"} {
				s.weir("", "topic", "create", topic, "--partitions", "4", "--streams", fmt.Sprint(streams))
			}
		},
		advance: func(s *site, step int) {
			s.weir(lines(amountRows(step)...), "topic", "publish", name+"_in", "--file", "-", "--key", "k")
			check(s, step)
		},
	}
}

// totalsFeature sums its input in a view, and copies it exactly once to a topic. Its topics have the given number of streams.
func totalsFeature(name, backend string, streams int) *feature {
	f := newFeature(name, streams, topicTable(name+"_out", "k INT, n INT")+fmt.Sprintf(`INSERT INTO %[1]s_out SELECT k, n FROM %[1]s_in;
CREATE MATERIALIZED VIEW %[1]s_totals AS SELECT k, SUM(n) AS total FROM %[1]s_in GROUP BY k;
`, name), func(s *site, step int) {
		s.answers("SELECT * FROM "+name+"_totals", totalRows(step)...)
		var want, got []string
		for i := range step + 1 {
			want = append(want, amountRows(i)...)
		}
		s.await("the records of "+name+"_out", func() (bool, string) {
			got = s.read(name + "_out")
			return len(got) >= len(want), fmt.Sprint(got)
		})
		slices.Sort(got)
		if slices.Sort(want); !slices.Equal(got, want) {
			s.t.Errorf("topic %s_out contains %v, want %v", name, got, want)
		}
	})
	f.file = "SET 'state.backend.type' = '" + backend + "';\n" + f.file
	return f
}

// upsertFeature replaces the rows of an Iceberg table at every step. The table is in the bucket of newBucket.
func upsertFeature() *feature {
	const table = `lake (k INT, total INT, PRIMARY KEY (k) NOT ENFORCED)
WITH ('connector' = 'iceberg', 'path' = 's3://` + s3test.Bucket + `/lake/', 'region' = 'us-east-1', 'path_style' = 'true'`
	return newFeature("upserts", 1, "CREATE TABLE "+table+`, 'commit_interval' = '0s');
INSERT INTO lake SELECT k, SUM(n) FROM upserts_in GROUP BY k;
`, func(s *site, step int) {
		s.answers("CREATE TEMPORARY TABLE "+table+"); SELECT * FROM lake", totalRows(step)...)
	})
}

// newBucket starts an S3 server, and makes it the default endpoint of the processes that the test starts.
func newBucket(t *testing.T) *s3test.Server {
	t.Helper()
	bucket := s3test.New(t)
	address, err := url.Parse(bucket.URL(s3test.Bucket, ""))
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("AWS_ENDPOINT_URL_S3", address.Query().Get("endpoint"))
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	return bucket
}

// cursorFeature follows a view with a subscription that resumes from the cursor of the previous step.
func cursorFeature() *feature {
	f := newFeature("cursor", 1, "CREATE MATERIALIZED VIEW followed AS SELECT k, SUM(n) AS total FROM cursor_in GROUP BY k;\n", func(*site, int) {})
	feed := f.advance
	f.advance = func(s *site, step int) {
		rows := map[string]int{}
		if step == 0 {
			feed(s, step)
			s.answers("SELECT * FROM followed", totalRows(step)...)
		} else {
			for _, row := range totalRows(step - 1) {
				rows[row] = 1
			}
		}
		stream, err := s.client.Queries.SubscribeView(within(s.t, patience),
			connect.NewRequest(&weirv1.SubscribeViewRequest{Namespace: e2e.Namespace, View: "followed", Cursor: s.cursor}))
		if err != nil {
			s.t.Fatal(err)
		}
		defer stream.Close()
		for fed := step == 0; stream.Receive(); fed = true {
			event := stream.Msg()
			if step > 0 && event.GetSnapshot() != nil {
				s.requireDisplacedCursor()
				clear(rows)
			}
			if !fed { // only now, because new checkpoints could displace the checkpoint of the cursor
				feed(s, step)
			}
			applyChanges(rows, event)
			if event.GetConsistent() && slices.Equal(slices.Sorted(maps.Keys(rows)), totalRows(step)) {
				s.cursor = event.GetCursor()
				return
			}
		}
		s.t.Fatalf("step %d: the subscription ended with the rows %v: %v", step, rows, stream.Err())
	}
	return f
}

// requireDisplacedCursor fails unless the restarts of an upgrade have displaced the checkpoint of the cursor.
func (s *site) requireDisplacedCursor() {
	status, err := s.client.Status(s.t.Context(), "cursor")
	must(s.t, err)
	at, err := strconv.ParseUint(strings.Split(s.cursor, ".")[1], 10, 64)
	if must(s.t, err); status.GetLastCheckpoint().GetId() <= at+deploy.DefaultRetain {
		s.t.Fatalf("the cursor %q causes a new snapshot at checkpoint %d", s.cursor, status.GetLastCheckpoint().GetId())
	}
}

// applyChanges updates the count of each row, and removes the rows whose count is zero.
func applyChanges(rows map[string]int, event *weirv1.SubscribeViewResponse) {
	signs := [...]int{+1, -1, +1, -1} // insert, update before, update after, delete
	for i, row := range event.GetRows() {
		if rows[row] += signs[event.GetKinds()[i]]; rows[row] == 0 {
			delete(rows, row)
		}
	}
}

// sharedSlotFeature reads two PostgreSQL tables through one replication slot. The steps alternate between the tables.
func sharedSlotFeature(t *testing.T) *feature {
	db := postgrestest.Shared(t)
	db.DropSlotsAfter(t)
	const slots = "SELECT slot_name FROM pg_replication_slots ORDER BY 1"
	others := len(db.Rows(t, slots))
	file := featureHeader("shared")
	var tables, first []string
	for _, name := range []string{"even", "odd"} {
		tables = append(tables, db.Table(t, "k int, n int, PRIMARY KEY (k, n)"))
		file += fmt.Sprintf(`CREATE TABLE %s (k INT, n INT, PRIMARY KEY (k, n) NOT ENFORCED)
WITH ('connector' = 'postgres-cdc', 'url' = '%s', 'username' = '%s', 'password' = '${secret:shop}', 'table' = '%s');
`, name, db.URL(), postgrestest.Admin, tables[len(tables)-1])
	}
	file += "CREATE MATERIALIZED VIEW shared_totals AS SELECT k, SUM(n) AS total FROM (SELECT * FROM even UNION ALL SELECT * FROM odd) GROUP BY k;\n"
	return &feature{
		part:   part{name: "shared", file: file},
		create: func(s *site) { s.weir(postgrestest.Password, "secret", "set", "shop") },
		advance: func(s *site, step int) {
			db.Exec(t, fmt.Sprintf("INSERT INTO %s SELECT k, %d FROM generate_series(0, %d) k", tables[step%2], step+1, featureKeys-1))
			s.answers("SELECT * FROM shared_totals", totalRows(step)...)
			if step == 0 {
				first = db.Rows(t, slots)
			}
			if now := db.Rows(t, slots); len(now) != others+1 || !slices.Equal(now, first) {
				t.Errorf("step %d: the replication slots are %s; want one slot, as in step 0: %s", step, strings.Join(now, ", "), strings.Join(first, ", "))
			}
		},
	}
}

// objectStores are the kinds of object store that the features are tested with.
var objectStores = []string{"local", "bucket"}

// newFeatureSite returns a site with the given kind of object store.
func newFeatureSite(t *testing.T, store string, bucket *s3test.Server, args ...string) *site {
	t.Helper()
	if store == "bucket" {
		args = append(args, "--blob", bucket.URL(s3test.Bucket, "weir"))
	}
	return newSite(t, args...)
}

// Each server is killed, so its successor recovers from the checkpoint log or from the data directory.
func TestFeaturesSurviveAnUpgrade(t *testing.T) {
	eachBuilt(t, recordedReleases(t), func(t *testing.T, r *release) {
		for _, store := range objectStores {
			t.Run(store, func(t *testing.T) {
				all := append(features(), sharedSlotFeature(t))
				s := newFeatureSite(t, store, newBucket(t))
				s.serve(r.binary)
				for _, f := range all {
					f.open(s)
				}
				for i := range 2 {
					s.process.Kill()
					s.serve(today(t))
					for _, f := range all {
						f.advance(s, i+1)
						s.unchanged(&f.part)
					}
				}
			})
		}
	})
}

// Each feature has one task on a released worker and one on today's, under either version of the controller.
func TestFeaturesRunOnWorkersOfTwoVersions(t *testing.T) {
	r := previousRelease(t)
	all := append(features(), sharedSlotFeature(t))
	s := newFeatureSite(t, "bucket", newBucket(t), "--role", "controller,gateway")
	s.serveTwoWorkers(r)
	for _, f := range all { // one at a time: each requires the only slot of both workers
		f.open(s)
		for i, binary := range []string{today(t), r.binary} {
			s.process.Kill()
			s.serve(binary)
			f.advance(s, i+1)
		}
		s.weir("", "pipeline", "stop", f.name)
	}
}
