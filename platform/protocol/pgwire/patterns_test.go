package pgwire_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

// compareTimeFunctions applies every pattern field and several time zones to generated times.
func (d databases) compareTimeFunctions(t *testing.T) {
	const fields = `YYYY YYY YY Y IYYY IYY IY I Q MM IW WW W DDD DD D ID HH24 HH12 HH MI SS SSSS MS US FF1 FF4 FF6 MONTH Month MON Mon DAY Day DY Dy AM P.M. TZ TZH TZM`
	const times = ` FROM (SELECT * FROM generate_series(TIMESTAMPTZ '2019-12-30 00:00:00.012345Z', '2023-01-01', '1234567 seconds')
		UNION ALL SELECT * FROM generate_series(TIMESTAMPTZ '2021-03-14 00:00Z', '2021-03-14 12:00Z', '30 minutes')
		UNION ALL SELECT * FROM generate_series(TIMESTAMPTZ '2021-11-07 00:00Z', '2021-11-07 12:00Z', '30 minutes')) AS s (t) ORDER BY t`
	patterns := []string{"OF"}
	for f := range strings.FieldsSeq(fields) {
		patterns = append(patterns, fmt.Sprintf("%s|FM%[1]s|%[1]sth|%sTH", f, strings.ToLower(f)))
	}
	for _, zone := range []string{"America/St_Johns", "Asia/Kathmandu", "UTC"} {
		d.compare(t, "SET TIME ZONE '"+zone+"'", false)
		for _, value := range []string{"t", "t::timestamp", "t::date"} {
			for _, list := range []string{
				"to_char(@, '" + strings.Join(patterns, "'), to_char(@, '") + "')",
				"@ AT TIME ZONE 'America/New_York', date_trunc('day', @, 'Australia/Lord_Howe'), date_bin('100 minutes', @, '2001-02-03 04:05')",
				"to_timestamp(to_char(@, 'FMDD FMMonth YYYY HH:MI:SS.US am'), 'DD Month YYYY HH:MI:SS.US am')",
			} {
				d.compare(t, "SELECT "+strings.ReplaceAll(list, "@", "("+value+")")+", 1"+times, false)
			}
		}
	}
}

// compareNumberPatterns formats numbers with generated patterns.
func (d databases) compareNumberPatterns(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	for range 100 {
		pattern := pick("", "FM") + pick("", "", "$") + pick("9", "9", "0")
		for range random.IntN(5) {
			pattern += pick("9", "9", "9", "0", ",9")
		}
		pattern += pick("", ".9", ".00", ".909", ".99") + pick("", "", " %")
		d.compare(t, `SELECT to_char(x, $1), to_char(x::float8, $1), to_char(x::int, $1)
			FROM (VALUES (0), (0.5), (-0.25), (-0.001), (9.995), (-12), (100.1), (-1234.567), (1000000)) AS t (x) ORDER BY x`, false, pattern)
	}
}
