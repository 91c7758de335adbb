package local

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/backends"
	diskstate "github.com/weirstream/weir/platform/store/state/disk"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// diskMemory is the memory budget of on-disk state. It is smaller than on a server, which has the machine to itself.
const diskMemory = 128 << 20

// runFolder is the name prefix of a run's state directory. The process ID follows it.
const runFolder = "weir-run-"

// clearFormer deletes the directories that killed runs left behind, which can take gigabytes.
func clearFormer(temp string) {
	folders, _ := filepath.Glob(filepath.Join(temp, runFolder+"*-*"))
	for _, f := range folders {
		number, _, _ := strings.Cut(strings.TrimPrefix(filepath.Base(f), runFolder), "-")
		pid, err := strconv.Atoi(number)
		if err != nil {
			continue
		}
		if p, err := os.FindProcess(pid); err != nil || errors.Is(p.Signal(syscall.Signal(0)), os.ErrProcessDone) {
			_ = os.RemoveAll(f) // may belong to another user, whose next run deletes it
		}
	}
}

// disk stores the state that does not fit in memory, in a directory that is deleted when the run ends.
type disk struct {
	log     *slog.Logger
	account *memory.Account

	mu    sync.Mutex // guards what follows
	dir   string
	store backends.Disk // nil until first use
}

// open creates the state backend that the job graph selects.
func (d *disk) open(at jobgraph.Backend, o state.Options) (state.Backend, error) {
	return backends.Auto(o, at == jobgraph.OnDisk, d.openStore)
}

// openStore creates the directory on first use.
func (d *disk) openStore() (backends.Disk, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.store == nil {
		var err error
		clearFormer(os.TempDir())
		if d.dir, err = os.MkdirTemp("", fmt.Sprintf("%s%d-", runFolder, os.Getpid())); err != nil {
			return nil, fmt.Errorf("cannot create the directory for disk state: %w", err)
		}
		if d.store, err = backends.OpenDisk(diskstate.StoreOptions{Dir: d.dir, MemoryBytes: min(diskMemory, memory.Budget(memory.DefaultLimit())/2), Account: d.account, Log: d.log}); err != nil {
			return nil, err
		}
	}
	return d.store, nil
}

func (d *disk) close() error {
	if d.store == nil {
		return os.RemoveAll(d.dir)
	}
	return errors.Join(d.store.Close(), os.RemoveAll(d.dir))
}
