package expr

// sharedWithPostgres returns the functions and operators that Flink lacks, and that have PostgreSQL's semantics in both dialects.
func sharedWithPostgres() []Function {
	shared := []Function{
		{Name: "DATE_BIN", Args: "interval, time, origin", Doc: "Rounds a timestamp down to a multiple of the interval from the origin.",
			Example: "DATE_BIN(INTERVAL '15' MINUTE, TIMESTAMP '2024-02-29 07:20:00', TIMESTAMP '2000-01-01 00:00:00')", Answer: "2024-02-29 07:15:00.000", least: 3, most: 3},
		{Name: "TO_CHAR", Args: "time|number, pattern", Doc: "Formats a date, a timestamp or a number with a PostgreSQL pattern, such as YYYY-MM-DD HH24:MI or FM9,990.00.",
			Example: "TO_CHAR(1234, 'FM9,990.00')", Answer: "1,234.00", least: 2, most: 2},
		{Name: "AT TIME ZONE", least: 2, most: 2},
		{Name: "->", least: 2, most: 2},
		{Name: "->>", least: 2, most: 2},
	}
	for i, f := range shared {
		shared[i].expand = func(zone string, args []*Node) (*Node, error) { return Call(PostgresPrefix+f.Name, zone, args...) }
	}
	return shared
}
