// Package iceberg reads and writes Apache Iceberg tables. The sink writes Parquet files and commits a snapshot after
// their checkpoint is committed. A table belongs to a REST catalog, or is a directory that contains its own metadata.
package iceberg

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/bucket"
)

// Config configures a sink.
type Config struct {
	Schema *schema.Schema // of the input
	// Catalog is the table's catalog. If it is nil, the metadata is stored at Location.
	Catalog  *Catalog
	Location string // of the table; with a catalog, it is optional and applies only to a new table
	Parts    []Part // the partitioning of a new table
	Bucket   OpenBucket
	Limits   bucket.Limits   // for Google and Azure storage
	Files    connector.Files // the local file system
	// Rows are buffered until they reach this size or age, because each commit creates a file and a snapshot.
	CommitEvery time.Duration
	CommitBytes int

	Key        []string      // the columns by which rows are replaced and deleted; empty if rows are only appended
	Optional   []string      // the columns that are optional in a new table, in addition to the nullable ones
	AddColumns bool          // add the columns that the table lacks
	Compact    bool          // merge small files
	Retention  time.Duration // the age at which snapshots expire; 0 means never
	Log        *slog.Logger  // required for Compact and Retention
	// ProtectColumns is the value of protectColumnsField.
	ProtectColumns bool
}

// Sink writes to a table.
type Sink struct {
	cfg Config
	tableStore
	queue   *queue
	key     string
	changed atomic.Pointer[metadata] // the table for which files were last rewritten, or nil
	lineage atomic.Pointer[lineage]  // the last one that required the table's history, or nil

	compactAt, expireAt time.Time // the earliest times for maintenance
}

// NewSink returns a sink. It connects on first use.
func NewSink(cfg Config) *Sink {
	s := &Sink{cfg: cfg, tableStore: newTableStore(&cfg)}
	if f, ok := s.catalog.(*folder); ok {
		f.forWriting = true
	}
	s.catalog = writableCatalog{s.catalog}
	return s
}

// Hooks implements connector.HookProvider.
func (s *Sink) Hooks() connector.SinkHooks {
	return connector.SinkHooks{Try: s.Try, Rollbacks: s}
}

// Open starts a writer, and creates the table if it does not exist.
func (s *Sink) Open(ctx context.Context, id connector.WriterID) (connector.Writer, error) {
	input, err := newChangelog(s.cfg.Schema, s.cfg.Key)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w: %w", s.name, connector.ErrPermanent, err)
	}
	m, p, err := s.prepareTable(ctx)
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", s.name, err)
	}
	if s.queue == nil {
		s.key = id.Pipeline + "\n" + id.Sink + "\n" + s.cfg.Location
		if c := s.cfg.Catalog; c != nil {
			s.key += "\n" + c.Address + "\n" + c.Warehouse + "\n" + c.Table
		}
		s.queue = joinQueue(s.key)
	}
	return &writer{sink: s, id: id, table: m, plan: p, input: input}, nil
}

// Try implements connector.SinkHooks.Try.
func (s *Sink) Try(ctx context.Context) (saw string, err error) {
	m, err := s.catalog.load(ctx)
	if errors.Is(err, errNoTable) {
		return "the table does not exist yet and will be created", nil
	}
	if err == nil {
		_, m, err = s.evolved(m)
	}
	if err == nil {
		_, err = planOf(s.cfg.Schema, m)
	}
	if err != nil {
		return "", err
	}
	rows := "no rows"
	if totals := summaryOf(m.CurrentSnapshot()).Properties; totals["total-records"] != "" {
		if rows = totals["total-records"] + " rows"; positiveProperty(totals, "total-delete-files", 0) > 0 {
			rows = "at most " + rows
		}
	}
	return "the table exists and has " + rows, nil
}

// Publish adds a committed transaction to a snapshot. It sets a table property atomically with the
// rows, so repeating it has no effect.
func (s *Sink) Publish(ctx context.Context, t connector.Transaction) error {
	if len(t.Chunks) == 0 {
		return nil
	}
	if err := s.publish(ctx, t); err != nil {
		return fmt.Errorf("%s: cannot publish transaction %d of %s: %w", s.name, t.Checkpoint, t.Writer, err)
	}
	return nil
}

func (s *Sink) publish(ctx context.Context, t connector.Transaction) error {
	a := &ask{writer: t.Writer, checkpoint: t.Checkpoint, previous: t.Previous}
	last := len(t.Chunks) - 1
	if err := json.Unmarshal(t.Chunks[last], &a.files); err != nil {
		return fmt.Errorf("%w: %w", connector.ErrUnpublishable, err)
	}
	var err error
	if a.table, err = s.existing(ctx); err != nil {
		return err
	}
	if published, err := s.contains(ctx, a.table, t.Writer, t.Checkpoint); published || err != nil {
		return err
	}
	if err := s.compareMarks(ctx, a.table, a.previous); err != nil {
		return err
	}
	if err := s.upload(ctx, a, t.Chunks[:last]); err != nil {
		if errors.Is(err, connector.ErrUnpublishable) && t.Doubt == connector.AssumePublished {
			return nil
		}
		return err
	}
	if err := failpoint.Hit(failpoint.SinkChunkPublished); err != nil {
		return err
	}
	q := s.queue
	if q == nil { // the sink has no writer
		q = &queue{}
	}
	return q.do(ctx, a, s.commit)
}

// upload stores the data files of a transaction in the table's location, rewriting those that no longer match the table.
func (s *Sink) upload(ctx context.Context, a *ask, chunks [][]byte) error {
	w, at := a.writer, 0
	prefix := fmt.Sprintf("%s%s-%s-%d-%012d-", a.table.folder("data"), token(w.Pipeline), token(w.Sink), w.Task, a.checkpoint)
	for i := range a.files {
		p := &a.files[i]
		if len(p.Files) > len(chunks)-at {
			return fmt.Errorf("%w: the transaction's file list is truncated", connector.ErrUnpublishable)
		}
		contents, prefix, first := chunks[at:at+len(p.Files)], prefix, at
		at += len(p.Files)
		if p.outdated(a.table) {
			var err error
			if contents, err = p.rewrite(contents, a.table); err != nil {
				return err
			}
			s.changed.Store(a.table)
			// An earlier attempt may have stored the original files under their own names.
			prefix, first = fmt.Sprintf("%s%s-%d-%d-%d-", prefix, token(a.table.uuid), p.Schema, p.Spec, i), 0
		}
		if err := p.checkSchema(a.table); err != nil {
			return err
		}
		for k, content := range contents {
			p.Files[k].path = fmt.Sprintf("%s%05d.parquet", prefix, first+k)
			// An existing file was stored by an earlier attempt.
			if err := s.files.create(ctx, p.Files[k].path, content); err != nil && !errors.Is(err, blob.ErrExists) {
				return err
			}
			connector.ReportProgress(ctx)
		}
	}
	return nil
}

// token sanitizes a name for use in a file name.
func token(name string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '_' {
			return r
		}
		return '_'
	}, name)
}

// mostTries limits the attempts of a commit that conflicts with other writers. After that the runtime retries.
const mostTries = 20

var conflictRetry = backoff.Policy{Initial: 100 * time.Millisecond, Max: 3 * time.Second}

// commit adds a snapshot with the files of all transactions, except those that the table already contains.
func (s *Sink) commit(ctx context.Context, all []*ask) error {
	m := all[0].table
	retry := conflictRetry.Start()
	for try := 1; ; try++ {
		d := s.draft(m)
		err := s.add(ctx, d, all)
		if !errors.Is(err, errConflict) || try == mostTries {
			return err
		}
		if wait := retry.Next(); !backoff.Sleep(ctx, wait/2+rand.N(wait)) { // jitter separates competing writers
			return ctx.Err()
		}
		before := m
		if m, err = s.catalog.load(ctx); err != nil {
			return err
		}
		// A proxy may have sent the request twice, in which case only the second one had a conflict.
		if !slices.ContainsFunc(all, func(a *ask) bool {
			return marked(m.Properties(), a.writer, a.checkpoint) && readMark(m.Properties(), a.writer) != readMark(before.Properties(), a.writer)
		}) {
			d.discard(ctx)
		}
	}
}

// errSchemaChanged makes the runtime publish a transaction again, which checks its files against the new schema.
var errSchemaChanged = errors.New("the table's schema was changed during the commit")

// errMarksDiffer makes the runtime publish a transaction again, which compares its marks with the current table.
var errMarksDiffer = errors.New("the commit was based on a version of the table that lacks earlier output")

// add makes a snapshot and commits it to the table as it was loaded.
func (s *Sink) add(ctx context.Context, d *draft, all []*ask) error {
	m, now := d.base, time.Now()
	set := map[string]string{}
	var files []*prepared
	for _, a := range all {
		if a.table.uuid != m.uuid {
			return errReplaced
		}
		if published, err := s.contains(ctx, m, a.writer, a.checkpoint); err != nil {
			return err
		} else if published || marked(set, a.writer, a.checkpoint) {
			continue
		}
		if s.compareMarks(ctx, m, a.previous) != nil { // m can be older than the table that a has seen
			return errMarksDiffer
		}
		if a.table.CurrentSchema().ID != m.CurrentSchema().ID && slices.ContainsFunc(a.files, func(p prepared) bool { return p.outdated(m) || p.checkSchema(m) != nil }) {
			return errSchemaChanged
		}
		set[markPrefix+a.writer.String()] = mark(a.checkpoint, now)
		for i := range a.files {
			files = append(files, &a.files[i])
		}
	}
	if len(set) == 0 {
		return nil
	}
	operation, err := d.addRows(ctx, files, s.cfg.ProtectColumns)
	if err != nil {
		return err
	}
	if err := d.commit(ctx, operation, set); err != nil {
		return err
	}
	if err := failpoint.Hit(failpoint.SinkAckLost); err != nil {
		return err
	}
	s.maintain(ctx, d.id)
	return nil
}

// Close closes the sink.
func (s *Sink) Close() error {
	if s.queue != nil {
		leaveQueue(s.key)
		s.queue = nil
	}
	if s.cfg.Catalog != nil {
		s.cfg.Catalog.Client.CloseIdleConnections()
	}
	return nil
}
