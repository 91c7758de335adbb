package sqlite

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"strconv"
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
