package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
)

// databaseEnd is the source or the destination of a mirror, with the network in front of it.
type databaseEnd struct {
	databasetest.Server

	kind, schema string
	primary      *postgrestest.Server // nil for MySQL
	maria        *mysqltest.Server    // nil unless it is MariaDB
	pooled       bool
	standby      bool       // Weir reads from one
	hosts        []*dbProxy // of the URL; the first leads to the server
	catalog      string     // its options
}

// newDatabaseEnd draws a topology. PgBouncer and a standby as the source require the tools of the task test:topologies.
func newDatabaseEnd(t *testing.T, r *rand.Rand, kind string, source bool) *databaseEnd {
	t.Helper()
	e := &databaseEnd{kind: kind, schema: fmt.Sprint("mirror", r.Uint32())}
	roundTrip, special, bin := time.Duration(r.IntN(3)/2*cdcSize(4, 40))*time.Millisecond, r.IntN(3) == 0, os.Getenv("WEIR_POSTGRES17")
	name, user, address, options := postgrestest.Database, postgrestest.Admin, "", ""
	if kind == "mysql" {
		db := mysqltest.New(t)
		e.Server, name, user, address = db, mysqltest.Database, mysqltest.Admin, db.Address()
		if db.Maria() {
			e.maria, e.standby = db, special && source
		}
	} else {
		e.primary = postgrestest.New(t, bin)
		e.Server, e.pooled, e.standby = e.primary, special && bin != "" && !source, special && bin != "" && source
		address = e.address(t)
	}
	if e.Exec(t, "CREATE SCHEMA "+e.schema); e.standby && e.maria != nil {
		address = e.maria.Replica(t).Address()
	} else if e.standby {
		e.Exec(t, "CREATE PUBLICATION everything FOR ALL TABLES WITH (publish_via_partition_root)")
		e.Exec(t, "ALTER SYSTEM SET hot_standby_feedback = on")
		address, name, options = e.primary.Standby(t).Address(), name+"?target_session_attrs=standby", ", 'publication' = 'everything'"
	}
	e.hosts = []*dbProxy{newDBProxy(t, address, roundTrip), newDBProxy(t, "", roundTrip)}
	e.catalog = fmt.Sprintf("'type' = '%s', 'url' = '%[1]s://%s,%s/%s', 'username' = '%s', 'password' = '${secret:%[1]s}'%[6]s", kind, e.hosts[1].address, e.hosts[0].address, name, user, options)
	t.Logf("%s: source %t, round trip %s, PgBouncer %t, standby %t", kind, source, roundTrip, e.pooled, e.standby)
	return e
}

func (e *databaseEnd) address(t *testing.T) string {
	t.Helper()
	if e.pooled {
		return fmt.Sprint("127.0.0.1:", e.primary.Pooler(t, postgrestest.Admin))
	}
	return e.primary.Address()
}

// run executes statements in which @ stands for the schema.
func (e *databaseEnd) run(t *testing.T, format string, args ...any) {
	t.Helper()
	e.Exec(t, strings.ReplaceAll(fmt.Sprintf(format, args...), "@", e.schema))
}

// failOver replaces the server by a standby at the URL's other host. The standby has no slots, and lacks the effects of lost.
func (e *databaseEnd) failOver(t *testing.T, lost func()) {
	t.Helper()
	if e.maria != nil && !e.standby {
		next := e.maria.Replica(t)
		next.Exec(t, "STOP SLAVE; RESET SLAVE ALL")
		lost()
		e.hosts[0].target.Store("")
		e.maria.Kill()
		e.Server, e.maria = next, next
		slices.Reverse(e.hosts)
		e.hosts[0].target.Store(next.Address())
	}
	if e.primary == nil || e.standby {
		return
	}
	next := e.primary.Standby(t)
	next.Kill()
	lost()
	e.hosts[0].target.Store("")
	e.primary.Kill()
	if err := next.Start(); err != nil {
		t.Fatal(err)
	}
	e.Server, e.primary = next, next
	slices.Reverse(e.hosts)
	e.hosts[0].target.Store(e.address(t))
	e.Exec(t, "SELECT pg_promote()")
}
