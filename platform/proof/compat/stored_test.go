package compat

import (
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/topics/embednats"
)

var store = flag.Bool("store", false, "with TestRegenerateStoredData, regenerate testdata/stored with the first release")

// The data that the released program stored, and the notes that this test needs to use it.
const (
	storedFolder    = "testdata/stored/data.tar.gz" // the data directory of a killed server
	storedBackup    = "testdata/stored/shop.backup" // of the same cluster, taken earlier
	storedSavepoint = "testdata/stored/totals.tar"
	storedNotes     = "testdata/stored/notes.json"
)

// notes holds the values that cannot be recovered from the data directory.
type notes struct {
	Tokens    tokens
	Savepoint string // of sums
	Cursor    string `json:",omitempty"`
}

func readNotes(t *testing.T, path string) (n notes) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &n)
	}
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// Function topics retain messages for a week, so a data directory that is stored for longer cannot contain any. The backup contains them.
func TestRegenerateStoredData(t *testing.T) {
	if !*store {
		t.Skip("only with -store")
	}
	r := released(t, firstRelease)
	s := newSite(t)
	s.serve(r.binary)
	s.open(r, shop())
	p := s.people(atServer)
	p.open()
	n := notes{Tokens: s.makeTokens(), Savepoint: s.savepoint("sums")}
	if err := os.RemoveAll(filepath.Dir(storedFolder)); err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Dir(storedFolder), 0o755); err != nil {
		t.Fatal(err)
	}
	s.weir("", "backup", "create", storedBackup)
	s.weir("", "savepoint", "export", s.savepoint("totals"), storedSavepoint)
	p.hears(func(node int64) bool { return !p.late[node] }) // the others are in the backup
	s.weir("", "pipeline", "delete", "people")
	s.weir("", "topic", "delete", "told")
	s.die(totals())
	text, err := json.Marshal(n)
	if err == nil {
		err = os.WriteFile(storedNotes, append(text, '\n'), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	if out, err := command(t.Context(), ".", "tar", "-C", s.DataDir(), "--exclude", "./cache", "--exclude", "./audit.log", "-czf", storedFolder, "."); err != nil {
		t.Fatal(err, out)
	}
}

// unpack extracts the stored data directory into the site's data directory. only restricts it to the given files.
func (s *site) unpack(only ...string) {
	s.t.Helper()
	if err := os.MkdirAll(s.DataDir(), 0o700); err != nil {
		s.t.Fatal(err)
	}
	if out, err := command(s.t.Context(), ".", "tar", append([]string{"-C", s.DataDir(), "-xzf", storedFolder}, only...)...); err != nil {
		s.t.Fatal(err, out)
	}
}

func TestAStoredDataDirectoryResumesExactlyOnce(t *testing.T) {
	n := readNotes(t, storedNotes)
	s := newSite(t)
	s.unpack()
	s.serve(today(t))
	s.check(n.Tokens)
	for _, p := range shop() {
		s.takeOver(p, opened, later)
	}
	s.letter()
	s.repeat(sums(), n.Savepoint)
}

func TestAStoredDataDirectoryIsMigratedWithoutItsInput(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.unpack()
	s.expire("orders", "numbers", "baskets", "prices")
	for _, place := range []string{failpoint.StateConverted, failpoint.MigrationPlanned} {
		s.serveUntil(place)
	}
	s.serve(today(t))
	for _, p := range []*part{totals(), sums(), priced()} {
		s.shows(p, opened, pending)
		s.weir("", "pipeline", "rescale", p.name, "--parallelism", "3")
		s.weir("", "pipeline", "rollback", p.name, "1")
		s.feed(p, later)
		s.shows(p, opened, later)
	}
}

// expire removes all records of some topics while the server is stopped.
func (s *site) expire(topics ...string) {
	server, err := embednats.Start(s.t.Context(), embednats.Options{DataDir: filepath.Join(s.DataDir(), "nats")})
	must(s.t, err)
	defer server.Close()
	nc, err := server.Connect("test")
	must(s.t, err)
	defer nc.Close()
	js, err := jetstream.New(nc)
	must(s.t, err)
	for _, topic := range topics {
		stream, err := js.Stream(within(s.t, patience), "WEIR_default+"+topic)
		must(s.t, err)
		must(s.t, stream.Purge(within(s.t, patience)))
	}
}

// repeat restarts a part from a savepoint that was taken after its first stage, so all later input is processed again.
func (s *site) repeat(p *part, savepoint string) {
	s.t.Helper()
	s.weir(p.file, "pipeline", "apply", "-", "--from-savepoint", savepoint, "--allow-duplicates")
	s.weir("", "pipeline", "resume", p.name)
	again := *p
	again.stages[pending] = p.stages[later]
	s.shows(&again, opened, later)
}

func TestAStoredBackupIsRestoredWithItsState(t *testing.T) {
	s := newSite(t)
	s.unpack("./secrets.key")
	s.serve(today(t))
	s.weir("", "backup", "restore", storedBackup, "--positions", "start")
	for _, p := range shop() {
		s.weir("", "pipeline", "resume", p.name)
		s.takeOver(p, pending, pending)
	}
	p := s.people(atServer)
	p.round(laterMs) // was sent before the data was stored
	s.weir("", "pipeline", "resume", "people")
	p.takeOver(true)
}

func TestAStoredSavepointStartsAPipeline(t *testing.T) {
	s := newSite(t)
	s.serve(today(t))
	s.weir("", "savepoint", "import", storedSavepoint)
	p := totals()
	s.startFrom(p, "s1")
	s.takeOver(p, pending, pending)
}
