package keytext

import (
	"bytes"
	"encoding/json"
	"testing"
	"unicode/utf8"

	"github.com/weirstream/weir/abi/schema"
)

func FuzzAPrefixMatchesOnlyEqualValues(f *testing.F) {
	s := schema.MustParse("user:utf8,post:utf8")
	for _, user := range []string{"ann", "anna", "an", "", "ann\x00", "ann\x00\x01", "ann,x", `["ann"]`, "[]"} {
		f.Add("ann", user)
		f.Add(user, "ann")
	}
	array := func(values ...string) string {
		text, _ := json.Marshal(values)
		return string(text)
	}
	f.Fuzz(func(t *testing.T, wanted, user string) {
		if prefix, _, err := Prefix(s, wanted); err == nil && len(prefix) == 0 {
			t.Errorf("%q matches all keys", wanted)
		}
		prefix, complete, badPrefix := Prefix(s, array(wanted))
		key, badKey := Parse(s, array(user, "a"))
		if !utf8.ValidString(wanted) || !utf8.ValidString(user) || len(wanted)+len(user) > MaxBytes/8 {
			return
		}
		if badPrefix != nil || badKey != nil || complete || bytes.HasPrefix(key, prefix) != (wanted == user) {
			t.Errorf("prefix %x (%v), key %x (%v)", prefix, badPrefix, key, badKey)
		}
	})
}
