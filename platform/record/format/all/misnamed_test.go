//go:build !light

package all

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format"
)

func TestMisnamedFieldsOfBinaryFormatsAreReported(t *testing.T) {
	const proto = `syntax = "proto3"; message M { message O { int64 UserId = 1; } O o = 1; }`
	for columns, want := range map[string]string{
		"o:struct<user_id:int64?>?":               `column o.user_id is not read, because the writer's schema names the field "UserId"`,
		"o:struct<user_id:int64?,UserId:int64?>?": "",
		"o:struct<added:int64?>?":                 "",
	} {
		for _, name := range []string{"avro", "parquet", "protobuf"} {
			var got string
			open := func(o format.Options) (err error) {
				if IsTable(name) {
					_, err = tableWith(t, name, frame.NewBuilder(schema.MustParse("o:struct<UserId:int64?>?"))).Rows(schema.MustParse(columns), o, format.Place{})
				} else {
					o.Schema = proto
					_, err = NewDecoder(name, schema.MustParse(columns), o)
				}
				return err
			}
			if err := open(format.Options{CheckNames: true}); (err != nil) != (want != "") {
				t.Errorf("%s as %s with check_names: got the error %v", name, columns, err)
			}
			if err := open(format.Options{Warn: func(warning string) { got, _, _ = strings.Cut(warning, ";") }}); err != nil || got != want {
				t.Errorf("%s as %s: got %q and %v, want %q", name, columns, got, err, want)
			}
		}
	}
}
