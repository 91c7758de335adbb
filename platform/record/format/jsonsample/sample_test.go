package jsonsample

import (
	"strings"
	"testing"
)

func TestInferredTimestampsHaveThePrecisionOfTheSample(t *testing.T) {
	var s Sample
	s.Add([]byte(`{"a":"2024-01-01T10:00:00.123Z","b":"2024-01-01T10:00:00Z"}`))
	s.Add([]byte(`{"a":"2024-01-01T10:00:00.123000Z","b":"2024-01-01T10:00:59.9996Z"}`))
	fields, err := s.Columns()
	if err != nil || len(fields) != 2 || fields[0].Type.Precision != 3 || fields[1].Type.Precision != 6 {
		t.Errorf("got %v and %v, want the precisions 3 and 6", fields, err)
	}
}

func TestInferredTypesPreserveTheNumbersOfTheSample(t *testing.T) {
	for values, want := range map[string]string{
		"1 9007199254740993": "BIGINT",
		"1 0.1 0.30000000000000004 0.10000000000000001 1e300 0.0": "DOUBLE",
		"1.000000000000000056e-01 2.50000000000000000000 5e-324":  "DOUBLE",
		"12345678901234567.89 1":                                  "DECIMAL(38, 2)",
		"0.5 9007199254740993":                                    "DECIMAL(38, 1)",
		"18446744073709551615":                                    "DECIMAL(38, 0)",
		"-1.234567890123456789E-2 1e3":                            "DECIMAL(38, 20)",
		"12345678901234567.89 1e300":                              "STRING",
		"1e-400":                                                  "STRING",
		"1e99999999999":                                           "STRING",
	} {
		var s Sample
		for value := range strings.FieldsSeq(values) {
			s.Add([]byte(`{"n":` + value + "}"))
		}
		if columns, err := s.Columns(); err != nil || columns[0].Type.Plain() != want {
			t.Errorf("%s: got %v and %v, want %s", values, columns, err, want)
		}
	}
}
