package json

import (
	"testing"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
)

func TestANestedMapKeyIsWrittenAsAStringOfJSON(t *testing.T) {
	s := schema.MustParse("m:map<struct<a:list<utf8>>,int32>")
	b := frame.NewBuilder(s)
	m := b.Column(0)
	m.AppendMap()
	m.AppendEntry()
	m.MapKey().AppendStruct()
	m.MapKey().Child(0).AppendList()
	m.MapKey().Child(0).Child(0).AppendString("x")
	m.MapValue().AppendInt32(7)
	const want = `{"m":{"{\"a\":[\"x\"]}":7}}`
	if got := string(NewEncoder(s).Append(nil, b.Columns(), 0)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
