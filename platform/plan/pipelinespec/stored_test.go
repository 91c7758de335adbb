package pipelinespec

import (
	"reflect"
	"strings"
	"testing"
)

// Stored plans use the names that the Go fields had in the release de01b096. Explicit tags keep them through a rename.
func TestEveryStoredFieldHasAnExplicitName(t *testing.T) {
	seen := map[reflect.Type]bool{}
	var check func(reflect.Type)
	check = func(of reflect.Type) {
		switch kind := of.Kind(); {
		case kind == reflect.Pointer, kind == reflect.Slice, kind == reflect.Map:
			check(of.Elem())
		case kind == reflect.Struct && !seen[of] && of.PkgPath() == reflect.TypeFor[Pipeline]().PkgPath():
			seen[of] = true
			for i := range of.NumField() {
				f := of.Field(i)
				if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name == "" && f.IsExported() {
					t.Errorf("%s.%s has no JSON name", of.Name(), f.Name)
				}
				check(f.Type)
			}
		}
	}
	check(reflect.TypeFor[stored]())
}
