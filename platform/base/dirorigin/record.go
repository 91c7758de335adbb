package dirorigin

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"github.com/weirstream/weir/platform/base/durable"
)

const (
	anchorFile = "origin"
	recordFile = "origin.json"
)

// Copy describes a directory that is, or may be, a copy.
type Copy struct {
	ID       string    `json:"id"`       // distinguishes it from the original and from other copies
	Detected time.Time `json:"detected"` // when it was first used
	Origin   use       `json:"origin"`   // the last use of the original before the copy was made
	// Confirmed is set if the original has run since the copy was made.
	Confirmed bool `json:"confirmed,omitempty"`
	// Concurrent is set if the original was running when the copy was first used.
	Concurrent bool `json:"concurrent,omitempty"`
}

// Restore describes a directory that may lack the changes of a later run.
type Restore struct {
	Detected time.Time `json:"detected"`
	// Proven is not set if the directory may also have been moved to a new disk with the same path.
	Proven bool `json:"proven,omitempty"`
}

// fingerprint identifies an empty file in the directory. A file-level copy changes both fields. Either alone is not enough:
// chown changes the time, and some network file systems do not keep inode numbers.
type fingerprint struct {
	Inode   uint64 `json:"inode"`
	Changed int64  `json:"changed"`
}

// use describes where and how a process uses the directory.
type use struct {
	Anchor   fingerprint `json:"anchor"`
	Host     string      `json:"host"`
	Path     string      `json:"path"`
	Store    string      `json:"store,omitempty"`
	Registry string      `json:"registry,omitempty"`
	Run      string      `json:"run"`
	Running  bool        `json:"running,omitempty"`
}

// record is the content of recordFile. The values that it points to never change.
type record struct {
	use
	Lineage string `json:"lineage"` // the same in all copies
	// The registry contains Pending, or Held if the write of Pending failed.
	Held     Claim    `json:"held,omitzero"`
	Pending  Claim    `json:"pending,omitzero"`
	AnyClaim bool     `json:"any_claim,omitempty"`
	Copy     *Copy    `json:"copy,omitempty"`
	FormerID string   `json:"former_id,omitempty"`
	Restore  *Restore `json:"restore,omitempty"`
}

// neighbor describes another directory with the same lineage.
type neighbor struct {
	exists, running bool
	run             string
	anchor          fingerprint
}

// disk is the file system as seen from one directory.
type disk interface {
	// identify returns the directory's anchor, host and path.
	identify() use
	load() (record, error)
	save(record) error
	// inspect looks for another directory of the lineage at a path.
	inspect(path, lineage string) neighbor
	// reserve reports whether no other process on this host uses a directory of the lineage, wherever that is.
	reserve(lineage string) bool
	close() error
}

// directory implements disk. It holds a lock on its anchor, which shows to copies that it is in use.
type directory struct {
	path   string
	anchor *os.File     // nil if it cannot be created
	name   net.Listener // see reserve
}

func openDirectory(path string) *directory {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	}
	d, name := &directory{path: path}, filepath.Join(path, anchorFile)
	if _, err := os.Stat(name); err != nil {
		_ = durable.Create(name, bytes.NewReader(nil), 0o600) // if the disk is full, save reports it
	}
	if f, err := os.Open(name); err == nil {
		d.anchor = f
		markInUse(f)
	}
	return d
}

func (d *directory) identify() use {
	return use{Anchor: identify(filepath.Join(d.path, anchorFile)), Host: hostID(), Path: d.path}
}

func (d *directory) load() (r record, err error) {
	data, err := os.ReadFile(filepath.Join(d.path, recordFile))
	if err == nil {
		err = json.Unmarshal(data, &r)
	}
	return r, err
}

func (d *directory) save(r record) error {
	data, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return durable.Replace(filepath.Join(d.path, recordFile), bytes.NewReader(data), 0o600)
}

func (d *directory) inspect(path, lineage string) neighbor {
	own, ownErr := os.Stat(d.path)
	other, err := os.Stat(path)
	if err == nil && ownErr == nil && os.SameFile(own, other) {
		return neighbor{}
	}
	r, err := (&directory{path: path}).load()
	if path == "" || os.IsNotExist(err) || err == nil && r.Lineage != lineage {
		return neighbor{}
	}
	anchor := filepath.Join(path, anchorFile) // a directory that cannot be read counts as present
	return neighbor{exists: true, running: inUse(anchor), run: r.Run, anchor: identify(anchor)}
}

// reserve binds an abstract socket name, which exists only on Linux and disappears with the process. Nothing connects to it.
func (d *directory) reserve(lineage string) bool {
	if d.name != nil || runtime.GOOS != "linux" {
		return true
	}
	var err error
	d.name, err = net.Listen("unix", "@weir-origin-"+lineage)
	return !errors.Is(err, syscall.EADDRINUSE)
}

func (d *directory) close() error {
	if d.name != nil {
		_ = d.name.Close() // it has no connections
	}
	if d.anchor == nil {
		return nil
	}
	return d.anchor.Close()
}

// hostID identifies the set of paths that this process can see. Containers often share a host name and have no machine ID,
// so they are told apart by their mount namespace.
func hostID() string {
	name, _ := os.Hostname() // each part that is unavailable is left empty
	if id, _ := os.ReadFile("/etc/machine-id"); len(bytes.TrimSpace(id)) > 0 {
		return Digest(name + string(id))
	}
	boot, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	mounts, _ := os.Readlink("/proc/self/ns/mnt")
	return Digest(name + string(boot) + mounts)
}

// Digest returns an ID for a string that must not be stored, such as a URL with credentials.
func Digest(s string) string {
	sum := sha256.Sum256([]byte(s))
	return hex.EncodeToString(sum[:8])
}
