package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestAMirrorAppliesTheLastChangesOfADroppedTableOrColumn(t *testing.T) {
	s, at := mysqltest.Shared(t), server(t)
	ctx, cancel := context.WithTimeout(t.Context(), databasetest.Deadline)
	defer cancel()
	exec := func(sql string) { s.Exec(t, strings.ReplaceAll(sql, "@", "drained")) }
	var position connector.Position
	var ids []int // of the columns of table b
	// read returns the events by table, up to the first checkpoint after the snapshot of the last table.
	read := func(last string) map[string][]string {
		v, err := mirrorSourceSpec.Read(fmt.Appendf(nil, `{"url": %q, "username": %q, "password": %q, "schema_name": "drained"}`, s.URL(), at.User, at.Password))
		if err != nil {
			t.Fatal(err)
		}
		source, err := mirrorSource.Open(ctx, connector.Env{Dial: at.Dial, Log: at.Log}, v, mirror.Events)
		if err != nil {
			t.Fatal(err)
		}
		reader, err := connector.SourceHooksOf(source).OpenLog(ctx, []connector.LogTable{{After: position}})
		events := map[string][]string{}
		for err == nil && (!slices.Contains(events[last], "sweep") || reader.Progress().InTransaction || reader.Progress().Snapshot != "") {
			var f connector.LogFetch
			if f, err = reader.Next(ctx); err == nil && len(f.Tables) > 0 && f.Tables[0].Batch != nil {
				err = new(mirror.Decoder).Each(f.Tables[0].Batch, func(e mirror.Event) error {
					lines := []string{string(e.Action)}
					if e.Rows != nil {
						lines = databasetest.Changes(e.Rows.Retain())
					}
					if events[e.Table.Name] = slices.Compact(append(events[e.Table.Name], lines...)); e.Table.Name == "b" {
						ids = nil
						for _, c := range e.Table.Columns {
							ids = append(ids, c.ID)
						}
					}
					return nil
				})
			}
			f.Release()
		}
		if err == nil {
			position, err = reader.Progress().Positions()[0], errors.Join(reader.Close(), source.Close())
		}
		if err != nil {
			t.Fatalf("after %q: %v", events, err)
		}
		return events
	}
	exec("DROP DATABASE IF EXISTS @; CREATE DATABASE @; CREATE TABLE @.a (id int PRIMARY KEY, n int, e enum('x', 'y')); CREATE TABLE @.b (id int PRIMARY KEY, n int, s varchar(9));" +
		"INSERT INTO @.b VALUES (1, 0, 'old')")
	read("b")
	before := ids
	exec("INSERT INTO @.a VALUES (1, 1, 'y'); ALTER TABLE @.a ADD other int FIRST; UPDATE @.a SET n = 2; DROP TABLE @.a;" +
		"UPDATE @.b SET n = 5; ALTER TABLE @.b DROP n; INSERT INTO @.b VALUES (2, 'new'); ALTER TABLE @.b CHANGE s renamed varchar(9)")
	events := read("b")
	databasetest.Same(t, events["a"], []string{`+{"id":1,"n":1,"e":"y"}`, `~{"id":1,"n":2,"e":"y"}`, "drop"})
	databasetest.Same(t, events["b"], []string{`~{"id":1,"n":5,"s":"old"}`, "mark", `+{"id":1,"renamed":"old"}`, `+{"id":2,"renamed":"new"}`, "sweep"})
	if want := []int{before[0], before[2]}; !slices.Equal(ids, want) {
		t.Errorf("got the column IDs %v, want %v", ids, want)
	}
}
