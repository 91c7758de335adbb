package jsonsample

import "testing"

func TestInferredTimestampsHaveThePrecisionOfTheSample(t *testing.T) {
	var s Sample
	s.Add([]byte(`{"a":"2024-01-01T10:00:00.123Z","b":"2024-01-01T10:00:00Z"}`))
	s.Add([]byte(`{"a":"2024-01-01T10:00:00.123000Z","b":"2024-01-01T10:00:59.9996Z"}`))
	fields, err := s.Columns()
	if err != nil || len(fields) != 2 || fields[0].Type.Precision != 3 || fields[1].Type.Precision != 6 {
		t.Errorf("got %v and %v, want the precisions 3 and 6", fields, err)
	}
}
