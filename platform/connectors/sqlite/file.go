// Package sqlite implements a source, a lookup table and a sink for SQLite database files. SQLite runs as a WebAssembly
// module, which is compiled on first use. The package does not depend on checkpoint coordination.
package sqlite

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/ncruces/go-sqlite3"
	_ "github.com/ncruces/go-sqlite3/embed" // SQLite itself
	"github.com/weirstream/weir/platform/record/connector"
)

// busyFor is how long SQLite waits for another connection's lock before the operation is retried.
const busyFor = 5 * time.Second

// File is a SQLite database file.
type File struct {
	Path  string
	Files connector.Files
	Log   *slog.Logger
}

// Use sets the file system through which the file is accessed.
func (f *File) Use(env connector.Env) { f.Files, f.Log = env.Files, env.Log }

// resolve authorizes the database and the files that SQLite opens next to it, and returns the database's path.
func (f *File) resolve() (string, error) {
	path, err := f.Files.Resolve(f.Path)
	if err != nil {
		return "", err
	}
	for _, suffix := range []string{"-journal", "-wal", "-shm"} {
		if info, err := os.Lstat(path + suffix); err == nil && info.Mode()&fs.ModeSymlink != 0 {
			if err := f.Files.Check(path + suffix); err != nil {
				return "", err
			}
		}
	}
	return path, nil
}

// conn is a connection. One goroutine uses it at a time.
type conn struct {
	*sqlite3.Conn
	file fs.FileInfo
	// collided is set by collisionFunction.
	collided bool
}

// replaced reports whether the path no longer leads to the file that a connection has open.
func (f *File) replaced(c *conn) bool {
	now, err := f.Files.Stat(f.Path)
	return err != nil || !os.SameFile(now, c.file)
}

// open connects. If make is set, a missing file is created.
func (f *File) open(ctx context.Context, make bool) (*conn, error) {
	path, err := f.resolve()
	if err != nil {
		return nil, err
	}
	info, err := f.Files.Stat(path)
	switch {
	case err == nil && info.IsDir():
		return nil, connector.Permanentf(nil, "%s is a directory, not a SQLite database", f.Path)
	case errors.Is(err, fs.ErrNotExist) && !make:
		return nil, connector.Permanentf(err, "file %s does not exist on the machine that runs this task", f.Path)
	}
	if err := patchBinary(); err != nil {
		return nil, err
	}
	flags := sqlite3.OPEN_READWRITE | sqlite3.OPEN_URI // options cannot contain a URI; tests use one to control the disk
	if make {
		flags |= sqlite3.OPEN_CREATE
	}
	db, err := sqlite3.OpenFlags(path, flags)
	if !make && errors.Is(err, fs.ErrPermission) {
		db, err = sqlite3.OpenFlags(path, sqlite3.OPEN_READONLY|sqlite3.OPEN_URI)
	}
	if err != nil {
		return nil, f.explain(err)
	}
	if info == nil {
		info, _ = f.Files.Stat(path) // it has just been created; without it, the file counts as replaced
	}
	c := &conn{Conn: db, file: info}
	defer c.interrupt(ctx)()
	if err = db.BusyTimeout(busyFor); err == nil {
		_, err = c.all("SELECT count(*) FROM sqlite_schema") // which reads the file for the first time
	}
	if err != nil {
		c.hangUp()
		return nil, f.explain(err)
	}
	return c, nil
}

// hangUp closes the connection and its prepared statements.
func (c *conn) hangUp() {
	if c == nil {
		return
	}
	c.SetInterrupt(context.Background())
	for _, s := range slices.Collect(c.Stmts()) {
		_ = s.Close()
	}
	_ = c.Close()
}

// interrupt aborts running statements when ctx is done, until stop is called.
func (c *conn) interrupt(ctx context.Context) (stop func()) {
	c.SetInterrupt(ctx)
	return func() { c.SetInterrupt(context.Background()) }
}

// all returns the rows of a query as strings. Its parameters are also strings.
func (c *conn) all(sql string, with ...string) (rows [][]string, err error) {
	s, _, err := c.Prepare(sql)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	for i, text := range with {
		if err := s.BindText(i+1, text); err != nil {
			return nil, err
		}
	}
	for s.Step() {
		row := make([]string, s.ColumnCount())
		for i := range row {
			row[i] = s.ColumnText(i)
		}
		rows = append(rows, row)
	}
	return rows, s.Err()
}

// explain describes an error in terms of the user's options.
func (f *File) explain(err error) error {
	var known *connector.Fault
	var code sqlite3.ErrorCode
	if err == nil || errors.As(err, &known) || !errors.As(err, &code) {
		return err
	}
	switch code {
	case sqlite3.BUSY, sqlite3.LOCKED:
		return &connector.Fault{Text: "another program has locked " + f.Path, Err: err}
	case sqlite3.INTERRUPT:
		return context.Canceled
	case sqlite3.FULL, sqlite3.IOERR:
		return &connector.Fault{Text: fmt.Sprintf("disk error on %s: %v", f.Path, err), Err: err}
	case sqlite3.NOTADB:
		return connector.Permanentf(err, "%s is not a SQLite database, or is encrypted", f.Path)
	case sqlite3.CORRUPT:
		return connector.Permanentf(err, "%s is corrupt: %v", f.Path, err)
	case sqlite3.CANTOPEN, sqlite3.PERM, sqlite3.AUTH:
		return connector.Permanentf(err, "cannot open or create %s: %v", f.Path, err)
	case sqlite3.READONLY:
		if errors.Is(err, sqlite3.READONLY_DBMOVED) {
			return connector.Permanentf(err, "%s was deleted or replaced while the sink was writing to it", f.Path)
		}
		return connector.Permanentf(err, "Weir does not have permission to write to %s or its directory: %v", f.Path, err)
	}
	return connector.Permanentf(err, "%s: %v", f.Path, err)
}

// message returns SQLite's error message without the name of its code.
func message(err error) string {
	_, text, _ := strings.Cut(err.Error(), ": ")
	return strings.TrimPrefix(strings.TrimPrefix(text, "constraint failed: "), "SQL logic error: ")
}
