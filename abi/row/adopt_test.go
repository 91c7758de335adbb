package row

import (
	"encoding/hex"
	"errors"
	"strings"
	"testing"
)

func TestAFieldKeepsItsStoredID(t *testing.T) {
	all := []int{1, 2, 3, 4, 5}
	for name, c := range map[string]struct {
		stored, now string
		placed      []int
		want        string // the new storage schema; empty if the change is rejected
	}{
		"one comes in the middle":             {"1:first:utf8,2:clicks:int64", "1:first:utf8,2:errors:int64,3:clicks:int64", all, "1:first:utf8,2:clicks:int64,3:errors:int64"},
		"two change places":                   {"1:first:utf8,2:last:utf8", "1:last:utf8,2:first:utf8", all, "1:first:utf8,2:last:utf8"},
		"one goes":                            {"1:a:int64,2:b:int64,3:c:int64", "1:a:int64,2:c:int64", all, "1:a:int64,2:b$:int64,3:c:int64"},
		"one comes after another went":        {"1:a:int64,2:b$:int64", "1:a:int64,2:c:int64", all, "1:a:int64,2:b$:int64,3:c:int64"},
		"a removed one is added again":        {"1:a:int64,2:b$:int64,3:c:int64", "1:a:int64,2:c:int64,3:b:int64", all, "1:a:int64,2:b$:int64,3:c:int64,4:b:int64"},
		"added again with its explicit ID":    {"1:a:int64,2:b$:int64", "1:a:int64,2:b:int64", nil, "1:a:int64,2:b$:int64,3:b:int64"},
		"its new ID is given to another":      {"1:a:int64,2:b$:int64,3:b:int64", "1:a:int64,3:c:int64", nil, ""},
		"removed a second time":               {"1:a:int64,2:b$:int64,3:b:int64", "1:a:int64", all, "1:a:int64,2:b$:int64,3:b$$:int64"},
		"a moved member narrows":              {"1:s:struct<x:int8,y:int64>", "1:s:struct<y:int8,x:int8>", all, ""},
		"one widens where it stands now":      {"1:a:int32,2:b:int32", "1:b:int64,2:a:int32", all, "1:a:int32,2:b:int64"},
		"one narrows":                         {"1:a:int64", "1:a:int32", all, ""},
		"a name that may be new or another":   {"1:a:int64,2:b:int64", "1:a:int64,2:c:int64", all, ""},
		"the same, told by an id":             {"1:a:int64,2:b:int64", "1:a:int64,3:c:int64", []int{1}, "1:a:int64,2:b$:int64,3:c:int64"},
		"the same, told by the stored name":   {"1:a:int64,2:b:int64", "1:a:int64,2:b:int64", all, "1:a:int64,2:b:int64"},
		"another name and another type":       {"1:a:int64,2:b:int64", "1:a:int64,2:c:utf8", all, "1:a:int64,2:b$:int64,3:c:utf8"},
		"a given id under another name":       {"1:a:int64,2:b:int64", "1:a:int64,2:c:int64", nil, "1:a:int64,2:c:int64"},
		"a given id of another field":         {"1:a:int64,2:b:int64", "1:b:int64,2:a:int64", nil, ""},
		"a given id, taken by a new field":    {"1:a:int64", "1:b:int64,2:a:int64", nil, ""},
		"a given id that belonged to another": {"1:a:int64,2:b$:int64", "1:a:int64,2:c:int64", nil, ""},
		"a new place and a given id meet":     {"1:a:int64", "1:a:int64,2:b:int64,5:c:int64", []int{1, 2}, "1:a:int64,5:c:int64,6:b:int64"},
		"renamed after an insertion":          {"1:clicks:int64,2:page:utf8", "1:page:utf8,2:hits:int64", all, ""},
		"renamed and moved at once":           {"1:clicks:int64", "1:page:utf8,2:hits:int64", all, ""},
		"renamed after a removal":             {"1:a$:int64,2:b:int32", "1:c:int64", all, ""},
		"added next to an explicit rename":    {"1:a:int64", "1:b:int64,2:c:int64", []int{2}, "1:b:int64,2:c:int64"},
		"a member of a struct goes":           {"1:s:struct<x:int8,y:int8>", "1:s:struct<x:int8>", all, "1:s:struct<x:int8,y$:int8>"},
		"another stands in its place":         {"1:s:struct<x:int8,y:int8>", "1:s:struct<x:int8,z:int8>", all, ""},
	} {
		got, err := Adopt(parse(t, c.stored), parse(t, c.now), c.placed)
		var drift *DriftError
		switch {
		case c.want == "" && !errors.As(err, &drift):
			t.Errorf("%s: it is accepted as %v, with %v", name, got, err)
		case c.want != "" && (err != nil || got.String() != c.want):
			t.Errorf("%s: %v, %v; want %s", name, got, err, c.want)
		case c.want == "":
			continue
		}
		if again, err := Adopt(got, parse(t, c.now), c.placed); err != nil || again.String() != c.want {
			t.Errorf("%s, planned again: %v, %v; want %s", name, again, err, c.want)
		}
		if text := Shown(c.want); strings.Contains(text, "$") {
			t.Errorf("%s: people are shown %s", name, text)
		}
	}
}

func TestRowsAreRenumberedToTheFunctionsFieldIDs(t *testing.T) {
	own, stored := parse(t, "1:first:utf8,2:errors:int64,3:clicks:int64"), parse(t, "1:first:utf8,2:gone$:int64,3:clicks:int64,4:errors:int64")
	toStored, toOwn := Renumber(own, stored)
	// Encoded by hand: tag id<<3|wire, then "a", or the zigzag encoding of 7 clicks, 5 errors and an unused 9.
	const inStore, inFunction = "0a0161" + "1012" + "180e" + "200a", "0a0161" + "100a" + "180e"
	got, err := toOwn.Append(nil, unhex(t, inStore))
	if err != nil || hex.EncodeToString(got) != inFunction {
		t.Errorf("the function gets %x, %v; want %s", got, err, inFunction)
	}
	if got, err = toStored.Append(nil, unhex(t, inFunction)); err != nil || hex.EncodeToString(got) != "0a0161"+"180e"+"200a" {
		t.Errorf("%x is stored, %v", got, err)
	}
	if _, err := toOwn.Append(nil, []byte{0x0a, 9}); !errors.Is(err, ErrRow) {
		t.Errorf("half a row: %v", err)
	}
	room, row := make([]byte, 0, 64), unhex(t, inStore)
	if n := testing.AllocsPerRun(100, func() { room, _ = toOwn.Append(room[:0], row) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
	if a, b := Renumber(parse(t, "1:a:int64"), parse(t, "1:a:int64,2:b$:int64")); a != nil || b != nil {
		t.Error("rows of equal ids are written anew")
	}
}

// Each version reads the value that the first version has stored.
func TestNestedMembersAreMatchedByName(t *testing.T) {
	for shape, value := range map[string]string{"@": "@", "list<@?>": "[@,null,@]", "map<utf8,list<@>>": `[["k",[@]],["l",[]]]`, "struct<n:int8,in:@>": `{"n":1,"in":@}`} {
		schemaOf := func(members string) *Schema {
			return parse(t, "1:s:"+strings.ReplaceAll(shape, "@", "struct<"+members+">"))
		}
		jsonOf := func(members string) string { return `{"s":` + strings.ReplaceAll(value, "@", "{"+members+"}") + "}" }
		stored := schemaOf("x:int32,y:int32")
		first, err := FromJSON(stored, []byte(jsonOf(`"x":1,"y":2`)))
		if err != nil {
			t.Fatal(err)
		}
		for _, version := range [][2]string{
			{"y:int32,x:int32", `"y":2,"x":1`},
			{"z:utf8,x:int32,y:int64", `"z":null,"x":1,"y":2`},
			{"y:int64,z:utf8", `"y":2,"z":null`},
			{"x:int32,y:int64", `"x":null,"y":2`},
			{"y:int64", `"y":2`},
		} {
			own := schemaOf(version[0])
			next, err := Adopt(stored, own, []int{1})
			if err != nil {
				t.Fatal(err)
			}
			if err := Compatible(stored, next); err != nil {
				t.Error(err)
			}
			stored = parse(t, next.String())
			toStored, toOwn := Renumber(own, stored)
			b := first
			for _, n := range []*Renumbering{toOwn, toStored, toOwn} {
				if b, err = n.Append(nil, b); err != nil {
					t.Fatal(err)
				}
			}
			if got, err := ToJSON(own, b); err != nil || string(got) != jsonOf(version[1]) {
				t.Errorf("%s reads %s, %v; want %s", own, got, err, jsonOf(version[1]))
			}
			if n := testing.AllocsPerRun(10, func() { b, _ = toOwn.Append(b[:0], first) }); n != 0 {
				t.Errorf("%s: %v allocations", own, n)
			}
		}
		if got, err := ToJSON(stored, first); err != nil || string(got) != jsonOf(`"y":2`) {
			t.Errorf("%s is displayed as %s, %v", stored, got, err)
		}
	}
}
