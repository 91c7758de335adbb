package file

import (
	"cmp"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// temporarySettle is how long a file with a temporary name must be unmodified before it is read. Browsers and copy tools
// rename such a file when it is complete, so reading it during a pause would read its rows twice. It is not skipped,
// because the name may be final.
const temporarySettle = 10 * time.Minute

// unfinishedLineFactor multiplies the settle time of a file that ends within a line. Its writer has either paused or omitted the last
// line break.
const unfinishedLineFactor = 5

var temporaryExtensions = []string{".part", ".partial", ".filepart", ".crdownload", ".download", ".tmp", ".temp", ".inprogress", "._copying_"}

// downloadSuffix matches the eight random hexadecimal digits that the AWS CLI appends to a file during its download.
var downloadSuffix = lazyregexp.New(`\.[a-z]+\.[0-9a-fA-F]{8}$`)

func isTemporary(name string) bool {
	ext := strings.ToLower(path.Ext(name))
	return slices.Contains(temporaryExtensions, ext) || strings.ContainsAny(ext, "abcdef") && downloadSuffix.MatchString(name) // not a date
}

// listedFile is what a listing reports about a file.
type listedFile struct {
	size     int64
	modified time.Time
	metadata uint32      // of a remote file; see remoteMetadata
	info     fs.FileInfo // of a local file, unless access is denied
}

// candidates collects the files that a listing finds ready to be read.
type candidates struct {
	cfg    *SourceConfig
	limit  int
	replay bool // the source reads only files that another one has read
	names  []string
	young  bool // an incomplete file may be complete soon
	// recent is the lowest name of a file that is only too new.
	recent string
	files  map[string]listedFile
	cut    bool // the listing has stopped at the limit

	link string // a symbolic link to a directory whose files are not listed

	withheld bool // complete files wait for an incomplete one

	barrier string // the lowest name of an incomplete file, if files must be read in name order
}

func (c *candidates) ordered() bool { return c.cfg.InOrder || c.cfg.Keyed }

// full reports whether an unsorted listing can stop. For name order, it must continue to find the lowest names.
func (c *candidates) full() bool { return !c.ordered() && len(c.names) == c.limit }

func (c *candidates) add(name string, f listedFile) {
	if c.files == nil {
		c.files = map[string]listedFile{}
	}
	c.files[name] = f
	if c.names = append(c.names, name); len(c.names) > 2*c.limit {
		c.finish()
	}
}

// stamps returns the stamps of the files by name; see version.
func (c *candidates) stamps() map[string]uint64 {
	stamps := make(map[string]uint64, len(c.files))
	for name, f := range c.files {
		stamps[name] = stampOf(name, f.size, f.modified)
	}
	return stamps
}

// addIfComplete adds a file unless its writer appears to be active.
func (c *candidates) addIfComplete(name string, f listedFile) {
	switch size, age := f.size, time.Since(f.modified).Abs(); {
	case size == 0 && (!c.ordered() || age >= temporarySettle): // a later listing finds it if it gets content
		return
	case size == 0 || age < temporarySettle && isTemporary(name):
		if c.cfg.Once || c.replay { // neither waits for an upload
			return
		}
	case age >= c.cfg.Settle && (age >= unfinishedLineFactor*c.cfg.Settle || c.cfg.Once || !c.cfg.endsInLine(name, size)):
		c.add(name, f)
		return
	default:
		c.recent = min(name, cmp.Or(c.recent, name))
	}
	if c.young = true; c.ordered() {
		c.barrier = min(name, cmp.Or(c.barrier, name))
	}
}

// finish reduces the names to the lowest ones that can be read, in sorted order.
func (c *candidates) finish() {
	slices.Sort(c.names)
	n := min(len(c.names), c.limit)
	if c.barrier != "" {
		before, _ := slices.BinarySearch(c.names[:n], c.barrier)
		n, c.withheld = before, c.withheld || before < n
	}
	for _, name := range c.names[n:] {
		delete(c.files, name)
	}
	c.names = c.names[:n]
}

// overtaking delays the files that follow a recently modified file, so that files that arrive in name order are read in
// that order. The wait is limited, because a file can be modified continuously.
type overtaking struct {
	last  string // the highest name that waits
	until time.Time
}

// restrict removes the files that must wait from a finished listing.
func (o *overtaking) restrict(c *candidates, now time.Time) {
	n, _ := slices.BinarySearch(c.names, c.recent)
	if c.recent == "" || n == len(c.names) {
		o.last = ""
		return
	}
	if o.last != "" && !now.Before(o.until) {
		for n < len(c.names) && c.names[n] <= o.last {
			n++
		}
		o.last = ""
	}
	if n < len(c.names) && o.last == "" {
		o.last, o.until = c.names[len(c.names)-1], now.Add(2*c.cfg.Settle) // a modification time can also be in the future
	}
	c.names, c.withheld = c.names[:n], c.withheld || n < len(c.names)
}
