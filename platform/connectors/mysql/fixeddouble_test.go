package mysql

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
)

func TestRandomFloatingPointValuesAreEqualInTheBinlogAndInAScan(t *testing.T) {
	const rows = 300
	s, random := mysqltest.Shared(t), rand.New(rand.NewPCG(1, 2))
	types, columns := "id int PRIMARY KEY", "id:int32"
	for i, typ := range []string{"double", "double(30,2)", "real(30,6)", "double(30,0)", "double(60,20)", "float", "float(30,2)"} {
		for j, readAs := range []string{"float64?", "utf8?", "decimal(38,20)?"} {
			types, columns = types+fmt.Sprintf(", c%d%d %s", i, j, typ), columns+fmt.Sprintf(",c%d%d:%s", i, j, readAs)
		}
	}
	name, read := s.Table(t, types), schema.MustParse(columns)
	f := databasetest.Follow(t, captureOf(t, CaptureConfig{Table: Name(name), Schema: read, Key: []string{"id"}}), nil)
	var values []string
	for id := range rows {
		mantissa := math.Copysign(1+8.9*random.Float64(), random.NormFloat64())
		value := fmt.Sprintf(", %e", mantissa*math.Pow10(random.IntN(22)-4)) // 17 significant digits fit in the decimal column
		values = append(values, fmt.Sprint("(", id, strings.Repeat(value, read.Len()-1), ")"))
	}
	s.Exec(t, "INSERT INTO "+name+" VALUES "+strings.Join(values, ", "))
	scanned := databasetest.Follow(t, NewScan(ScanConfig{Server: server(t), Table: Name(name), Schema: read, Splits: 1}), nil).Take(rows)
	for i, logged := range f.Take(rows) {
		if logged != scanned[i] {
			t.Fatalf("the binlog has %s, and the scan %s", logged, scanned[i])
		}
	}
}

func TestAKeyOfTypeDoubleWithAScaleMatchesItsDisplayedValue(t *testing.T) {
	s, columns := mysqltest.Shared(t), schema.MustParse("k:float64")
	name := s.Table(t, "k double(10,2) PRIMARY KEY")
	s.Exec(t, "INSERT INTO "+name+" VALUES (1.14)")
	e := newEncoder(&columns.Fields[0].Type, &column{kind: "double", full: "double(10,2)", class: numbers})
	keys := databasetest.Made(t, columns, `{"k":1.14}`, `{"k":1.2}`)
	defer keys.Release()
	for row, want := range []string{"1", "0"} {
		databasetest.Same(t, s.Rows(t, "SELECT COUNT(*) FROM "+name+" WHERE k = "+string(e.key(nil, &keys.Columns[0], row))), []string{want})
	}
	scan := NewScan(ScanConfig{Server: server(t), Table: Name(name), Schema: columns, Splits: 1})
	f := databasetest.Follow(t, scan, nil)
	f.Take(1)
	s.Exec(t, "INSERT INTO "+name+" VALUES (2)")
	databasetest.Same(t, databasetest.Follow(t, scan, f.Position()).Take(1), []string{`+{"k":2}`})
}
