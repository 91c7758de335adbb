package server

import (
	"fmt"
	"strings"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func TestCSVNullLiteralAppliesToStringColumns(t *testing.T) {
	t.Parallel()
	s := launchForTest(t, Options{})
	if _, err := s.controller().services.topics.Create(t.Context(), &weirv1.CreateTopicRequest{Name: "rows", Partitions: 1}); err != nil {
		t.Fatal(err)
	}
	records := []*weirv1.Record{{Value: []byte("1,")}, {Value: []byte("2,")}, {Value: []byte("3,NA")}}
	if _, err := s.controller().services.topics.Publish(t.Context(), &weirv1.PublishRequest{Topic: "rows", Records: records}); err != nil {
		t.Fatal(err)
	}
	for option, want := range map[string]string{"": "[]", ", 'csv.null-literal' = ''": "[1,2]", ", 'null' = 'NA'": "[3]"} {
		sql := fmt.Sprintf("CREATE TABLE t (id INT, name STRING) WITH ('connector' = 'topic', 'topic' = 'rows', 'format' = 'csv'%s); SELECT id FROM t WHERE name IS NULL", option)
		var ids []string
		if err := s.controller().services.queries.Run(t.Context(), &weirv1.RunQueryRequest{Sql: sql}, func(r *weirv1.RunQueryResponse) error {
			for _, row := range r.GetRows() {
				ids = append(ids, strings.Trim(row, "[]"))
			}
			return nil
		}); err != nil {
			t.Fatal(err)
		}
		if got := "[" + strings.Join(ids, ",") + "]"; got != want {
			t.Errorf("option %q: rows with NULL are %s, want %s", option, got, want)
		}
	}
}
