package sqlite

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/ncruces/go-sqlite3"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// ScanConfig configures a table scan.
type ScanConfig struct {
	File   File
	Table  string
	Schema *schema.Schema // of the result
	Key    []string       // the scan order of a view, or the lookup key
	Splits int            // how many tasks can share the work
	// OnChange is the value of database.OnChangeField.
	OnChange connector.LostPolicy
	shared   *snapshot // nil if each reader has its own
	adHoc    bool      // see connector.Caller
}

// lookUp opens the file, finds the table and checks that it has the columns.
func (cfg *ScanConfig) lookUp(ctx context.Context) (*conn, *table, error) {
	c, err := cfg.File.open(ctx, false)
	if err != nil {
		return nil, nil, err
	}
	t, err := cfg.find(c)
	if err != nil {
		c.hangUp()
		return nil, nil, err
	}
	return c, t, nil
}

func (cfg *ScanConfig) find(c *conn) (*table, error) {
	t, err := c.describe(cfg.Table)
	if err == nil && t == nil {
		var names [][]string
		if names, err = c.all("SELECT name FROM pragma_table_list WHERE schema = 'main' AND name NOT LIKE 'sqlite_%' ORDER BY name LIMIT 20"); err == nil {
			err = connector.Permanentf(nil, "%s has no table %s; its tables are %s", cfg.File.Path, cfg.Table, strings.Join(slices.Concat(names...), ", "))
		}
	}
	if err == nil {
		err = t.check(cfg.Schema)
	}
	return t, cfg.File.explain(err)
}

// NewScan returns a source. It opens the file when a split is opened.
func NewScan(cfg ScanConfig) *database.Scan {
	var group *database.ScanGroup
	if cfg.shared != nil {
		group = cfg.shared.group
	}
	name := "table " + cfg.Table
	return &database.Scan{Table: name, Log: cfg.File.Log, Count: cfg.Splits, Time: batch.NoTime,
		Resumption: database.NewResumption(name, cfg.OnChange, group, cfg.Schema.Names(), cfg.Key), Link: func() database.Ordered { return &ordered{cfg: &cfg} }}
}

// blockBits is the number of low rowid bits that a block covers. Blocks of rowids are assigned to splits round-robin.
const blockBits = 12

// ordered reads a table in rowid or key order. It has its snapshot's turn during a fetch.
type ordered struct {
	cfg   *ScanConfig
	from  *snapshot // nil unless the scan is open
	conn  *conn     // of the snapshot
	table *table
	first *sqlite3.Stmt // all rows
	next  *sqlite3.Stmt // the rows after a key
	busy  *sqlite3.Stmt // the statement that is returning rows, or nil
	texts *texts
	key   [][]byte
	after []string // nil until a row has been read
	given bool     // a row was returned, and key holds its position
	last  int64    // the last rowid of the block

	split, splits int64
}

// Open joins or starts the snapshot.
func (o *ordered) Open(ctx context.Context) (*database.RowReader, int64, error) {
	if o.from = o.cfg.shared; o.from == nil {
		o.from = newSnapshot()
	}
	o.from.Add(1)
	o.from.turn.Lock()
	defer o.from.turn.Unlock()
	if err := o.from.begin(ctx, o.cfg); err != nil {
		return nil, 0, err
	}
	c := o.from.conn
	t, err := o.cfg.find(c)
	if err != nil {
		return nil, 0, err
	}
	o.conn, o.table = c, t
	key := []string{rowid}
	if !t.rows || has(t.columns, rowid) {
		if key = t.key; len(key) == 0 {
			key = o.cfg.Key
		}
		if len(key) == 0 {
			return nil, 0, connector.Permanentf(nil, "%s has no primary key, so it cannot be scanned in key order; specify columns that uniquely identify a row (key: in a pipeline file, PRIMARY "+
				"KEY (…) NOT ENFORCED in SQL)", t.name)
		}
		if o.cfg.Splits > 1 {
			return nil, 0, connector.Permanentf(nil, "%s has no rowid, so it cannot be read in parallel; remove the splits option", t.name)
		}
	}
	places := database.QuoteAll(key, quote)
	if key[0] == rowid {
		places = rowid
	}
	sql := "SELECT " + database.QuoteAll(o.cfg.Schema.Names(), quote) + ", " + places + " FROM " + quote(t.name)
	where := fmt.Sprintf(" WHERE (%s) > (%s)", places, strings.TrimSuffix(strings.Repeat("?, ", len(key)), ", "))
	if o.cfg.Splits > 1 {
		where += " AND " + rowid + " <= ?"
	}
	if o.first, _, err = c.Prepare(sql + " ORDER BY " + places); err == nil {
		o.next, _, err = c.Prepare(sql + where + " ORDER BY " + places)
	}
	var about [][]string
	if err == nil {
		about, err = c.all("SELECT count(*) FROM " + quote(t.name))
	}
	if err != nil {
		return nil, 0, o.cfg.File.explain(err)
	}
	rows, _ := strconv.ParseInt(about[0][0], 10, 64)
	o.texts, o.key = newTexts(o.cfg.Schema, len(key)), make([][]byte, len(key))
	return newRowReader(t, o.cfg.Schema), rows, nil
}

// Ask positions the scan after a key.
func (o *ordered) Ask(_ context.Context, after []string, split, splits int) error {
	if after != nil && len(after) != len(o.key) {
		return connector.Permanentf(nil, "the stored scan position %q does not match the key columns of table %s", after, o.cfg.Table)
	}
	o.after, o.split, o.splits, o.busy, o.given = after, int64(split), int64(splits), nil, false
	return nil
}

// Next returns the next row.
func (o *ordered) Next() (values, key [][]byte, err error) {
	for {
		if o.busy == nil {
			if err := o.begin(); err != nil {
				return nil, nil, o.cfg.File.explain(err)
			}
		}
		if o.busy.Step() {
			break
		}
		if err := o.busy.Err(); err != nil {
			return nil, nil, o.cfg.File.explain(err)
		}
		if err := o.rest(); err != nil {
			return nil, nil, o.cfg.File.explain(err)
		}
		if o.splits < 2 {
			return nil, nil, io.EOF
		}
		o.after, o.given = []string{numbered(o.last)}, false // the block is exhausted
	}
	all := o.texts.read(o.busy)
	width := len(all) - len(o.key)
	for i := range o.key { // prefixed with its type, because 1 and '1' differ
		kind := o.busy.ColumnType(width + i)
		o.key[i] = append(o.key[i][:0], kinds[kind])
		if kind == sqlite3.BLOB {
			o.key[i] = hex.AppendEncode(o.key[i], all[width+i])
		} else {
			o.key[i] = append(o.key[i], all[width+i]...)
		}
	}
	o.given = true
	return all[:width], o.key, nil
}

// kinds maps value types to letters.
var kinds = map[sqlite3.Datatype]byte{sqlite3.INTEGER: 'i', sqlite3.FLOAT: 'f', sqlite3.TEXT: 't', sqlite3.BLOB: 'b', sqlite3.NULL: 'n'}

func numbered(n int64) string { return "i" + strconv.FormatInt(n, 10) }

// begin queries the rows after the last one.
func (o *ordered) begin() error {
	if o.splits > 1 {
		if err := o.seek(); err != nil {
			return err
		}
	}
	s := o.next
	if o.after == nil {
		s = o.first
	}
	for i, text := range o.after {
		if err := bindText(s, i+1, text); err != nil {
			return err
		}
	}
	if o.splits > 1 {
		if err := s.BindInt64(len(o.after)+1, o.last); err != nil {
			return err
		}
	}
	o.busy = s
	return nil
}

// seek finds the next block of the split that has rows.
func (o *ordered) seek() error {
	behind := int64(math.MinInt64)
	if o.after != nil {
		n, err := strconv.ParseInt(strings.TrimPrefix(o.after[0], "i"), 10, 64)
		if err != nil {
			return errPosition
		}
		behind = n
	}
	for {
		rows, err := o.conn.all("SELECT min(" + rowid + ") FROM " + quote(o.table.name) + " WHERE " + rowid + " > " + strconv.FormatInt(behind, 10))
		if err != nil {
			return err
		}
		if rows[0][0] == "" {
			return io.EOF
		}
		n, err := strconv.ParseInt(rows[0][0], 10, 64)
		if err != nil {
			return err
		}
		block := n >> blockBits
		ahead := ((o.split-block)%o.splits + o.splits) % o.splits
		if ahead == 0 {
			o.after, o.last = []string{numbered(n - 1)}, block<<blockBits|(1<<blockBits-1)
			return nil
		}
		if behind = (block+ahead)<<blockBits - 1; behind < n { // there are no higher rowids
			return io.EOF
		}
	}
}

func bindText(s *sqlite3.Stmt, param int, text string) error {
	if text == "" {
		return errPosition
	}
	switch kind, rest := text[0], text[1:]; kind {
	case 'i':
		n, err := strconv.ParseInt(rest, 10, 64)
		if err != nil {
			return errPosition
		}
		return s.BindInt64(param, n)
	case 'f':
		f, err := strconv.ParseFloat(rest, 64)
		if err != nil {
			return errPosition
		}
		return s.BindFloat(param, f)
	case 't':
		return s.BindText(param, rest)
	case 'b':
		value, err := hex.DecodeString(rest)
		if err != nil {
			return errPosition
		}
		return s.BindBlob(param, value)
	}
	return errPosition
}

var errPosition = connector.Permanentf(nil, "invalid position for a SQLite source")

// rest resets the running statement.
func (o *ordered) rest() error {
	if o.busy == nil {
		return nil
	}
	s := o.busy
	o.busy = nil
	return s.Reset()
}

// Interrupt takes the turn, and makes Next return when a context is done.
func (o *ordered) Interrupt(ctx context.Context) (stop func() bool) {
	o.from.turn.Lock()
	end := o.conn.interrupt(ctx)
	return func() bool {
		defer o.from.turn.Unlock()
		end()
		if o.given {
			o.after, o.given = nil, false
			for _, k := range o.key {
				o.after = append(o.after, string(k))
			}
		}
		return o.rest() == nil
	}
}

// Close leaves the snapshot.
func (o *ordered) Close() {
	if o.from == nil {
		return
	}
	o.from.turn.Lock()
	_, _ = o.first.Close(), o.next.Close() // they can be nil, and report only earlier errors
	o.from.turn.Unlock()
	if o.from.Add(-1); o.cfg.shared == nil {
		o.from.Close()
	}
	o.from, o.conn, o.first, o.next, o.busy = nil, nil, nil, nil, nil
}
