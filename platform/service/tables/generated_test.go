package tables_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/weirstream/weir/platform/base/testseed"
)

// modelView adds a constant to the column n of another view.
type modelView struct {
	name, sqlType string
	input         *modelView // nil if it sums the sales
	constant      int
	materialized  bool
}

func (v *modelView) kind() string {
	if v.materialized {
		return "MATERIALIZED VIEW"
	}
	return "VIEW"
}

func (v *modelView) statement(modifier string) string {
	from := "(SELECT SUM(net) AS n FROM sales)"
	if v.input != nil {
		from = v.input.name
	}
	return fmt.Sprintf("CREATE OR REPLACE %s %s %s AS SELECT CAST(MAX(n) + %d AS %s) AS n FROM %s", v.kind(), v.name, modifier, v.constant, v.sqlType, from)
}

func (v *modelView) value() float64 {
	if v == nil {
		return 110
	}
	return v.input.value() + float64(v.constant)
}

func (v *modelView) dependsOn(other *modelView) bool {
	return v != nil && (v.input == other || v.input.dependsOn(other))
}

// statementTrial changes views with generated statements, and reads them with prepared ones.
type statementTrial struct {
	*user
	*rand.Rand
	conn  *pgx.Conn
	views []*modelView
	names int
	slack float64 // by which an earlier result can exceed the current one
}

func TestGeneratedStatementsKeepTheirDependentsCorrect(t *testing.T) {
	u, address := withSales(t)
	s := &statementTrial{user: u, Rand: rand.New(rand.NewPCG(testseed.Next(t), 0)), conn: connectWithCache(t, address)}
	u.wants(soldTable, "created")
	for range testseed.Size(40, 400) {
		if len(s.views) < 5 {
			s.create()
		} else {
			s.change(s.views[s.IntN(len(s.views))])
		}
		for _, v := range s.views {
			s.awaitValue(v)
		}
	}
}

func (s *statementTrial) run(sql, want string) {
	s.t.Log(sql)
	s.expect(s.sql(sql), want)
}

func (s *statementTrial) newName() string {
	s.names++
	return fmt.Sprint("v", s.names)
}

func (s *statementTrial) create() {
	v := &modelView{name: s.newName(), sqlType: "BIGINT", constant: s.IntN(100), materialized: s.IntN(2) == 0}
	if len(s.views) > 0 {
		v.input = s.views[s.IntN(len(s.views))]
	}
	s.views = append(s.views, v)
	s.run(v.statement(""), "created")
}

func (s *statementTrial) change(v *modelView) {
	if slices.ContainsFunc(s.views, func(other *modelView) bool { return other.dependsOn(v) }) { // CASCADE applies only to its own statement
		s.run(fmt.Sprint("CREATE OR REPLACE VIEW other CASCADE AS SELECT 1 AS n; DROP ", v.kind(), " ", v.name), "add CASCADE")
	}
	switch choice := s.IntN(6); {
	case choice == 0:
		s.views = slices.DeleteFunc(s.views, func(other *modelView) bool { return other == v || other.dependsOn(v) })
		s.run(fmt.Sprint("DROP ", v.kind(), " ", v.name, " CASCADE"), strings.ToLower("dropped "+v.kind()+" "+v.name))
	case choice <= 2:
		old := v.name
		v.name = s.newName()
		s.run(fmt.Sprint("ALTER ", v.kind(), " ", old, " RENAME TO ", v.name), strings.ToLower("renamed "+v.kind()))
		for _, other := range s.views {
			s.awaitValue(other)
		}
		fallthrough // the dependents have to follow under the new name
	default:
		v.constant, v.sqlType = v.constant+1, []string{"BIGINT", "DOUBLE", "INT"}[s.IntN(3)]
		s.run(v.statement(""), strings.ToLower(v.kind()+" "+v.name))
	}
}

// awaitValue reads a view until it has caught up. A result may be an earlier one, but never the bytes of another type.
func (s *statementTrial) awaitValue(v *modelView) {
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(20 * time.Millisecond) {
		var got pgtype.Float8
		err := s.conn.QueryRow(s.t.Context(), "SELECT n FROM "+v.name).Scan(&got)
		if e, ok := errors.AsType[*pgconn.PgError](err); err != nil && !errors.Is(err, pgx.ErrNoRows) && (!ok || e.Code != "0A000") {
			s.t.Fatalf("%s: %v", v.name, err)
		}
		if got.Float64 == v.value() {
			return
		}
		if got.Valid && (got.Float64 < 1 || got.Float64 > v.value()+s.slack) || time.Now().After(deadline) {
			s.t.Fatalf("%s: got %v (error %v), want %v", v.name, got, err, v.value())
		}
	}
}
