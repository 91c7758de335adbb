// Package file reads records from files and writes them to files: JSON lines,
// CSV or plain lines, compressed or not, or the standard streams. It must not
// know what a line means, nor tasks or checkpoints' coordination.
package file

import (
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
	"github.com/weirstream/weir/platform/record/format/textfile"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/bucket"
)

// Stdio as a path means standard input or output.
const Stdio = "-"

const maxFiles = 10_000

// SourceConfig says what a source reads and how.
type SourceConfig struct {
	// Path is a file, a folder, a pattern such as logs/*.jsonl.gz, or Stdio.
	Path   string
	Schema *schema.Schema
	// Metadata is what the last columns have; Records are the others.
	Metadata []Metadata
	Records  *schema.Schema // nil: all
	// Partitions are the columns that are read from directory names.
	Partitions []string
	// Text says what is known of the files; their columns are Schema's.
	Text textfile.Options
	// NewDecoder makes a decoder, by Text's options and what a file's beginning adds.
	NewDecoder func(format.Options) (format.Decoder, error)
	// Rows reads files that have their columns themselves, behind a place; nil: files are text.
	Rows  func(*os.File, format.Place, *memory.Account) (format.Rows, error)
	Stdin io.Reader // nil: the process's
	Log   *slog.Logger
	// Bucket has the files, and Path is a key, the beginning of keys that ends in a slash, or a
	// pattern; nil: they are on this machine.
	Bucket Remote
	// Watch is how often to look for new files in a folder; 0: what is there is read, and that is all.
	Watch  time.Duration
	Once   bool          // with Watch: a lane ends when it finds nothing new
	Settle time.Duration // a file on a disk that was changed more recently is still written
	Lanes  int           // how many files of a watched directory are read concurrently; 0 means 1
	Shared bool          // somebody else sees the folder, who can look for new files while nobody reads
	// Files gives access to the local file system.
	Files connector.Files
	// InOrder: names of new files sort behind those of all earlier ones.
	InOrder bool
	// SkipLoss continues after a file that was rewritten or has arrived too late.
	SkipLoss bool
	// Keyed is set if the files contain upserts, so that their order matters.
	Keyed bool
	// Memory is the account from which decoders reserve their buffers. Nil means unlimited.
	Memory *memory.Account
	// ExactStrings makes an empty field NULL in a CSV file that a sink has written.
	ExactStrings bool
}

// Source reads files: each is a split, and each ends. A folder that is watched has lanes instead.
type Source struct {
	cfg  SourceConfig
	want selection

	ledgers  sync.Map // of the open lanes, by their numbers
	replay   replay
	sequence []string // the files of a keyed source, as last listed

	logUndeclared sync.Once // see checkPartitions
	logMisnamed   sync.Once // see misnamedColumn
}

// NewSource makes a source.
func NewSource(cfg SourceConfig) (*Source, error) {
	switch {
	case cfg.Path == "" && cfg.Bucket == nil:
		return nil, fmt.Errorf("file source: %w: path is required; specify a file, a pattern, or - for standard input", connector.ErrPermanent)
	case cfg.Schema == nil || cfg.NewDecoder == nil && cfg.Rows == nil:
		return nil, fmt.Errorf("file source %s: %w: columns and a format are required", cfg.Path, connector.ErrPermanent)
	}
	if cfg.Records == nil {
		cfg.Records = cfg.Schema
	}
	if cfg.Stdin == nil {
		cfg.Stdin = os.Stdin
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	cfg.Lanes = max(cfg.Lanes, 1)
	return &Source{cfg: cfg, want: selectionOf(cfg.Path, cfg.Watch > 0, cfg.Partitions...)}, nil
}

// Hooks implements connector.HookProvider.
func (s *Source) Hooks() connector.SourceHooks {
	return connector.SourceHooks{Settle: s.Settle, Project: s.Project, Recover: s.Recover}
}

// Splits lists the files by name.
func (s *Source) Splits(ctx context.Context) ([]connector.Split, error) {
	switch {
	case s.cfg.Path == Stdio && s.cfg.Bucket == nil:
		return []connector.Split{{ID: Stdio}}, nil
	case s.cfg.Watch > 0:
		return s.lanes(ctx)
	case s.cfg.Bucket != nil:
		return s.objects(ctx)
	}
	var names []string
	var err error
	if hasWildcards(s.cfg.Path) {
		if names, err = glob(s.cfg.Files, s.cfg.Path); errors.Is(err, filepath.ErrBadPattern) {
			err = fmt.Errorf("%w: %w", connector.ErrPermanent, err)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("file source %s: %w", s.cfg.Path, err)
	}
	if len(names) == 0 {
		// A name with a bracket in it is no pattern, if it is there.
		if _, err := s.cfg.Files.Stat(s.cfg.Path); errors.Is(err, connector.ErrPermanent) {
			return nil, fmt.Errorf("file source: %w", err)
		} else if err != nil {
			return nil, fmt.Errorf("file source: no files match %s: %w", s.cfg.Path, lasting(err))
		}
		names = []string{s.cfg.Path}
	}
	if names, err = expand(s.cfg.Files, names, s.cfg.Partitions...); err != nil {
		return nil, fmt.Errorf("file source %s: %w", s.cfg.Path, lasting(err))
	}
	slices.Sort(names)
	return s.splits(names)
}

// splits makes each file one.
func (s *Source) splits(names []string) ([]connector.Split, error) {
	if len(names) > maxFiles {
		return nil, fmt.Errorf("file source: %w: %d files match %s, but the limit is %d; read them in several runs, or set the watch option", connector.ErrPermanent, len(names), s.cfg.Path, maxFiles)
	}
	if s.cfg.Keyed {
		s.sequence = names
		return []connector.Split{{ID: sequenceID}}, nil
	}
	splits := make([]connector.Split, len(names))
	for i, n := range names {
		splits[i].ID = n
	}
	return splits, nil
}

// Open starts to read a file behind a position.
func (s *Source) Open(ctx context.Context, split connector.Split, after connector.Position) (connector.Reader, error) {
	if s.cfg.Watch > 0 {
		return s.openLane(ctx, split.ID, after)
	}
	if s.cfg.Keyed && split.ID == sequenceID {
		return s.openSequence(ctx, after)
	}
	return s.openVersioned(ctx, split.ID, after)
}

func (s *Source) openFile(ctx context.Context, name string, after connector.Position) (connector.Reader, error) {
	return s.openPrefix(ctx, name, after, 0)
}

// openPrefix opens a file that had a size when it was listed, or 0 if that is unknown. A local text file is read only up to that size.
func (s *Source) openPrefix(ctx context.Context, name string, after connector.Position, size int64) (connector.Reader, error) {
	var r connector.Reader
	var err error
	if s.cfg.Rows != nil {
		r, err = s.openTable(ctx, name, after)
	} else {
		r, err = s.open(ctx, name, after, size)
	}
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", name, lasting(err))
	}
	return r, nil
}

// Close ends the source.
func (s *Source) Close() error { return nil }

// lasting marks what does not pass by itself: a file that is not there, that may
// not be touched, or that is not what it should be.
func lasting(err error) error {
	switch {
	case errors.Is(err, connector.ErrPermanent): // already classified
	case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, gzip.ErrChecksum), errors.Is(err, gzip.ErrHeader):
		return fmt.Errorf("%w: the compressed data is corrupt or truncated; replace the file: %w", connector.ErrPermanent, err)
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission), errors.Is(err, blob.ErrNotFound), bucket.Refused(err):
		return fmt.Errorf("%w: %w", connector.ErrPermanent, err)
	}
	return err
}
