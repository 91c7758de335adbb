package migrate

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// formerAggregate is a graph of 0.1 with a file source and an aggregation.
const formerAggregate = `{"version":1,"stages":[
{"id":0,"name":"in","parallelism":1,"operators":[{"id":"in","kind":"source","config":{"connector":"file","options":{"path":"in/","format":"json","watch":"1s","settle":"5s"}},"outputs":["k:int32,v:int64"]}]},
{"id":1,"name":"a","parallelism":1,"operators":[{"id":"a","kind":"aggregate","config":{"aggregates":[{"fn":"sum","column":"v","as":"s"}],"emit":"updates","per":"row"},
"inputs":["k:int32,v:int64"],"outputs":["k:int32,s:int64"],"key":[["k"]],"state":[{"name":"accumulators","kind":"aggregating","form":"framed","codec":"accumulators"}],"upstream":[{"operator":-1,"output":0}]}]}],
"edges":[{"from":0,"to":1,"partitioning":"hash","key":["k"],"schema":"k:int32,v:int64"}]}`

func TestADecodedGraphIsStableInTodaysFormat(t *testing.T) {
	g, err := DecodeGraph([]byte(formerAggregate))
	if err != nil {
		t.Fatal(err)
	}
	encoded, err := jobgraph.Encode(g)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"min_file_age":"5s"`, `"kind":"group"`, `"converted_from":"aggregate"`} {
		if !strings.Contains(string(encoded), want) {
			t.Errorf("%s is missing from %s", want, encoded)
		}
	}
	if again, err := DecodeGraph(encoded); err != nil || !IsFormer(g) || IsFormer(again) {
		t.Errorf("the encoded graph is decoded as %+v, %v", again, err)
	}
}

// Users can upload any graph in a savepoint.
func FuzzDecodeGraph(f *testing.F) {
	f.Add([]byte(formerAggregate))
	for _, kind := range strings.Fields("join project group window equijoin over match rank temporal view calc") {
		f.Add([]byte(strings.NewReplacer(`"kind":"aggregate"`, `"kind":"`+kind+`"`, `"id":"a"`, `"id":"a_0123456789"`).Replace(formerAggregate)))
	}
	f.Fuzz(func(t *testing.T, stored []byte) {
		if g, err := DecodeGraph(stored); (g == nil) == (err == nil) {
			t.Errorf("got the graph %v and the error %v", g, err)
		}
	})
}

func TestWrongCallsOfTheFirstPlannerAreRecognized(t *testing.T) {
	text, number := sqltype.String(), sqltype.Of(sqltype.Double)
	column := func(of sqltype.Type) *expr.Node { return &expr.Node{Op: expr.OpColumn, Name: "c", Type: of} }
	decimal := func(scale int) *expr.Node {
		return column(sqltype.Type{Kind: sqltype.Decimal, Precision: 38, Scale: scale})
	}
	call := func(name string, result sqltype.Kind, args ...*expr.Node) *expr.Node {
		return &expr.Node{Op: expr.OpCall, Name: name, Type: sqltype.Of(result), Args: args}
	}
	for n, want := range map[*expr.Node]bool{
		call("PRINTF", sqltype.Varchar, column(text), column(number)):                                           true,
		call("TO_DATE", sqltype.Date, column(text), column(text)):                                               true,
		call("FROM_UNIXTIME", sqltype.Varchar, column(number), column(text)):                                    true,
		call("FROM_UNIXTIME", sqltype.Varchar, column(number)):                                                  false,
		call("*", sqltype.Decimal, decimal(18), decimal(18)):                                                    true,
		call("*", sqltype.Decimal, decimal(2), decimal(2)):                                                      false,
		call("IS DISTINCT FROM", sqltype.Boolean, column(number), column(number)):                               true,
		call("IS DISTINCT FROM", sqltype.Boolean, column(text), column(text)):                                   false,
		call("TO_DATE", sqltype.Date, column(text)):                                                             false,
		call("ARRAY_CONTAINS", sqltype.Boolean, column(text), call("CAST", sqltype.Char, column(text))):         true,
		call("ARRAY_CONTAINS", sqltype.Boolean, column(text), column(text)):                                     false,
		call("TO_TIMESTAMP_LTZ", sqltype.TimestampLTZ, call("CAST", sqltype.BigInt, column(number))):            true,
		call("UPPER", sqltype.Varchar, call("CAST", sqltype.Varchar, call("CAST", sqltype.Time, column(text)))): true,
	} {
		if got := containsCall(n, losesPrecision) || containsCall(n, changedAfterVersion1); got != want {
			t.Errorf("%s is recognized: %t", n.Name, got)
		}
	}
}
