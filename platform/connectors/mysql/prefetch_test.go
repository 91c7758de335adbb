package mysql

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
)

func TestPrefetchedDefinitionsEqualQueriedOnes(t *testing.T) {
	db, at, r := mysqltest.Shared(t), server(t), rand.New(rand.NewPCG(testseed.Next(t), 0))
	names := []Name{Name(db.Table(t, "id int PRIMARY KEY"))}
	for range 8 {
		columns := "id int PRIMARY KEY"
		for _, more := range []string{"s varchar(9) UNIQUE", "g int AS (id + 1)", "`a;'b` enum('x', ';')", fmt.Sprintf("p int, FOREIGN KEY (p) REFERENCES %s (id) ON DELETE CASCADE", names[r.IntN(len(names))])} {
			if r.IntN(2) == 0 {
				columns += ", " + more
			}
		}
		names = append(names, Name(db.Table(t, columns)))
	}
	c, err := at.connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer c.hangUp()
	offline := &conn{} // a query would panic
	at.prefetch(t.Context(), offline, append(names, "missing"))
	for _, name := range names {
		want, err := at.describe(t.Context(), c, name)
		if got, failed := at.describe(t.Context(), offline, name); err != nil || failed != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v and %v, want %+v and %v", got, failed, want, err)
		}
	}
}
