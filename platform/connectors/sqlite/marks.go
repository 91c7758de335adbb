package sqlite

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"strconv"

	"github.com/weirstream/weir/platform/connectors/shared/database"
)

// ReadMarks implements database.MarkReader. If the file was replaced, the link's connection still sees the old one, so it reads
// the file that now has the name.
func (l *link) ReadMarks(ctx context.Context, writers []string) (map[string]uint64, error) {
	c, file := l.conn, &l.cfg.File
	if file.replaced(c) {
		var err error
		if c, err = file.open(ctx, false); errors.Is(err, fs.ErrNotExist) {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		defer c.hangUp()
	}
	defer c.interrupt(ctx)()
	if t, err := c.describe(l.cfg.Marks); err != nil || t == nil {
		return nil, file.explain(err)
	}
	list, err := json.Marshal(writers)
	if err != nil {
		return nil, err
	}
	rows, err := c.all("SELECT writer, checkpoint FROM "+quote(l.cfg.Marks)+" WHERE writer IN (SELECT value FROM json_each(?1))", string(list))
	found := make(map[string]uint64, len(rows))
	for i := 0; err == nil && i < len(rows); i++ {
		found[rows[i][0]], err = strconv.ParseUint(rows[i][1], 10, 64)
	}
	return found, file.explain(err)
}

// ProbeRows implements database.RowProber.
func (l *link) ProbeRows(ctx context.Context, name string) (database.TableContents, error) {
	defer l.conn.interrupt(ctx)()
	rows, err := l.conn.all("SELECT EXISTS (SELECT 1 FROM "+quote(l.cfg.Marks)+" WHERE writer = ?1 AND checkpoint > 0), EXISTS (SELECT 1 FROM "+quote(l.table.name)+")", name)
	if err != nil {
		return database.TableContents{}, l.cfg.File.explain(err)
	}
	return database.TableContents{HadRows: rows[0][0] == "1", HasRows: rows[0][1] == "1"}, nil
}

// RecordRows implements database.RowProber.
func (l *link) RecordRows(ctx context.Context, name string, hasRows bool) error {
	defer l.conn.interrupt(ctx)()
	_, err := l.conn.all(fmt.Sprintf("INSERT OR REPLACE INTO %s (writer, checkpoint) VALUES (?1, %t)", quote(l.cfg.Marks), hasRows), name)
	return l.cfg.File.explain(err)
}
