package server

import (
	"fmt"
	"strings"
	"testing"
)

// The expected rows are those of exact arithmetic on 2,000 prices of 0.5, one of 2^53 and one of 2^53 + 1.
func TestARoundedIntegerDoesNotFailCountsAndFilters(t *testing.T) {
	t.Parallel()
	r := startShadowRig(t, Options{}, "events")
	r.send("events", 2000, func(i int) string { return fmt.Sprintf(`{"id":%d,"price":0.5,"weight":0.5}`, i) })
	r.publish("events", 1, `{"id":2001,"price":9007199254740992}`)
	r.publish("events", 1, `{"id":2002,"price":9007199254740993,"weight":3}`)
	const rejected = "does not fit the schema that was inferred"
	for sql, want := range map[string]string{
		"SELECT COUNT(price) FROM events":                                             "[[2002]] <nil>",
		"SELECT COUNT(p) FROM (SELECT price AS p, id FROM events WHERE id > 2)":       "[[2000]] <nil>",
		"SELECT MAX(id) FROM events WHERE price IS NOT NULL":                          "[[2002]] <nil>",
		"SELECT COUNT(*) FILTER (WHERE price > 1) FROM events":                        "[[2]] <nil>",
		"SELECT MAX(id) FROM events WHERE price BETWEEN 0.25 AND 100":                 "[[2000]] <nil>",
		"SELECT SUM(weight) FROM events":                                              "[[1003]] <nil>",
		"SELECT price FROM events WHERE id = 2002":                                    rejected,
		"SELECT MAX(price) FROM events":                                               rejected,
		"SELECT COUNT(DISTINCT price) FROM events":                                    rejected,
		"SELECT COUNT(*) FROM (SELECT price FROM events GROUP BY price)":              rejected,
		"SELECT COUNT(*) FROM events WHERE price > 9007199254740992":                  rejected,
		"SELECT COUNT(*) FROM events WHERE price - 9007199254740992 > 0":              rejected,
		"SELECT COUNT(*) FROM events a JOIN events b USING (price) WHERE a.id = 2002": rejected,
		"SELECT id FROM events ORDER BY price DESC LIMIT 1":                           rejected,
	} {
		if got := queryOutcome(r, sql); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", sql, got, want)
		}
	}
}
