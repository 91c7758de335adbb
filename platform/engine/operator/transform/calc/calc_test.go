package calc

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

func call(t testing.TB, name string, args ...*expr.Node) *expr.Node {
	t.Helper()
	n, err := expr.Call(name, "UTC", args...)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func spec(t testing.TB, columns string, c Config) operatortest.Spec {
	t.Helper()
	b, err := json.Marshal(c)
	if err != nil {
		t.Fatal(err)
	}
	return operatortest.Spec{Plan: Plan, New: func() operator.Operator { return New() }, Config: string(b), Inputs: []native.Input{{Schema: schema.MustParse(columns)}}, DeadLetters: true}
}

func TestColumnsAreComputedAndRowsAreFiltered(t *testing.T) {
	price, city := expr.Column("price", sqltype.Of(sqltype.BigInt)), expr.Column("city", sqltype.String().Null())
	r := operatortest.Open(t, spec(t, "city:utf8?,price:int64", Config{
		Columns: []Column{{"city", city}, {"double", call(t, "*", price, expr.Integer(2))}, {"label", call(t, "||", city, expr.Text("!"))}},
		Where:   call(t, ">", price, expr.Integer(10)),
	}), operatortest.KeepRows)
	defer r.Close()
	r.Process(0, operatortest.Of(1, "Oslo", int64(10)), operatortest.Of(2, "Rome", int64(11)), operatortest.Of(3, nil, int64(12)))
	if got := fmt.Sprint(r.Rows[0].Values, r.Rows[1].Values, len(r.Rows)); got != "[Rome 22 Rome!] [<nil> 24 <nil>] 2" {
		t.Errorf("got %s", got)
	}
	if !slices.Equal([]int64{r.Rows[0].Time, r.Rows[1].Time}, []int64{2, 3}) {
		t.Errorf("the rows lost their times: %v", r.Rows)
	}
}

func TestARowWhoseExpressionFailsIsADeadLetter(t *testing.T) {
	n := expr.Column("n", sqltype.Of(sqltype.BigInt))
	r := operatortest.Open(t, spec(t, "n:int64", Config{Columns: []Column{{"q", call(t, "/", expr.Integer(6), n)}}}), operatortest.KeepRows)
	defer r.Close()
	r.Process(0, operatortest.Of(1, int64(2)), operatortest.Of(2, int64(0)), operatortest.Of(3, int64(3)))
	if len(r.Rows) != 2 || fmt.Sprint(r.Refused) != "[0: division by zero]" {
		t.Errorf("got %v, refused %v", r.Rows, r.Refused)
	}
}
