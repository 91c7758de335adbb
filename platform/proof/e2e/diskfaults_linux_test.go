package e2e

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/testseed"
)

// The test damages one file of one server, or lets its writes or syncs fail. Three servers must return the right results and repair
// the file. A single server must return the right results or name the cause, and be whole again when the file is restored.

var diskFaultSeeds = flag.Int("disk-fault-seeds", 0, "the number of disk faults for each number of servers; 0 runs a few")

func TestDiskFaults(t *testing.T) {
	for _, size := range []struct{ servers, seeds int }{{1, 3}, {3, 1}} {
		for i := range max(size.seeds, *diskFaultSeeds) {
			t.Run(fmt.Sprintf("servers=%d/%d", size.servers, i), func(t *testing.T) {
				if size.servers > 1 && *diskFaultSeeds == 0 {
					testseed.SkipUnlessFull(t)
				}
				t.Parallel()
				rng := rand.New(rand.NewPCG(testseed.Next(t), 0))
				w := newFaultWorld(t, rng, size.servers)
				switch kind := rng.IntN(6); {
				case kind == 0 && size.servers > 1 && rng.IntN(2) == 0:
					w.damageRunningReplica()
				case kind < len(fileFaults):
					w.damageFile(fileFaults[kind])
				default:
					w.failCalls([]string{"write,pwrite64", "fsync,fdatasync"}[kind-len(fileFaults)])
				}
				w.publish()
				w.requireResults()
				w.eventually("all stored data to be intact", func() error {
					out, err := w.weir("", "doctor", "--full")
					if err == nil && !strings.Contains(out, "replicas are intact") {
						return errors.New(out)
					}
					return err
				})
				if size.servers > 1 { // the results now depend on the repaired server
					w.must(w.members[(w.victim+1)%size.servers].Stop())
					w.requireResults()
				}
			})
		}
	}
}

// fileFault changes a file that is not empty.
type fileFault struct {
	name  string
	apply func(rng *rand.Rand, path string, content []byte) error
}

var fileFaults = []fileFault{
	{"changed", func(rng *rand.Rand, path string, content []byte) error {
		content = slices.Clone(content)
		at := rng.IntN(len(content))
		for tries := 0; content[at] == 0 && tries < 100; tries++ { // some files are mostly unused
			at = rng.IntN(len(content))
		}
		content[at] ^= byte(1 + rng.IntN(255))
		return os.WriteFile(path, content, 0)
	}},
	{"truncated", func(rng *rand.Rand, path string, content []byte) error {
		return os.Truncate(path, rng.Int64N(int64(len(content))))
	}},
	{"missing", func(_ *rand.Rand, path string, _ []byte) error { return os.Remove(path) }},
	{"unreadable", func(_ *rand.Rand, path string, _ []byte) error { // permissions do not apply to root
		if err := os.Remove(path); err != nil {
			return err
		}
		return os.Symlink(path, path)
	}},
}

var variablePart = regexp.MustCompile(`[0-9a-f]{6,}|[0-9]+|-R3F-\w+|topic-\w+`)

// selectFile gives each kind of file the same chance. It returns an empty string if no file is eligible.
func (w *faultWorld) selectFile(eligible func(path string) bool) string {
	kinds := map[string][]string{}
	_ = filepath.WalkDir(w.dataDir(), func(path string, d fs.DirEntry, err error) error { // a running server removes files
		if err != nil || !d.Type().IsRegular() {
			return nil //nolint:nilerr // see above
		}
		if info, err := d.Info(); err == nil && info.Size() > 0 && eligible(path) {
			kind := variablePart.ReplaceAllString(path, "")
			kinds[kind] = append(kinds[kind], path)
		}
		return nil
	})
	names := slices.Sorted(maps.Keys(kinds))
	if len(names) == 0 {
		return ""
	}
	paths := kinds[names[w.rng.IntN(len(names))]]
	return paths[w.rng.IntN(len(paths))]
}

func (w *faultWorld) damageFile(fault fileFault) {
	server, single := w.members[w.victim], len(w.members) == 1
	killed := w.rng.IntN(2) == 0
	if killed {
		server.Kill()
	} else {
		w.must(server.Stop())
	}
	blocksOnly := w.rng.IntN(2) == 0
	w.file = w.selectFile(func(path string) bool { return !blocksOnly || filepath.Ext(path) == ".blk" })
	w.Logf("%s: %s (killed: %v)", fault.name, w.file, killed)
	if killed && filepath.Base(w.file) == "weir-copy" { // only that file has the last confirmations
		clear(w.queue.confirmed)
	}
	content, err := os.ReadFile(w.file)
	w.must(err)
	w.must(fault.apply(w.rng, w.file, content))
	if !single {
		w.publish()
	}
	stopped := server.Start(w.Context()) != nil
	switch {
	case stopped && !single && fault.name != "unreadable":
		w.Fatal("the server has not repaired the file")
	case stopped:
		w.requireCause(w.lastLog())
	case single:
		stopped = w.stopsWithCause()
	}
	if !stopped {
		return
	}
	if server.Up() {
		w.must(server.Stop())
	}
	os.Remove(w.file)
	w.must(os.WriteFile(w.file, content, 0o600))
	w.must(server.Start(w.Context()))
	w.resume()
}

// damageRunningReplica changes the checksum of a block's last record. The server must repair it without a restart of its process.
func (w *faultWorld) damageRunningReplica() {
	w.file = w.selectFile(func(path string) bool { return strings.Contains(path, "+plain/msgs/") && filepath.Ext(path) == ".blk" })
	w.Logf("changed while running: %s", w.file)
	content, err := os.ReadFile(w.file)
	w.must(err)
	f, err := os.OpenFile(w.file, os.O_WRONLY, 0)
	w.must(err)
	_, err = f.WriteAt([]byte{^content[len(content)-1]}, int64(len(content)-1))
	w.must(errors.Join(err, f.Close()))
	w.requireResults()
	w.eventually("the damage to be found", func() error {
		if _, err := w.weir("", "doctor", "--full"); !w.namesCause(w.lastLog()) {
			return errors.Join(errors.New("the server log does not name the file"), err)
		}
		return nil
	})
}

var appendedFile = regexp.MustCompile(`\.blk$|journal|raft\.db$|wal|weir-ends`)

// failCalls lets system calls on one file fail while records are published. It tries other files until a call has failed, because
// the server replaces some files, and syncs others rarely.
func (w *faultWorld) failCalls(calls string) {
	const maxFiles = 30
	server, tried := w.members[w.victim], map[string]bool{}
	for failed := false; !failed; tried[w.file] = true {
		start := time.Now()
		w.publishEach(2)
		w.file = w.selectFile(func(path string) bool { // a file that is written continuously
			info, err := os.Stat(path)
			return err == nil && info.ModTime().After(start) && appendedFile.MatchString(path) && !tried[path]
		})
		if w.file == "" || len(tried) == maxFiles {
			w.Fatalf("no call of %s has failed on the files %v", calls, tried)
		}
		failed = w.injectFailures(calls)
		w.Logf("failing %s: %s (reached: %v)", calls, w.file, failed)
	}
	if strings.HasPrefix(calls, "fsync") && filepath.Ext(w.file) == ".blk" { // a journal has a fallback
		w.eventually("the server to exit", func() error {
			if server.Up() {
				return errors.New("it is running")
			}
			return nil
		})
	}
	w.restarts = true
}

// injectFailures reports whether a call has failed.
func (w *faultWorld) injectFailures(calls string) bool {
	trace := filepath.Join(w.TempDir(), "trace")
	tracer := exec.Command("strace", "-f", "-o", trace, "-p", strconv.Itoa(w.members[w.victim].PID()), "-P", w.file, "-e", "trace="+calls, "-e", "inject="+calls+":error=EIO")
	messages, err := tracer.StderrPipe()
	w.must(err)
	if err := tracer.Start(); err != nil {
		w.Skipf("failing system calls require strace: %v", err)
	}
	if line, _ := bufio.NewReader(messages).ReadString('\n'); !strings.Contains(line, "attached") {
		tracer.Wait()
		w.Skipf("strace cannot attach: %s", line)
	}
	for _, topic := range faultTopics {
		records := 1000 // too many for the journal, so that the block is synced
		if w.rng.IntN(2) == 0 || slices.Contains(topic, "--max-bytes") {
			records = 5
		}
		w.tryPublish(topic, records, 3*time.Second)
	}
	tracer.Process.Signal(syscall.SIGTERM)
	tracer.Wait()
	traced, _ := os.ReadFile(trace)
	return strings.Contains(string(traced), "INJECTED")
}
