package file

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
)

// When a file is closed, if the configuration does not say.
const (
	DefaultRollBytes = 8 << 20
	DefaultRollAfter = 10 * time.Second
)

// SinkConfig says what a sink writes and how.
type SinkConfig struct {
	// Path is a folder, which ends in a slash or is there: files are created in
	// it, each whole. Or a file or Stdio, to which one task appends. Stdio is at-least-once.
	Path   string
	Schema *schema.Schema // of what stands in files
	// Partition names folders by columns of Rows, which come.
	Partition []Part
	Rows      *schema.Schema
	// ExactStrings gives an empty partition value another directory than NULL.
	ExactStrings bool
	// Bucket takes the files, and Path is what their keys begin with; nil: they are on this machine.
	Bucket Remote
	// Compression is of files of lines in a folder.
	Compression Compression
	// SuccessAfter: a folder that has got no rows for so long is given a file SuccessName, and all are at
	// the end. One task writes then. 0: none is.
	SuccessAfter time.Duration
	// RequireMarks makes a rejected mark in a bucket or in HDFS an error, and stores marks even at the root of a bucket.
	RequireMarks bool
	// Files gives access to the local file system.
	Files     connector.Files
	Guarantee connector.Guarantee
	Header    string // first line of each file; empty: none
	Suffix    string // of files in a folder, such as .jsonl
	Quoted    bool   // a line end in quotes ends no record: CSV
	// Whole tells of a last line without a line end whether nothing is missing of
	// it; nil: that cannot be told.
	Whole func(line []byte) bool
	// NewEncoder returns the encoder of lines. With NewTable, it is optional and only checks rows.
	NewEncoder func() (format.Encoder, error)
	// NewTable begins a file that has its columns itself; nil: files are lines. It needs a folder.
	NewTable  func(io.Writer) (format.TableWriter, error)
	RollBytes int
	RollAfter time.Duration
	Stdout    io.Writer // nil: the process's
	Log       *slog.Logger
}

// Part is a part of a folder's name.
type Part struct {
	Column int
	By     Span // of a time; empty: the value itself, and files do not have the column
}

// SuccessName is that of an empty file which says that a folder is whole, as Spark and Flink write it.
const SuccessName = "_SUCCESS"

// Sink writes files.
type Sink struct {
	cfg          SinkConfig
	folder       bool
	warnUnmarked sync.Once
	unmarked     sync.Map // contains the writers whose last mark the destination has rejected
}

// NewSink makes a sink. Its folder is made with the first writer.
func NewSink(cfg SinkConfig) (*Sink, error) {
	if cfg.Guarantee == "" {
		cfg.Guarantee = connector.ExactlyOnce
	}
	if err := cfg.Guarantee.Validate(); err != nil {
		return nil, err
	}
	switch {
	case cfg.Path == "" && cfg.Bucket == nil:
		return nil, fmt.Errorf("file sink: %w: path is required; specify a directory, a file, or - for standard output", connector.ErrPermanent)
	case cfg.Schema == nil || cfg.NewEncoder == nil && cfg.NewTable == nil:
		return nil, fmt.Errorf("file sink %s: %w: columns and a format are required", cfg.Path, connector.ErrPermanent)
	}
	if cfg.RollBytes <= 0 {
		cfg.RollBytes = DefaultRollBytes
	}
	if cfg.RollAfter <= 0 {
		cfg.RollAfter = DefaultRollAfter
	}
	if cfg.Stdout == nil {
		cfg.Stdout = os.Stdout
	}
	s := &Sink{cfg: cfg}
	if cfg.Bucket != nil {
		s.folder = cfg.Path == "" || strings.HasSuffix(cfg.Path, "/")
	} else {
		info, err := cfg.Files.Stat(cfg.Path)
		if cfg.Path != Stdio && errors.Is(err, connector.ErrPermanent) {
			return nil, fmt.Errorf("file sink: %w", err)
		}
		s.folder = cfg.Path != Stdio && (strings.HasSuffix(cfg.Path, "/") || err == nil && info.IsDir())
	}
	if cfg.Guarantee == connector.ExactlyOnce && cfg.Bucket == nil && isStream(cfg.Path) {
		return nil, fmt.Errorf("file sink %s: %w: %s requires a file or a directory; set guarantee: %s",
			cfg.Path, connector.ErrPermanent, connector.ExactlyOnce, connector.AtLeastOnce)
	}
	if (cfg.NewTable != nil || len(cfg.Partition) > 0 || cfg.Bucket != nil || cfg.Compression != Plain || cfg.SuccessAfter > 0) && !s.folder {
		return nil, fmt.Errorf("file sink %s: %w: these options require a directory; end the path with /", cfg.Path, connector.ErrPermanent)
	}
	return s, nil
}

// Open starts a writer.
func (s *Sink) Open(_ context.Context, id connector.WriterID) (connector.Writer, error) {
	if s.folder && s.cfg.Bucket == nil {
		if err := s.cfg.Files.MkdirAll(s.cfg.Path); err != nil {
			return nil, fmt.Errorf("cannot open writer %s: %w", id, lasting(err))
		}
	}
	if len(s.cfg.Partition) > 0 || s.cfg.SuccessAfter > 0 {
		if s.cfg.SuccessAfter > 0 && id.Task != 0 {
			return nil, fmt.Errorf("cannot open writer %s: %w: success_file_delay requires a single task; set the parallelism to 1", id, connector.ErrPermanent)
		}
		return &partitioned{sink: s, id: id, folders: map[string]*folder{}}, nil
	}
	w := &writer{sink: s, id: id, opened: time.Now()}
	var err error
	if s.cfg.NewEncoder != nil {
		if w.encoder, err = s.cfg.NewEncoder(); err != nil {
			return nil, fmt.Errorf("cannot open writer %s: %w", id, err)
		}
	}
	if s.folder {
		return w, nil
	}
	if id.Task != 0 {
		return nil, fmt.Errorf("cannot open writer %s: %w: %s is a single file, which only one task can write; set the parallelism to 1, or specify a directory", id, connector.ErrPermanent, s.cfg.Path)
	}
	if s.cfg.Guarantee == connector.ExactlyOnce {
		out, err := s.openAppendWriter(w)
		if err != nil {
			return nil, fmt.Errorf("cannot open writer %s: file %s: %w", id, s.cfg.Path, err)
		}
		return out, nil
	}
	w.out = s.cfg.Stdout
	empty := true
	if s.cfg.Path != Stdio {
		if w.file, empty, err = s.appendTo(); err != nil {
			return nil, fmt.Errorf("cannot open writer %s: file %s: %w", id, s.cfg.Path, lasting(err))
		}
		w.out = w.file
	}
	if empty {
		w.header()
	}
	return w, nil
}

// isStream reports whether a path names standard output or a similar device, which cannot be read back.
func isStream(path string) bool {
	return path == Stdio || strings.HasPrefix(path, "/dev/fd/") || filepath.Dir(path) == "/dev"
}

// Close ends the sink.
func (s *Sink) Close() error { return nil }

// finalName is the file of a writer's transaction, the same whoever creates it.
func (s *Sink) finalName(w connector.WriterID, checkpoint uint64) string {
	return fmt.Sprintf("%s-%s-%d-%012d%s", token(w.Pipeline), token(w.Sink), w.Task, checkpoint, s.cfg.Suffix+s.cfg.Compression.suffix())
}

// token makes a name fit for a file.
func token(name string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '_' {
			return r
		}
		return '_'
	}, name)
}

func (s *Sink) path(name string) string { return filepath.Join(s.cfg.Path, name) }

// below is the sink of a folder in its folder, or in that itself.
func (s *Sink) below(name string) *Sink {
	cfg := s.cfg
	cfg.Partition, cfg.SuccessAfter = nil, 0
	switch {
	case name == "" || name == ".":
	case cfg.Bucket != nil:
		cfg.Path += strings.TrimSuffix(name, "/") + "/"
	default:
		cfg.Path = filepath.Join(cfg.Path, filepath.FromSlash(name)) + "/"
	}
	return &Sink{cfg: cfg, folder: true}
}
