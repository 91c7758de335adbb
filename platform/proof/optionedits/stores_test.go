package optionedits

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"connectrpc.com/connect"
	"github.com/ncruces/go-sqlite3"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

// Each case has two inputs, and each pipeline two destinations. The names of the second ones end with this suffix, and the
// second input has the additional record in place of all but the first one.
const (
	other      = "_b"
	additional = `{"id":5,"s":"additional"}`
)

func (c *testCase) createTopics(names ...string) {
	for _, name := range names {
		_, err := c.topics.CreateTopic(c.t.Context(), connect.NewRequest(&weirv1.CreateTopicRequest{Name: name, Partitions: 1}))
		c.check(err)
	}
}

// inputs returns the records to add to each input, by suffix.
func (c *editCase) inputs(records []string) map[string][]string {
	if c.fed > 0 {
		return map[string][]string{"": records, other: records}
	}
	return map[string][]string{"": records, other: {additional, records[0]}}
}

func prepareInputTopics(c *editCase) { c.createTopics(c.name, c.name+other) }

// feedTopics publishes records. A record can start with its key and a tab.
func feedTopics(c *editCase, records []string) {
	for suffix, records := range c.inputs(records) {
		request := &weirv1.PublishRequest{Topic: c.name + suffix}
		for _, record := range records {
			key, value, hasKey := strings.Cut(record, "\t")
			if !hasKey {
				key, value = "", record
			}
			request.Records = append(request.Records, &weirv1.Record{Key: []byte(key), Value: []byte(value)})
		}
		_, err := c.topics.Publish(c.t.Context(), connect.NewRequest(request))
		c.check(err)
	}
}

// readTopic returns the last value of each key, as it is stored.
func readTopic(c *editCase, run string, options with) (rows []string) {
	request := &weirv1.ReadRequest{Topic: c.expand(options["topic"], run), From: &weirv1.ReadRequest_Start{Start: true}, UntilEnd: true}
	stream, err := c.topics.Read(c.t.Context(), connect.NewRequest(request))
	c.check(err)
	defer stream.Close()
	latest := map[string]string{}
	for stream.Receive() {
		for _, r := range stream.Msg().GetRecords() {
			if latest[string(r.GetKey())] = string(r.GetKey()) + "=" + string(r.GetValue()); len(r.GetValue()) == 0 {
				delete(latest, string(r.GetKey()))
			}
		}
	}
	c.check(stream.Err())
	return slices.Collect(maps.Values(latest))
}

// readView returns no rows until the view has a checkpoint.
func readView(c *editCase, run string, _ with) []string {
	rows, err := c.query("SELECT * FROM " + run)
	if err != nil {
		c.t.Log(err)
		return nil
	}
	return rows
}

func (c *testCase) query(sql string) (rows []string, _ error) {
	stream, err := c.sql.Run(c.t.Context(), connect.NewRequest(&weirv1.RunQueryRequest{Sql: sql}))
	c.check(err)
	defer stream.Close()
	for stream.Receive() {
		rows = append(rows, stream.Msg().GetRows()...)
	}
	return rows, stream.Err()
}

func feedFiles(c *editCase, records []string) {
	for suffix, records := range c.inputs(records) {
		c.addFile("in"+suffix, fmt.Sprint(c.fed), strings.Join(records, "\n")+"\n")
	}
}

func (c *testCase) addFile(dir, name, text string) {
	dir = filepath.Join(c.dir, dir)
	c.check(os.MkdirAll(dir, 0o700))
	c.check(os.WriteFile(filepath.Join(dir, ".new"), []byte(text), 0o600))
	c.check(os.Rename(filepath.Join(dir, ".new"), filepath.Join(dir, name)))
}

func readFiles(c *editCase, run string, options with) []string {
	return c.readLines(c.expand(options["path"], run))
}

// readLines returns the lines of all finished files, each after the name of its subdirectory.
func (c *testCase) readLines(dir string) (rows []string) {
	root := os.DirFS(dir)
	_ = fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error { // the directory may not exist yet
		if err != nil || d.IsDir() || strings.ContainsAny(d.Name()[:1], "._") {
			return err
		}
		f, err := root.Open(name)
		c.check(err)
		defer f.Close()
		var r io.Reader = f
		if strings.HasSuffix(name, ".gz") {
			r, err = gzip.NewReader(f)
			c.check(err)
		}
		text, err := io.ReadAll(r)
		c.check(err)
		for line := range strings.Lines(string(text)) {
			rows = append(rows, filepath.Dir(name)+" "+line)
		}
		return nil
	})
	return rows
}

// insert returns a statement that upserts the id, s and d fields of JSON records.
func (c *editCase) insert(table string, records []string) (sql string) {
	for _, record := range records {
		var row struct {
			ID int
			S  string
			D  json.Number
		}
		c.check(json.Unmarshal([]byte(record), &row))
		sql += fmt.Sprintf("INSERT INTO %s (id, s, d) VALUES (%d, '%s', 0%s) ON CONFLICT (id) DO UPDATE SET s = excluded.s;", table, row.ID, row.S, row.D)
	}
	return sql
}

func (c *testCase) openSQLite(path string) *sqlite3.Conn {
	db, err := sqlite3.Open(path)
	c.check(err)
	c.check(db.BusyTimeout(timeout))
	return db
}

func (c *testCase) exec(path, sql string) {
	db := c.openSQLite(path)
	c.check(db.Exec(sql))
	c.check(db.Close())
}

// feedSQLite fills the tables t and t_b of the file in, and t of in_b. A scan has ended when the second records arrive.
func feedSQLite(c *editCase, records []string) {
	if c.fed > 0 {
		return
	}
	for _, to := range [][2]string{{"", ""}, {"", other}, {other, ""}} {
		table := "t" + to[1]
		c.exec(filepath.Join(c.dir, "in"+to[0]), "CREATE TABLE "+table+" (id INTEGER PRIMARY KEY, s TEXT, d REAL);"+c.insert(table, c.inputs(records)[to[0]+to[1]]))
	}
}

func readSQLite(c *editCase, run string, options with) (rows []string) {
	path := c.expand(options["path"], run)
	if _, err := os.Stat(path); err != nil {
		return nil
	}
	db := c.openSQLite(path)
	defer db.Close()
	query, _, err := db.Prepare("SELECT id || s || ifnull(d, '') FROM " + options["table"])
	if err != nil { // the sink has not created the table yet
		return nil
	}
	defer query.Close()
	for query.Step() {
		rows = append(rows, query.ColumnText(0))
	}
	return rows
}

const postgresColumns = " (id INT PRIMARY KEY, s TEXT UNIQUE, d NUMERIC);"

// postgresInputs are the database, schema and table suffixes of a case's input tables.
func (c *editCase) postgresInputs() [][3]string {
	inputs := [][3]string{{postgrestest.Database, "public", ""}, {postgrestest.Database, "public", other}, {postgrestest.Database, c.name, ""}}
	if c.option == "database" || strings.HasSuffix(c.to, "/$CASE") {
		inputs = append(inputs, [3]string{c.name, "public", ""})
	}
	return inputs
}

func preparePostgresInputs(c *editCase) {
	c.db = postgrestest.Shared(c.t)
	c.db.Exec(c.t, "CREATE SCHEMA "+c.name)
	for _, in := range c.postgresInputs() {
		if in[0] == c.name {
			c.db.Exec(c.t, "CREATE DATABASE "+c.name)
		}
		c.db.ExecIn(c.t, in[0], "CREATE TABLE "+in[1]+"."+c.name+in[2]+postgresColumns)
	}
}

func feedPostgres(c *editCase, records []string) {
	for i, in := range c.postgresInputs() {
		suffix := other
		if i == 0 {
			suffix = ""
		}
		if c.fed == 0 || c.connector == "postgres-cdc" {
			c.db.ExecIn(c.t, in[0], c.insert(in[1]+"."+c.name+in[2], c.inputs(records)[suffix]))
		}
	}
}

func preparePostgresOutputs(c *editCase) {
	prepareInputTopics(c)
	c.db = postgrestest.Shared(c.t)
	for _, run := range c.runs() {
		c.db.Exec(c.t, "CREATE TABLE "+run+postgresColumns+"CREATE TABLE "+run+other+postgresColumns)
	}
}

func readPostgres(c *editCase, run string, options with) []string {
	return c.db.Rows(c.t, "SELECT * FROM "+c.expand(options["table"], run))
}
