package optionedits

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// row is a row of a source. Its time is in seconds, and a negative k marks a row that only advances the watermark.
type row struct {
	id, k, v, x, time int
	deleted           bool
}

const (
	firstID    = 102           // all IDs have three digits, and id % 3 is the source
	largeValue = 3_000_000_000 // plus the source
	hour       = 3600
)

func (r row) timestamp() string {
	return time.Date(2020, 1, 1, 0, 0, r.time, 0, time.UTC).Format(time.DateTime)
}

// feed adds a round of input to the unbounded sources.
func (c *scriptCase) feed() { c.feedPadded(0) }

// feedPadded is like feed, but adds rows that no query selects to the file of the first source.
func (c *scriptCase) feedPadded(padding int) {
	c.exec(filepath.Join(c.dir, "rounds.db"), fmt.Sprintf("CREATE TABLE IF NOT EXISTS rounds (side INTEGER PRIMARY KEY, turn INT); REPLACE INTO rounds VALUES (1, %d)", c.rounds))
	for source, t := range slices.Backward(c.current.tables[:]) {
		if c.rounds == 0 || !sourceKinds[t.kind].isBounded {
			c.write(source, c.nextRows(source), map[int]int{0: padding}[source])
		}
	}
	c.rounds++
}

// idOf returns the ID of a row in the next round.
func (c *scriptCase) idOf(source, index int) int { return firstID + 3*(9*c.rounds+index) + source }

// nextRows returns rows in the current hour, a row that closes their windows, and two rows in the next hour.
func (c *scriptCase) nextRows(source int) (rows []row) {
	for i, at := range []int{60, 80, 100, 120, 140, 160, hour / 2, hour + 5, hour + 30} {
		r := row{id: c.idOf(source, i), k: c.IntN(4), v: 1 + c.IntN(8), x: c.IntN(3), time: c.rounds*hour + at}
		switch keyed := sourceKinds[c.current.tables[source].kind].keyed; {
		case i == 0:
			r.k, r.v = 0, 1 // it passes all filters
		case at == hour/2:
			r.k = -1
		case keyed && c.rounds > 0 && c.oneIn(2):
			r.id, r.deleted = firstID+3*(1+c.IntN(9*c.rounds-1))+source, c.oneIn(3)
		case !keyed && c.hasLargeValues && (i == 1 || c.oneIn(8)):
			r.v = largeValue + source
		}
		rows = append(rows, r)
	}
	for _, r := range rows {
		if c.rows[r.id] = r; r.deleted {
			delete(c.rows, r.id)
		}
	}
	return rows
}

func (c *scriptCase) write(source int, rows []row, padding int) {
	name, kind := c.expand(sourceName(source)), c.current.tables[source].kind
	var lines, statements string
	request := &weirv1.PublishRequest{Topic: name}
	for _, r := range rows {
		value := fmt.Sprintf(`{"id":%d,"k":%d,"v":%d,"x":%d,"s":"s","ts":%q}`, r.id, r.k, r.v, r.x, r.timestamp())
		statement := fmt.Sprintf("INSERT INTO %s VALUES (%d, %d, %d, %d, 's', '%s') ON CONFLICT (id) DO UPDATE SET k = %[3]d, v = %[4]d, x = %[5]d;", name, r.id, r.k, r.v, r.x, r.timestamp())
		if r.deleted {
			value, statement = "", fmt.Sprintf("DELETE FROM %s WHERE id = %d;", name, r.id)
		}
		lines, statements = lines+value+"\n", statements+statement
		if r.k < 0 {
			lines += strings.Repeat(fmt.Sprintf(`{"k":-1,"ts":%q}`+"\n", r.timestamp()), padding)
		}
		request.Records = append(request.Records, &weirv1.Record{Key: fmt.Append(nil, r.id), Value: []byte(value)})
	}
	switch {
	case kind == "cdc":
		c.db.Exec(c.t, "CREATE TABLE IF NOT EXISTS "+name+" (id INT PRIMARY KEY, k INT, v BIGINT, x INT, s TEXT, ts TIMESTAMP(3));"+statements)
	case sourceKinds[kind].files:
		c.addFile(name, fmt.Sprintf("%03d", rows[0].id), lines)
	default:
		c.ensureTopic(name)
		_, err := c.topics.Publish(c.t.Context(), connect.NewRequest(request))
		c.check(err)
	}
}

func (c *scriptCase) ensureTopic(name string) {
	if !c.created[name] {
		c.createTopics(name)
	}
	c.created[name] = true
}

// expected returns the rows that SQLite computes for an output, in the format of read.
func (c *scriptCase) expected(o output) []string {
	sql := "CREATE TABLE input (id INT, k INT, v INT, x INT, ts INT);"
	for _, r := range c.rows {
		isOpen := shapes[o.shape].timed && !sourceKinds[c.current.tables[o.a].kind].isBounded && r.time >= c.rounds*hour
		if r.k >= 0 && !isOpen && (r.v <= math.MaxInt32 || c.current.tables[r.id%3].wide) {
			sql += fmt.Sprintf("INSERT INTO input VALUES (%d, %d, %d, %d, %d);", r.id, r.k, r.v, r.x, r.time)
		}
	}
	a, b := fmt.Sprintf("(SELECT * FROM input WHERE id %% 3 = %d AND %s)", o.a, filters[o.filter]), fmt.Sprintf("(SELECT * FROM input WHERE id %% 3 = %d)", o.b)
	columns := "json_array(CAST(k AS INT), n, v, v)"
	if sinkKinds[o.sink].appends {
		columns = "json_array(COALESCE(SUM(n), 0))"
	}
	db := c.openSQLite(":memory:")
	defer db.Close()
	c.check(db.Exec(sql))
	query, _, err := db.Prepare("SELECT " + columns + " FROM (" + o.query(cmp.Or(shapes[o.shape].reference, shapes[o.shape].sql), a, b) + ")")
	c.check(err)
	defer query.Close()
	var rows []string
	for query.Step() {
		rows = append(rows, query.ColumnText(0))
	}
	return slices.Sorted(slices.Values(rows))
}

// read returns the sorted rows of an output, or the sum of n if it is append-only.
func (c *scriptCase) read(o output) (rows []string, err error) {
	columns := fmt.Sprintf("SELECT MOD(k, %d), n, v, %s FROM ", keyModulus, extraColumns[o.extra].read)
	switch {
	case o.sink == "changelog files":
		rows = c.readChangelog(c.expand("$DIR/" + o.name()))
	case o.sink == "view":
		rows, err = c.query(c.expand(columns + o.name()))
	case sinkKinds[o.sink].appends:
		o.extra = 0
		rows, err = c.query(c.expand("CREATE TABLE o " + o.definition() + "; SELECT COALESCE(SUM(n), 0) FROM o"))
	default:
		rows, err = c.query(c.expand("CREATE TABLE o " + o.definition() + "; " + columns + "o"))
	}
	return slices.Sorted(slices.Values(rows)), err
}

// readChangelog returns the rows that remain after all changes in a directory. A retraction must repeat its row exactly.
func (c *scriptCase) readChangelog(dir string) (rows []string) {
	counts := map[string]int{}
	for _, line := range c.readLines(dir) {
		var change struct {
			Data json.RawMessage
			Op   string
		}
		c.check(json.Unmarshal([]byte(line[strings.Index(line, "{"):]), &change))
		counts[string(change.Data)] += map[byte]int{'+': 1, '-': -1}[change.Op[0]]
	}
	for _, data := range slices.Sorted(maps.Keys(counts)) {
		var r struct{ K, N, V int }
		if c.check(json.Unmarshal([]byte(data), &r)); counts[data] < 0 {
			rows = append(rows, "a retraction of the unknown row "+data)
		}
		rows = append(rows, slices.Repeat([]string{fmt.Sprintf("[%d,%d,%d,%[3]d]", r.K%keyModulus, r.N, r.V)}, max(counts[data], 0))...)
	}
	return rows
}
