package avro

import "testing"

func TestAFieldOfTypeNullIsInferredAsAString(t *testing.T) {
	record, err := Parse(`{"type":"record","name":"r","fields":[{"name":"a","type":"null"},{"name":"b","type":["null","int"]}]}`)
	if err != nil {
		t.Fatal(err)
	}
	if columns, err := record.Columns(); err != nil || columns.String() != "a:utf8?,b:int32?" {
		t.Errorf("got %v, %v", columns, err)
	}
}
