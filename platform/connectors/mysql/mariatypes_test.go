package mysql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
)

func TestUUIDsAndAddressesAreEqualInTheBinlogAndInASnapshot(t *testing.T) {
	s := mysqltest.Shared(t)
	if !s.Maria() {
		t.Skip("requires MariaDB")
	}
	name := s.Table(t, "id uuid PRIMARY KEY, a inet4, b inet6")
	cfg := CaptureConfig{Table: Name(name), Schema: schema.MustParse("id:utf8,a:utf8?,b:utf8?"), Key: []string{"id"}}
	f := databasetest.Follow(t, captureOf(t, cfg), nil)
	for !f.Last.Drained {
		f.Changes()
	}
	values := []string{"('00000000-0000-0000-0000-000000000000', NULL, '::fffe:102:2020')"}
	for n := range 256 { // every pattern of zero groups, and UUID versions 0 to 7
		groups := strings.NewReplacer("0", ":0", "1", ":ffff").Replace(fmt.Sprintf("%08b", n))
		values = append(values, fmt.Sprintf("('01234567-89ab-%dcde-%xf01-2345678900%02x', '%[3]d.0.0.%[3]d', '%s')", n%8, n/16, n, groups[1:]))
	}
	s.Exec(t, "ALTER TABLE "+name+" ADD x inet6 FIRST; INSERT INTO "+name+" (id, a, b) VALUES "+strings.Join(values, ", "))
	snapshot := databasetest.Follow(t, captureOf(t, cfg), nil)
	databasetest.Same(t, databasetest.Sorted(f.Take(len(values))), databasetest.Sorted(snapshot.Take(len(values))))
}
