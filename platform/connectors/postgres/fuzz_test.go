package postgres

import (
	"bytes"
	"testing"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format/json"
)

func FuzzPgoutputMessages(f *testing.F) {
	for _, seed := range []string{
		"B\x00\x00\x00\x00\x01\x73\x98\xd8\x00\x02\xa1\x00\x00\x00\x00\x00\x00\x00\x02\xe1",
		"C\x00\x00\x00\x00\x00\x01\x73\x98\xd8\x00\x00\x00\x00\x01\x73\x99\x08\x00\x02\xa1\x00\x00\x00\x00\x00",
		"R\x00\x00\x40\x00public\x00t\x00d\x00\x02\x01n\x00\x00\x00\x00\x14\xff\xff\xff\xff\x00s\x00\x00\x00\x00\x19\xff\xff\xff\xff",
		"I\x00\x00\x40\x00N\x00\x02t\x00\x00\x00\x011n",
		"U\x00\x00\x40\x00K\x00\x02t\x00\x00\x00\x011nN\x00\x02t\x00\x00\x00\x012u",
		"D\x00\x00\x40\x00O\x00\x02t\x00\x00\x00\x011t\x00\x00\x00\x00",
		"T\x00\x00\x00\x01\x00\x00\x00\x40\x00",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, message []byte) {
		var m change
		if m.decode(message) != nil {
			return
		}
		for _, row := range [][]field{m.was, m.is} {
			for _, v := range row {
				if v.unchanged && v.text != nil || v.text != nil && !bytes.Contains(message, v.text) {
					t.Errorf("the value %q is not in the message", v.text)
				}
			}
		}
		if rows := len(m.was) + len(m.is); rows > len(message) || len(m.emptied) > len(message)/4 || len(m.named.columns) > len(message) {
			t.Errorf("%d bytes have become %d values", len(message), rows)
		}
	})
}

// The encoder's output decodes to the original value, and decoding any other input does not crash.
func FuzzArrays(f *testing.F) {
	for _, seed := range []string{`{}`, `{1,NULL,3}`, `{"a b","NULL","",NULL,"\"\\{,"}`, `[2:3]={x,y}`, `{{1},{2}}`, `{`, `{"`, `{a,}`, `{,a}`} {
		f.Add([]byte(seed))
	}
	s := schema.MustParse("l:list<utf8?>")
	texts := &kind{oid: textsOID, category: 'A', elem: &kind{oid: textOID, category: 'S', delimiter: ','}}
	f.Fuzz(func(t *testing.T, text []byte) {
		read := func(text []byte) (*batch.Batch, error) {
			b := batch.NewBuilder(s)
			if err := newDecoder(&s.Fields[0].Type, texts).Append(b.Column(0), text); err != nil {
				return nil, err
			}
			b.EndRow(0)
			return b.Finish("", 0), nil
		}
		b, err := read(text)
		if err != nil {
			return
		}
		defer b.Release()
		again, err := read(newEncoder(&s.Fields[0].Type, texts).value(nil, &b.Columns[0], 0))
		if err != nil {
			t.Fatal(err)
		}
		defer again.Release()
		show := func(c []frame.Column) string { return string(json.NewEncoder(s).Append(nil, c, 0)) }
		if got, want := show(again.Columns), show(b.Columns); got != want {
			t.Errorf("%s has become %s", want, got)
		}
	})
}
