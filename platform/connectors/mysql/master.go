package mysql

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/record/connector"
)

// master describes a server from the perspective of a binlog client.
type master struct {
	maria bool
	id    string // the server's unique UUID; MySQL only
	gtids bool   // transactions have GTIDs; MySQL only

	charsets    map[uint64]string     // by collation ID
	repertoires map[string]repertoire // by character set
}

// gtid identifies a MariaDB transaction. Transactions are totally ordered within a domain.
type gtid struct {
	domain, server uint32
	sequence       uint64
}

func (g gtid) String() string { return fmt.Sprintf("%d-%d-%d", g.domain, g.server, g.sequence) }

// MarshalText formats the value as the server does.
func (g gtid) MarshalText() ([]byte, error) { return []byte(g.String()), nil }

// UnmarshalText parses a GTID of the form domain-server-sequence.
func (g *gtid) UnmarshalText(text []byte) error {
	if _, err := fmt.Sscanf(string(text), "%d-%d-%d", &g.domain, &g.server, &g.sequence); err != nil {
		return fmt.Errorf("invalid GTID %q: %w", text, err)
	}
	return nil
}

// gtids are the last transactions of each domain.
type gtids []gtid

func (g gtids) String() string {
	texts := make([]string, len(g))
	for i, id := range g {
		texts[i] = id.String()
	}
	return strings.Join(texts, ",")
}

// note replaces the last transaction of a domain.
func (g *gtids) note(next gtid) {
	at := slices.IndexFunc(*g, func(id gtid) bool { return id.domain == next.domain })
	if at < 0 {
		*g = append(*g, next)
		return
	}
	(*g)[at] = next
}

func parseGTIDs(text string) (gtids, error) {
	if text == "" {
		return nil, nil
	}
	ids := strings.Split(text, ",")
	out := make(gtids, len(ids))
	for i, id := range ids {
		if err := out[i].UnmarshalText([]byte(id)); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// master describes the server and checks that its binlog contains row changes.
func (s *Server) master(ctx context.Context, c *conn) (*master, error) {
	set, err := globalVariables(ctx, c, "version", "log_bin", "binlog_format", "binlog_row_image", "server_uuid", "gtid_mode", "binlog_storage_engine")
	if err != nil {
		return nil, s.explain(err)
	}
	m := &master{maria: strings.Contains(set["version"], "MARIADB"), id: strings.ToLower(set["server_uuid"]), gtids: set["gtid_mode"] == "ON", repertoires: map[string]repertoire{}}
	switch {
	case set["log_bin"] == "OFF":
		return nil, connector.Permanentf(nil, "the binlog is disabled on the server at %s; restart the server with log_bin = ON, binlog_format = ROW and a server_id", s.Address())
	case set["binlog_storage_engine"] != "":
		return nil, connector.Permanentf(nil, "the server at %s has binlog_storage_engine = %s, but CDC requires binlog files; restart the server without that option",
			s.Address(), set["binlog_storage_engine"])
	case set["binlog_format"] != "ROW" && set["binlog_format"] != "":
		return nil, connector.Permanentf(nil, "the server at %s has binlog_format = %s, but CDC requires ROW; run SET GLOBAL binlog_format = 'ROW' (in a managed service, change its "+
			"parameters) and reconnect all clients that write to the database", s.Address(), set["binlog_format"])
	case !strings.HasPrefix(set["binlog_row_image"], "FULL") && set["binlog_row_image"] != "":
		return nil, connector.Permanentf(nil, "the server at %s has binlog_row_image = %s, but CDC requires FULL; run SET GLOBAL binlog_row_image = 'FULL'", s.Address(), set["binlog_row_image"])
	}
	rows, err := c.all(ctx, "SELECT ID, CHARACTER_SET_NAME FROM "+collationTable)
	if err != nil {
		return nil, s.explain(err)
	}
	m.charsets = make(map[uint64]string, len(rows))
	for _, r := range rows {
		id, _ := strconv.ParseUint(string(r[0]), 10, 64)
		m.charsets[id] = string(r[1])
	}
	return m, nil
}

// collationTable lists all collations with their full names. From version 10.10 on, MariaDB's COLLATIONS lists the ones that apply
// to several character sets without the character set and without an ID.
const collationTable = "(SELECT ID, CHARACTER_SET_NAME, COLLATION_NAME FROM information_schema.COLLATIONS WHERE ID IS NOT NULL " +
	"/*M!101001 UNION SELECT ID, CHARACTER_SET_NAME, FULL_COLLATION_NAME FROM information_schema.COLLATION_CHARACTER_SET_APPLICABILITY */) AS c"

// globalVariables returns the uppercase values of those variables that the server has.
func globalVariables(ctx context.Context, c *conn, names ...string) (map[string]string, error) {
	rows, err := c.all(ctx, "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('"+strings.Join(names, "', '")+"')")
	set := make(map[string]string, len(rows))
	for _, r := range rows {
		set[strings.ToLower(string(r[0]))] = strings.ToUpper(string(r[1]))
	}
	return set, err
}

// binlogFilters are the server's binlog_do_db and binlog_ignore_db options.
type binlogFilters struct{ only, ignored string }

func readBinlogFilters(ctx context.Context, c *conn) (binlogFilters, error) {
	rows, err := binlogStatus(ctx, c)
	if numberOf(err) == needsPrivilege { // MariaDB can be read without it, and has these variables since 11.2
		set, err := globalVariables(ctx, c, "binlog_do_db", "binlog_ignore_db")
		return binlogFilters{set["binlog_do_db"], set["binlog_ignore_db"]}, err
	}
	if err != nil || len(rows) == 0 {
		return binlogFilters{}, err
	}
	return binlogFilters{string(rows[0][2]), string(rows[0][3])}, nil
}

// checkFilters rejects a table whose database the server excludes from the binlog.
func (s *Server) checkFilters(f binlogFilters, t *table) error {
	listed := func(list string) bool {
		return slices.ContainsFunc(strings.Split(list, ","), func(name string) bool { return strings.EqualFold(name, t.schema) })
	}
	if f.only != "" && !listed(f.only) || f.only == "" && listed(f.ignored) {
		return connector.Permanentf(nil, "the server at %s does not write changes in database %s to the binlog; change the server's binlog_do_db and binlog_ignore_db options", s.Address(), t.schema)
	}
	return nil
}

func binlogStatus(ctx context.Context, c *conn) ([][][]byte, error) {
	rows, err := c.all(ctx, "SHOW BINARY LOG STATUS")
	if numberOf(err) == syntaxError { // before MySQL 8.2
		return c.all(ctx, "SHOW MASTER STATUS")
	}
	return rows, err
}

// standing returns the end of the binlog. In a MariaDB transaction with a snapshot, it returns the snapshot's location instead.
func (s *Server) standing(ctx context.Context, c *conn, m *master) (at spot, err error) {
	if m.maria {
		rows, err := c.all(ctx, "SHOW STATUS WHERE Variable_name IN ('Binlog_snapshot_file', 'Binlog_snapshot_position')")
		if err != nil || len(rows) != 2 {
			return at, s.explain(err)
		}
		at.File = string(rows[0][1])
		at.At, err = strconv.ParseUint(string(rows[1][1]), 10, 64)
		return at, err
	}
	rows, err := binlogStatus(ctx, c)
	if numberOf(err) == needsPrivilege {
		return at, connector.Permanentf(err, "user %q is not allowed to read the binlog position; run GRANT REPLICATION CLIENT, REPLICATION SLAVE ON *.* TO %s", s.User, text(s.User))
	}
	if err != nil || len(rows) == 0 {
		return at, s.explain(err)
	}
	at.File = string(rows[0][0])
	at.At, err = strconv.ParseUint(string(rows[0][1]), 10, 64)
	return at, err
}

// position converts a binlog location to a position.
func (s *Server) position(ctx context.Context, c *conn, m *master, at spot) (p position, err error) {
	if !m.maria {
		p = position{Server: m.id, Spot: at}
		if m.gtids {
			p.Made, err = s.executed(ctx, c)
		}
		return p, err
	}
	rows, err := c.all(ctx, fmt.Sprintf("SELECT COALESCE(BINLOG_GTID_POS(%s, %d), '')", text(at.File), at.At))
	if err != nil {
		return p, s.explain(err)
	}
	p.GTIDs, err = parseGTIDs(string(rows[0][0]))
	return p, err
}

// executed returns the set of transactions that are visible to all sessions, or an empty string if there are none.
func (s *Server) executed(ctx context.Context, c *conn) (string, error) {
	rows, err := c.all(ctx, "SELECT @@GLOBAL.gtid_executed")
	if err != nil {
		return "", s.explain(err)
	}
	set, err := parseGTIDSet(string(rows[0][0]))
	if err != nil || set == nil {
		return "", err
	}
	return set.String(), nil
}
