package sqltype

import (
	"testing"

	"github.com/weirstream/weir/abi/schema"
)

func TestInSQLTerms(t *testing.T) {
	for message, want := range map[string]string{
		"column n has type int32?, expected a timestamp":              "column n has type INT, expected a timestamp",
		"column time has type timestamp, expected utf8":               "column time has type TIMESTAMP_LTZ(6), expected STRING",
		`column "int32?" has type list<map<utf8,int64?>?>?; use json`: `column "int32?" has type ARRAY<MAP<STRING NOT NULL, BIGINT>>; use json`,
		"want decimal(10,2)?, have text":                              "want DECIMAL(10, 2), have text",
		"unknown column tme; did you mean time?":                      "unknown column tme; did you mean time?",
		"invalid input syntax for type timestamp with time zone":      "invalid input syntax for type timestamp with time zone",
		"unknown column int32 in list<":                               "unknown column int32 in list<",
	} {
		if got := InSQLTerms(message); got != want {
			t.Errorf("%s: %s, want %s", message, got, want)
		}
	}
}

func TestNameOf(t *testing.T) {
	for column, want := range map[string]string{"int32?": "INT", "binary": "BYTES", "list<utf8>?": "ARRAY<STRING>"} {
		if got := NameOf(schema.MustParse("x:" + column).Fields[0].Type); got != want {
			t.Errorf("%s: %s, want %s", column, got, want)
		}
	}
}
