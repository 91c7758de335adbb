package csv

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
)

func TestEveryProjectionReadsTheSameValues(t *testing.T) {
	columns := []string{"id", "qty", "discount", "tax"}
	for _, c := range []struct {
		header, row string
		want        [4]string // empty means NULL
		topicOnly   bool
	}{
		{header: "id,qty", row: "1,10", want: [4]string{"1", "10"}},
		{header: "tax", row: "5", want: [4]string{3: "5"}},
		{header: "qty;note;ID", row: "10;a,b;1", want: [4]string{"1", "10"}},
		{header: "tax,discount,qty,id", row: "4,3,2,1", want: [4]string{"1", "2", "3", "4"}},
		{header: "a,b,c,d", row: "1,2,3,4", want: [4]string{"1", "2", "3", "4"}, topicOnly: true},
		{row: "1,2,3,4", want: [4]string{"1", "2", "3", "4"}, topicOnly: true},
	} {
		for subset := 1; subset < 1<<len(columns); subset++ {
			var read, want []string
			for i, name := range columns {
				if subset>>i&1 == 1 {
					read, want = append(read, name+":utf8?"), append(want, c.want[i])
				}
			}
			s := schema.MustParse(strings.Join(read, ","))
			check := func(source, optionHeader, recordHeader string) {
				d, err := NewDecoder(s, format.Options{Fields: strings.Join(columns, ";"), Header: optionHeader})
				b := batch.NewBuilder(s)
				if err == nil {
					err = d.Decode(b, &format.Record{Value: []byte(c.row), Headers: map[string][]byte{HeaderField: []byte(recordHeader)}})
				}
				if err != nil {
					t.Fatalf("%s with header %q, reading %v: %v", source, c.header, s.Names(), err)
				}
				b.EndRow(batch.NoTime)
				for i, column := range b.Rows.Columns() {
					if got := string(column.BytesAt(0)); got != want[i] || column.Null(0) != (got == "") {
						t.Errorf("%s with header %q, reading %v: column %d is %q, want %q", source, c.header, s.Names(), i, got, want[i])
					}
				}
			}
			check("topic", strings.Join(columns, ","), c.header)
			if !c.topicOnly {
				check("file", c.header, "")
			}
		}
	}
}
