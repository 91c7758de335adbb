package sqlite

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/ncruces/go-sqlite3"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
)

// NewLookup returns a lookup by key columns, which need not be unique.
func NewLookup(cfg ScanConfig) *database.Lookup {
	return &database.Lookup{Table: "table " + cfg.Table, Log: cfg.File.Log, Link: &asked{cfg: cfg}}
}

type asked struct {
	cfg   ScanConfig
	conn  *conn
	rows  *database.RowReader
	stmt  *sqlite3.Stmt
	keys  []*lookupKey
	texts *texts

	refresh   string    // the refresh statements of all keys
	version   string    // the file's data_version at the last refresh
	refreshAt time.Time // the earliest time of the next refresh
}

// Open opens the file unless it is already open and has not been replaced.
func (l *asked) Open(ctx context.Context, keys *schema.Schema) (*database.RowReader, error) {
	if l.conn != nil && !l.cfg.File.replaced(l.conn) {
		return l.rows, nil
	}
	l.Close()
	c, t, err := l.cfg.lookUp(ctx)
	if err != nil {
		return nil, err
	}
	var where []string
	l.keys, l.refresh, l.version, l.refreshAt = nil, "", "", time.Time{}
	param := 1
	for i, name := range l.cfg.Key {
		if !has(t.columns, name) {
			c.hangUp()
			return nil, database.NoColumn(t.name, name, t.columns)
		}
		k, err := newLookupKey(c, t, name, &keys.Fields[i], param)
		if err != nil {
			c.hangUp()
			return nil, l.cfg.File.explain(err)
		}
		l.keys, where = append(l.keys, k), append(where, k.condition)
		l.refresh += k.refresh
		param += k.params
	}
	if l.stmt, _, err = c.Prepare("SELECT " + database.QuoteAll(l.cfg.Schema.Names(), quote) + " FROM " + quote(t.name) + " WHERE " + strings.Join(where, " AND ")); err != nil {
		c.hangUp()
		return nil, l.cfg.File.explain(err)
	}
	l.conn, l.rows, l.texts = c, newRowReader(t, l.cfg.Schema), newTexts(l.cfg.Schema, 0)
	return l.rows, nil
}

// Find returns the rows of some keys.
func (l *asked) Find(ctx context.Context, keys *batch.Batch, some []int32, give func(key int32, values [][]byte)) error {
	defer l.conn.interrupt(ctx)()
	if err := l.refreshSpellings(); err != nil {
		return l.cfg.File.explain(err)
	}
	for _, key := range some {
		err := l.stmt.ClearBindings()
		for i, k := range l.keys {
			err = errors.Join(err, k.bindSpellings(l.stmt, &keys.Columns[i], int(key)))
		}
		for err == nil && l.stmt.Step() {
			give(key, l.texts.read(l.stmt))
		}
		if err = errors.Join(err, l.stmt.Reset()); err != nil {
			return l.cfg.File.explain(err)
		}
	}
	return nil
}

// A refresh that takes longer than slowRefresh is not repeated for refreshBackoff times its duration. Otherwise a large file
// that keeps changing would be scanned, and locked, for every batch.
const (
	slowRefresh    = 50 * time.Millisecond
	refreshBackoff = 20
)

// refreshSpellings reads the spellings of the keys again if the file has changed.
func (l *asked) refreshSpellings() error {
	if l.refresh == "" || time.Now().Before(l.refreshAt) {
		return nil
	}
	version, err := l.conn.all("PRAGMA data_version")
	if err != nil || version[0][0] == l.version {
		return err
	}
	start := time.Now()
	if err := l.conn.Exec(l.refresh); err != nil {
		return err
	}
	l.version = version[0][0]
	if took := time.Since(start); took > slowRefresh {
		l.refreshAt = start.Add(refreshBackoff * took)
	}
	return nil
}

// timeLayouts are the usual spellings of a time. SQLite has no time type, so programs choose their own.
var timeLayouts = func() []string {
	layouts := []string{time.DateOnly}
	for _, separator := range []string{" ", "T"} {
		for _, fraction := range []string{".999999", ".000", ".000000"} {
			for _, zone := range []string{"", "Z07:00", "-07:00"} {
				layouts = append(layouts, time.DateOnly+separator+time.TimeOnly+fraction+zone)
			}
		}
	}
	return layouts
}()

// bindTimes binds a time as seconds since 1970, and then in each of timeLayouts. A form that cannot represent it is NULL.
func bindTimes(s *sqlite3.Stmt, param int, c *frame.Column, row int) error {
	at := time.UnixMicro(c.IntAt(row)).UTC()
	if c.Type.Kind == schema.Date32 {
		at = time.Unix(0, 0).UTC().AddDate(0, 0, int(c.IntAt(row)))
	}
	err := s.BindNull(param)
	if at.Nanosecond() == 0 {
		err = s.BindInt64(param, at.Unix())
	}
	for i, layout := range timeLayouts {
		text := at.Format(layout)
		if parsed, bad := time.Parse(layout, text); bad == nil && parsed.Equal(at) {
			err = errors.Join(err, s.BindText(param+1+i, text))
		} else {
			err = errors.Join(err, s.BindNull(param+1+i))
		}
	}
	return err
}

// Refusal returns nil, because SQLite can compare any value.
func (l *asked) Refusal(error) error { return nil }

// Close closes the file.
func (l *asked) Close() {
	l.conn.hangUp()
	l.conn = nil
}
