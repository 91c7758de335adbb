package postgres

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
)

// As an ARRAY, such a value would have its elements at other indexes than in the database.
func TestAnArrayThatDoesNotStartAtOneIsRejected(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "a int[]")
	s.Exec(t, "INSERT INTO "+name+" VALUES ('[0:1]={1,2}'), ('[1:2]={3,4}'), ('[2:2]={5}')")
	read := func(column string) *databasetest.Follower {
		return databasetest.Follow(t, NewScan(ScanConfig{Server: server(t), Table: Name(name), Schema: schema.MustParse(column), Splits: 1}), nil)
	}
	databasetest.Same(t, read("a:utf8").Changes(), []string{`+{"a":"[0:1]={1,2}"}`, `+{"a":"{3,4}"}`, `+{"a":"[2:2]={5}"}`})
	f := read("a:list<int32>")
	databasetest.Same(t, f.Changes(), []string{`+{"a":[3,4]}`})
	if rejected := f.Last.Rejected; len(rejected) != 2 || !strings.Contains(rejected[0].Reason, errBounds.Error()) {
		t.Errorf("got the dead letters %+v, want 2", rejected)
	}
}
