package outbox

import (
	"encoding/binary"
	"reflect"
	"testing"

	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/functions"
)

// older is a message in the form that has every field.
func older(d *delayed) (b []byte) {
	for _, f := range [...][]byte{d.Type, d.ID, d.CallerType, d.CallerID, d.Typename, d.Token} {
		b = append(binary.AppendUvarint(b, uint64(len(f))), f...)
	}
	if d.Value == nil {
		return append(b, 0)
	}
	return append(append(b, 1), d.Value...)
}

func TestADelayedMessageIsReadAsItWasInBothForms(t *testing.T) {
	for _, id := range []string{"acct-7", "a\x00b", "\x00", "ü"} {
		key := keyOf(t, "com.example/alarm", id)
		from := senderOf(key)
		if string(from.Type) != "com.example/alarm" || string(from.ID) != id {
			t.Fatalf("key %x is read as %q and %q", key, from.Type, from.ID)
		}
		own := delayed{Type: from.Type, ID: from.ID, CallerType: from.Type, CallerID: from.ID, Typename: []byte(functions.BytesTypename), Value: []byte("9 bytes: ")}
		if n := len(own.append(nil, from)); n != delayedHead+len(own.Value) {
			t.Errorf("a message to oneself takes %d bytes besides its value, want %d", n-len(own.Value), delayedHead)
		}
		for name, change := range map[string]func(d *delayed){
			"to oneself":            func(*delayed) {},
			"without a value":       func(d *delayed) { d.Value = nil },
			"with an empty one":     func(d *delayed) { d.Value = []byte{} },
			"to another id":         func(d *delayed) { d.ID = []byte("other") },
			"to another type":       func(d *delayed) { d.Type = []byte("com.example/other") },
			"with a token":          func(d *delayed) { d.Token = []byte("token") },
			"of a type of the user": func(d *delayed) { d.Typename = []byte("com.example/Event") },
			"with everything": func(d *delayed) {
				d.ID, d.Type, d.Token, d.Typename = []byte("x"), []byte("a/b"), []byte("t"), []byte("u")
				d.CallerType, d.CallerID = []byte("c/d"), []byte("y")
			},
		} {
			want := own
			change(&want)
			for form, b := range map[string][]byte{"new": want.append([]byte("before"), from)[len("before"):], "old": older(&want)} {
				var got delayed
				if err := got.read(b, from); err != nil {
					t.Fatalf("%s, %s form: %v", name, form, err)
				}
				if len(got.Token) == 0 {
					got.Token = nil
				}
				if !reflect.DeepEqual(got, want) {
					t.Errorf("%s, %s form:\n got %q\nwant %q", name, form, got, want)
				}
			}
		}
	}
}

func FuzzDelayed(f *testing.F) {
	from := sender{Type: []byte("com.example/alarm"), ID: []byte("a")}
	d := delayed{Type: []byte("a/b"), ID: []byte("x"), CallerType: from.Type, CallerID: from.ID, Typename: []byte("t"), Token: []byte("t"), Value: []byte("v")}
	f.Add(d.append(nil, from))
	f.Add(older(&d))
	f.Add([]byte{0})
	f.Fuzz(func(t *testing.T, b []byte) {
		var d, again delayed
		if d.read(b, from) != nil {
			return
		}
		if err := again.read(d.append(nil, from), from); err != nil {
			t.Fatalf("%x is read as %q, which is written as what cannot be read: %v", b, d, err)
		}
	})
}

// keyOf is the key of an address's state.
func keyOf(t *testing.T, typ, id string) []byte {
	t.Helper()
	k, err := functions.NewKeyer(functions.Message, "type", "id")
	if err != nil {
		t.Fatal(err)
	}
	b := batch.NewBuilder(functions.Message)
	for i, text := range []string{typ, id, "", "", "t", "v"} {
		b.Column(i).AppendString(text)
	}
	b.EndRow(0)
	rows := b.Finish("", 0)
	defer rows.Release()
	if err := k.Encode(rows); err != nil {
		t.Fatal(err)
	}
	return append([]byte(nil), k.Bytes...)
}
