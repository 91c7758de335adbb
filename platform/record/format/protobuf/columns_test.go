package protobuf

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/record/format"
)

func TestInferredColumnsCanBeDecoded(t *testing.T) {
	const header = `syntax = "proto3"; import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto"; `
	for _, c := range []struct{ text, message, want string }{
		{"enum E { X = 0; } message A { uint32 a = 1; fixed64 b = 2; E e = 3; oneof o { sint32 c = 4; bytes d = 5; } }", "", "a:int64?,b:decimal(20,0)?,e:utf8?,c:int32?,d:binary?"},
		{"message A { google.protobuf.Timestamp at = 1; google.protobuf.FloatValue f = 2; }", "", "at:timestamp?,f:float32?"},
		{"message Part { bool b = 1; } message A { repeated Part l = 1; map<int64, Part> m = 2; }", "", "l:list<struct<b:bool?>?>?,m:map<int64,struct<b:bool?>?>?"},
		{"message A { int32 a = 1; } message B { double b = 1; }", "B", "b:float64?"},
		{"message A { int32 a = 1; } message B { double b = 1; }", "", "set the message option to one of A, B"},
		{"message A { A next = 1; }", "", `field "next": the type is recursive`},
		{"message A { message Empty {} Empty e = 1; }", "", "message A.Empty has no fields"},
	} {
		columns, err := Columns(format.Schema{Text: header + c.text}, format.Options{Message: c.message})
		if got := fmt.Sprint(columns, err); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", c.text, got, c.want)
		}
		if err != nil {
			continue
		}
		if _, err := NewDecoder(columns, format.Options{Schema: header + c.text, Message: cmp.Or(c.message, "A")}, false); err != nil {
			t.Errorf("%s: %v", c.text, err)
		}
	}
}

func TestFramedRecordsOfAnotherMessageTypeAreRejected(t *testing.T) {
	registry := known{1: `syntax = "proto3"; message A { int32 n = 1; } message B { int32 n = 1; }`}
	d, b := decoder(t, "n:int32?", format.Options{Schemas: registry, Message: "B"}, true)
	for record, want := range map[string]string{"\x00\x08\x07": "the message type A, expected B", "\x02\x02\x08\x07": `{"n":7}`} {
		if got := row(d, b, []byte("\x00\x00\x00\x00\x01"+record)); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
