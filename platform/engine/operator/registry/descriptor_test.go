package registry

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/recursive"
)

// jsonFields adds the names of the JSON fields of a type, at any depth.
func jsonFields(t reflect.Type, names map[string]bool, seen map[reflect.Type]bool) {
	for slices.Contains([]reflect.Kind{reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map}, t.Kind()) {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct || seen[t] {
		return
	}
	seen[t] = true
	for f := range t.Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		names[name] = true
		jsonFields(f.Type, names, seen)
	}
}

// A misspelled or renamed tuning field would count for lineage, so that changing it would discard state.
func TestTuningFieldsExist(t *testing.T) {
	for i := range descriptors {
		d, names := &descriptors[i], map[string]bool{}
		if d.Config != nil {
			jsonFields(d.Config, names, map[reflect.Type]bool{})
		}
		for _, name := range d.Tuning {
			if !names[name] {
				t.Errorf("the configuration of %s has no field %s", d.Kind, name)
			}
		}
	}
}

// Without facts, every result that an operator computes would be treated as non-deterministic.
func TestOperatorsThatUsersWriteDeclareFacts(t *testing.T) {
	for i := range descriptors {
		if d := &descriptors[i]; d.Origin != Internal && d.facts == nil && d.Kind != recursive.Kind { // a pipeline cannot be recursive
			t.Errorf("%s declares no facts", d.Kind)
		}
	}
}
