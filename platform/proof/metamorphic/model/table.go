package model

import (
	"fmt"
	"slices"
	"strconv"
)

// Form is the way in which a table's rows arrive.
type Form string

// The forms.
const (
	AppendOnly Form = "append"
	Upserts    Form = "upsert"
	Debezium   Form = "debezium"  // with a primary key
	Changelog  Form = "changelog" // without a primary key
	Versioned  Form = "versioned" // upserts with a watermark and without deletes
	Static     Form = "static"    // a bounded topic
	External   Form = "external"  // a database table for lookups
)

// Every table starts with these columns.
const (
	ID        = iota // BIGINT: unique, or the first column of the key. It selects the partition
	EventTime        // TIMESTAMP(3) or TIMESTAMP_LTZ(3)
	Group            // INT, with few values
	Due              // TIMESTAMP_LTZ(3), close to the time of the run
)

// Table is an input. A row with a negative ID only advances the watermark, and is not part of the table.
type Table struct {
	Form       Form
	Types      []Type
	Key        []int
	Partitions int
	DelayMs    int   `json:",omitempty"` // of the watermark
	Late       bool  `json:",omitempty"` // some rows are behind the watermark, and there is one partition
	Rows       []Row `json:",omitempty"` // of a static or external table
}

// HasWatermark reports whether EventTime is a time attribute.
func (t *Table) HasWatermark() bool { return t.Form == AppendOnly || t.Form == Versioned }

// Event is a change of a table. The records that describe it depend on the table's form.
type Event struct {
	Table  int
	Row    Row
	Delete bool `json:",omitempty"`
	Bad    bool `json:",omitempty"` // the record is truncated, and changes nothing
	// Unmatched is set for the delete of a row that was never inserted.
	Unmatched bool `json:",omitempty"`
}

// Record is a message of a topic. A nil Value is a tombstone.
type Record struct{ Key, Value []byte }

// Contents is the current rows of a table, in the order of their last change.
type Contents struct {
	Table *Table
	Rows  []Row
}

// Apply changes the rows, and returns the records of the change.
func (c *Contents) Apply(e Event) (records []Record) {
	t := c.Table
	key := []byte(t.object(e.Row, t.Key))
	if e.Bad {
		return []Record{{key[1:], []byte(`{"c0":`)}} // a valid key would be deleted
	}
	before, after := "null", "null"
	if replaced := c.change(e); replaced != nil {
		before = t.object(replaced, nil)
	} else if e.Unmatched {
		before = t.object(e.Row, nil)
	}
	if !e.Delete {
		after = t.object(e.Row, nil)
	}
	for _, value := range t.values(before, after) {
		records = append(records, Record{key, value})
	}
	return records
}

// change changes the rows, and returns the one that had the event's key, or nil.
func (c *Contents) change(e Event) (replaced Row) {
	sameKey := func(r Row) bool {
		return r[ID] == e.Row[ID] && Key(r.Pick(c.Table.Key)) == Key(e.Row.Pick(c.Table.Key))
	}
	if i := slices.IndexFunc(c.Rows, sameKey); i >= 0 {
		replaced = c.Rows[i]
		c.Rows = slices.Delete(c.Rows, i, i+1)
	}
	if !e.Delete {
		c.Rows = append(c.Rows, e.Row)
	}
	return replaced
}

// values returns the values of the records that replace one JSON row with another.
func (t *Table) values(before, after string) [][]byte {
	change := func(op, row string) []byte { return fmt.Appendf(nil, `{"data":%s,"op":%q}`, row, op) }
	inserts, deletes := before == "null", after == "null"
	switch {
	case t.Form != Changelog && t.Form != Debezium:
		if deletes {
			return [][]byte{nil}
		}
		return [][]byte{[]byte(after)}
	case inserts && deletes:
		return nil
	case t.Form == Debezium:
		op := map[[2]bool]string{{true, false}: "c", {false, false}: "u", {false, true}: "d"}[[2]bool{inserts, deletes}]
		return [][]byte{fmt.Appendf(nil, `{"before":%s,"after":%s,"op":%q}`, before, after, op)}
	case inserts:
		return [][]byte{change("+I", after)}
	case deletes:
		return [][]byte{change("-D", before)}
	}
	return [][]byte{change("-U", before), change("+U", after)}
}

// object returns some columns of a row as JSON, or all of them if columns is nil.
func (t *Table) object(row Row, columns []int) string {
	if columns == nil {
		columns = Sequence(len(row))
	}
	return "{" + list(columns, func(_, c int) string {
		column := t.Types[c]
		if column.Is(Variant) && (t.Form == Debezium || t.Form == Changelog) { // these formats require a string
			column = Of(String)
		}
		return strconv.Quote(columnName(c)) + ":" + JSON(column, row[c])
	}) + "}"
}

// Sequence returns the integers from 0 to n-1.
func Sequence(n int) []int {
	out := make([]int, n)
	for i := range out {
		out[i] = i
	}
	return out
}

func columnName(i int) string { return "c" + strconv.Itoa(i) }
