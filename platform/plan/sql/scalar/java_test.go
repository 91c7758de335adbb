package scalar

import (
	"strings"
	"testing"
)

// The expected strings are those of java.util.Formatter; NULL is where it throws.
func TestPrintfFormatsAsJavaDoes(t *testing.T) {
	for arguments, want := range map[string]string{
		"'%.1f %.1f %.0f %.2f', 2.25E0, 0.15E0, 2.5E0, 1.005E0":                      "2.3 0.2 3 1.01",
		"'%,.2f %(,.1f %.2f %.2f', 999.996E0, -1234567.891E0, 0.004E0, 0.005E0":      "1,000.00 (1,234,567.9) 0.00 0.01",
		"'%e %.1E %.2e %.0e', 12345.678E0, 0.000125E0, 9.995E0, 0E0":                 "1.234568e+04 1.3E-04 1.00e+01 0e+00",
		"'%g %.3g %g %g %.2g', 12345.678E0, 0.00001E0, 999999.5E0, 0E0, 0.5E0":       "12345.7 1.00e-05 1.00000e+06 0.00000 0.50",
		"'%,d|%(06d|% d|%+05d|%-4d|', 1234567, -42, 7, 7, -7":                        "1,234,567|(0042)| 7|+0007|-7  |",
		"'%#06x %X %#o %x %x', 255, -1, 8, CAST(-1 AS TINYINT), CAST(-1 AS BIGINT)":  "0x00ff FFFFFFFF 010 ff ffffffffffffffff",
		"'%s %b %b %B %05d', TRUE, 'x', CAST(NULL AS INT), FALSE, CAST(NULL AS INT)": "true true false FALSE  null",
		"'%2$s %1$s %<S %s %5%', 'a', 'b'":                                           "b a A a     %",
		"'%5.2s|%-3c|', 'abcdef', 65":                                                "   ab|A  |",
		"'%d', 1.5E0":                                                                "NULL",
		"'%f', 1":                                                                    "NULL",
		"'%05s', 'a'":                                                                "NULL",
		"'%-d', 1":                                                                   "NULL",
		"'%.2d', 1":                                                                  "NULL",
		"'%d %d', 1":                                                                 "NULL",
		"'%q', 1":                                                                    "NULL",
	} {
		if got := answerOf("PRINTF(" + arguments + ")"); strings.TrimPrefix(got, "STRING ") != want {
			t.Errorf("PRINTF(%s) = %q, want %q", arguments, got, want)
		}
	}
}

// The expected values are calculated by hand with Flink's DateTimeUtils.subtractMonths.
func TestTimestampDiffCountsMonthsAsFlinkDoes(t *testing.T) {
	for _, c := range []struct{ unit, from, to, want string }{
		{"MONTH", "2024-02-01 12:00:00", "2024-03-01 11:59:59", "0"},
		{"MONTH", "2024-03-01 00:00:00", "2024-02-01 00:00:01", "-1"},
		{"MONTH", "2024-03-01 00:00:00", "2024-02-02 00:00:00", "0"},
		{"MONTH", "2024-02-29 12:00:00", "2024-01-31 11:00:00", "-1"},
		{"QUARTER", "2024-04-10 08:00:00", "2024-01-10 09:00:00", "-1"},
		{"YEAR", "2024-06-15 08:00:00", "2022-06-15 09:00:00", "-2"},
	} {
		sql := "TIMESTAMPDIFF(" + c.unit + ", TIMESTAMP '" + c.from + "', TIMESTAMP '" + c.to + "')"
		if got := answerOf(sql); got != "INT NOT NULL "+c.want {
			t.Errorf("%s = %s, want %s", sql, got, c.want)
		}
	}
}

// January has 31 * 86,400,000 = 2,678,400,000 milliseconds.
func TestTimestampDiffDoesNotWrapAround(t *testing.T) {
	const january = "TIMESTAMPDIFF(MILLISECOND, TIMESTAMP '2024-01-01 00:00:00', TIMESTAMP '2024-02-01 00:00:00')"
	for sql, want := range map[string]string{
		"CAST(" + january + " AS BIGINT)":   "BIGINT NOT NULL 2678400000",
		january + " > 1000":                 "BOOLEAN NOT NULL TRUE",
		"ABS(" + january + ") = 2678400000": "BOOLEAN NOT NULL TRUE",
		january + " / 1000":                 "fails INT NOT NULL",
	} {
		if got := answerOf(sql); got != want {
			t.Errorf("%s = %s, want %s", sql, got, want)
		}
	}
}

func TestJSONPathsAndZoneNames(t *testing.T) {
	const doc = `'{"n":2,"a":{"k":"x","v":1},"l":[{"v":1},{"v":2}],"h":[{"user-agent":{"@t":"ok"}}]}'`
	for sql, want := range map[string]string{
		"JSON_QUERY(" + doc + `, '$.a[?(@.k=="x")].v')`:               "[1]",
		"JSON_QUERY(" + doc + `, '$.*[?(@.k=="x")].v')`:               "[1]",
		"JSON_QUERY(" + doc + ", '$.l[?(@.v==$.n)].v')":               "[2]",
		"JSON_VALUE(" + doc + ", '$.h[0].user-agent.@t')":             "ok",
		"DATE_FORMAT('2024-01-05 10:11:12+00', 'dd HH')":              "05 10",
		"CAST(UNIX_TIMESTAMP('1970 10 ACST', 'yyyy HH z') AS STRING)": "NOT NULL 1800",
		"CAST(REGEXP_EXTRACT_ALL('ab', '(a)|b') AS STRING)":           "[a, NULL]",
	} {
		if got := answerOf(sql); got != "STRING "+want {
			t.Errorf("%s = %s, want %s", sql, got, want)
		}
	}
}
