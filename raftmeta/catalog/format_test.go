package catalog

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// testdata/released-fields lists the fields that the previous release reads in commands and snapshots. Any other or
// renamed field in an entry of PreviousFormat permanently stops the nodes of that release.
func TestNewFieldsBelongToTheNewFormat(t *testing.T) {
	text, err := os.ReadFile("testdata/released-fields")
	if err != nil {
		t.Fatal(err)
	}
	released := strings.Split(strings.TrimSpace(string(text)), "\n")
	found := fields("image", reflect.TypeFor[image](), PreviousFormat)
	for _, c := range commands {
		found = append(found, fields(c.op, reflect.TypeOf(c.make()), c.format)...)
	}
	var now []string
	for _, f := range found {
		now = append(now, f.text)
		known := slices.Contains(released, f.text)
		switch {
		case known && f.format != PreviousFormat:
			t.Errorf("%s was released, but requires format %d", f.text, f.format)
		case !known && f.format != Format:
			t.Errorf(`%s is unknown to the previous release: add the tag format:"%d", or set Format in the table of commands`, f.text, Format)
		case !known && !f.omitted:
			t.Errorf("%s is written in every format: add omitempty or omitzero", f.text)
		}
	}
	for _, f := range released {
		if !slices.Contains(now, f) {
			t.Errorf("%s was released, but this build does not read it", f)
		}
	}
}

type field struct {
	text    string
	format  int
	omitted bool // when it is zero
}

// fields lists a type's fields by their JSON names, with the kinds of their values.
func fields(path string, t reflect.Type, format int) []field {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice && t.Elem().Kind() != reflect.Uint8 {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct {
		return nil
	}
	var out []field
	for i := range t.NumField() {
		f := t.Field(i)
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		own := format
		if tag, ok := f.Tag.Lookup("format"); ok {
			n, err := strconv.Atoi(tag)
			if err != nil {
				panic(err)
			}
			own = max(own, n)
		}
		under := path + "." + name
		out = append(out, field{under + " " + shape(f.Type), own, format == Format || strings.Contains(options, "omit")})
		if f.Type.String() != "catalog.Slots" { // it is marshaled as one string
			out = append(out, fields(under, f.Type, own)...)
		}
	}
	return out
}

func shape(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Pointer:
		return shape(t.Elem())
	case reflect.Slice:
		return "[]" + shape(t.Elem())
	}
	return t.Kind().String()
}

func TestACommandRequiresTheFormatOfItsSetFields(t *testing.T) {
	type item struct {
		Old int
		New int `format:"48"`
	}
	type command struct {
		CommitCheckpoints
		One  *item
		Many []item
	}
	for _, c := range []struct {
		command Command
		want    int
	}{
		{&CreateTopic{Name: "t", Partitions: 3}, PreviousFormat},
		{&command{One: &item{Old: 1}, Many: []item{{Old: 1}}}, PreviousFormat},
		{&command{One: &item{New: 1}}, 48},
		{&command{Many: []item{{Old: 1}, {New: 1}}}, 48},
	} {
		if got := Needs(c.command); got != c.want {
			t.Errorf("%+v requires format %d, want %d", c.command, got, c.want)
		}
	}
}

func TestANodeStopsAtAnUnsupportedFormat(t *testing.T) {
	entry := append([]byte{EntryVersion}, `[{"op":"cluster.level","body":{"at":1,"level":99}}]`...)
	if _, err := DecodeEntry(entry); !errors.Is(err, ErrNewer) || !strings.Contains(err.Error(), "format is 99") || !strings.Contains(err.Error(), "upgrade") {
		t.Errorf("the entry gave %v", err)
	}
	// Snapshot fields from a later format are unknown here, but are not reported as corruption.
	for _, body := range []string{`{"revision":7,"settings":{"level":99}}`, `{"revision":7,"settings":{"level":99},"towns":[]}`} {
		if _, err := DecodeImage(sealed(body)); !errors.Is(err, ErrNewer) || !strings.Contains(err.Error(), "format is 99") {
			t.Errorf("the image %s gave %v", body, err)
		}
	}
	if _, err := DecodeImage(sealed(`{"revision":7,"settings":{},"towns":[]}`)); !errors.Is(err, ErrDamaged) {
		t.Errorf("an unknown field of this format gave %v", err)
	}
}

// sealed builds a snapshot from its JSON body.
func sealed(body string) []byte {
	b := append([]byte(imageMagic), ImageVersion)
	b = append(b, body...)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}
