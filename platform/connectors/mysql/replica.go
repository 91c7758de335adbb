package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
)

// Unless log_replica_updates is ON, a replica omits the changes that it replicates from its own binlog. It is OFF by default in
// MariaDB, so most primaries have the same setting, and any of them can become a replica while it is being read.

// replicationCheckEvery is how often the source checks that such a server has not replicated anything.
const replicationCheckEvery = 3 * time.Second

// unloggedReplication records how far a server that does not log replicated changes had replicated at a position.
type unloggedReplication struct {
	Server  string   `json:"server"`            // its server_id
	Applied []string `json:"applied,omitempty"` // GTIDs in MariaDB, and binlog offsets of the primaries in MySQL
}

// replicationState describes a server as a replica.
type replicationState struct {
	unloggedReplication
	setting string // the name of log_replica_updates on this server
	logs    bool   // its value
	galera  bool
	running bool // a channel is applying changes
	// behind is set if the binlog may lack changes that the server has replicated at any time.
	behind bool
	// channels are the rows of SHOW REPLICA STATUS. They are nil if the user lacks the privilege.
	channels []map[string]string
}

// checkBinlog fails if the binlog omits changes to the tables. It runs for every connection, because the server may have been
// restarted or replaced.
func (l *logReader) checkBinlog(ctx context.Context, c *conn) error {
	filters, err := readBinlogFilters(ctx, c)
	if err != nil {
		return l.server.explain(err)
	}
	if err := l.Each(func(r *tableReader) error { return l.server.checkFilters(filters, r.table) }); err != nil {
		return err
	}
	return l.checkReplication(ctx, c)
}

// recheckReplication repeats checkReplication if that is due. The setting itself cannot change without a restart.
func (l *logReader) recheckReplication(ctx context.Context) error {
	if l.at.Unlogged == nil || time.Since(l.replicationChecked) < replicationCheckEvery {
		return nil
	}
	c, err := l.aside(ctx)
	if err != nil {
		return err
	}
	return l.checkReplication(ctx, c)
}

// checkReplication fails if the server replicates changes to the tables without logging them, or has done so since the position.
func (l *logReader) checkReplication(ctx context.Context, c *conn) error {
	now, err := readReplication(ctx, c, l.master.maria)
	if err != nil {
		return l.server.explain(err)
	}
	was, address := l.at.Unlogged, l.server.Address()
	known := was != nil && was.Server == now.Server
	fix := fmt.Sprintf("read from the primary, or restart the server with %s = ON", now.setting)
	switch {
	case now.galera && !now.logs:
		return connector.Permanentf(nil, "the server at %s is a Galera node that omits the changes of other nodes from its binlog; restart it with %s = ON", address, now.setting)
	case !l.Any(func(r *tableReader) bool { return now.replicates(r.table) }):
	case known && slices.ContainsFunc(now.Applied, func(at string) bool { return !slices.Contains(was.Applied, at) }):
		return lostChanges(&connector.DataLost{Split: changesSplit, Reason: fmt.Sprintf(
			"the server at %s has replicated changes while %s was OFF, so its binlog does not contain them; %s", address, now.setting, fix)})
	case !known && !now.logs && now.running && now.behind:
		return connector.Permanentf(nil, "the server at %s is a replica with %s = OFF, so its binlog does not contain replicated changes; %s, and take a new snapshot", address, now.setting, fix)
	}
	if l.at.Unlogged, l.replicationChecked = nil, time.Now(); !now.logs {
		l.at.Unlogged = &now.unloggedReplication
	}
	return nil
}

func readReplication(ctx context.Context, c *conn, maria bool) (*replicationState, error) {
	set, err := globalVariables(ctx, c, "server_id", "log_slave_updates", "log_replica_updates", "wsrep_on", "gtid_slave_pos", "gtid_binlog_state")
	if err != nil {
		return nil, err
	}
	s := &replicationState{setting: "log_slave_updates", galera: set["wsrep_on"] == "ON", behind: !maria}
	if set["log_replica_updates"] != "" {
		s.setting = "log_replica_updates"
	}
	s.Server, s.logs = set["server_id"], set[s.setting] != "OFF"
	if s.channels, err = readChannels(ctx, c, maria); err != nil && numberOf(err) != needsPrivilege {
		return nil, err
	}
	if maria {
		return s, s.readMaria(ctx, c, set)
	}
	for _, channel := range s.channels {
		s.running = s.running || cmp.Or(channel["replica_sql_running"], channel["slave_sql_running"]) == "Yes"
		if file := cmp.Or(channel["relay_source_log_file"], channel["relay_master_log_file"]); file != "" {
			s.Applied = append(s.Applied, file+":"+cmp.Or(channel["exec_source_log_pos"], channel["exec_master_log_pos"]))
		}
	}
	return s, nil
}

// readMaria uses only variables, which require no privilege.
func (s *replicationState) readMaria(ctx context.Context, c *conn, set map[string]string) error {
	applied, err := parseGTIDs(set["gtid_slave_pos"])
	if err != nil {
		return err
	}
	logged, err := parseGTIDs(set["gtid_binlog_state"])
	if err != nil {
		return err
	}
	for _, id := range applied {
		s.Applied = append(s.Applied, id.String())
		s.behind = s.behind || !slices.ContainsFunc(logged, func(g gtid) bool { return g.domain == id.domain && g.server == id.server && g.sequence >= id.sequence })
	}
	rows, err := c.all(ctx, "SHOW GLOBAL STATUS WHERE Variable_name IN ('Slave_running', 'Slaves_running') AND Value NOT IN ('OFF', '0')")
	s.running = len(rows) > 0
	return err
}

// readChannels returns the replica status of each channel, by the lowercase names of its columns.
func readChannels(ctx context.Context, c *conn, maria bool) (channels []map[string]string, err error) {
	sql := "SHOW REPLICA STATUS"
	if maria {
		sql = "SHOW ALL SLAVES STATUS"
	}
	a, err := c.ask(ctx, sql)
	if numberOf(err) == syntaxError { // before MySQL 8.0.22
		a, err = c.ask(ctx, "SHOW SLAVE STATUS")
	}
	if err != nil {
		return nil, err
	}
	for names := a.rows.Columns(); ; {
		values, err := a.next()
		if errors.Is(err, io.EOF) {
			return channels, a.rows.Close()
		}
		if err != nil {
			return nil, err
		}
		channel := make(map[string]string, len(names))
		for i, name := range names {
			channel[strings.ToLower(name)] = string(values[i])
		}
		channels = append(channels, channel)
	}
}

// replicates reports whether the server can receive changes to a table. It cannot if the filters of all channels exclude it.
func (s *replicationState) replicates(t *table) bool {
	return len(s.channels) == 0 || slices.ContainsFunc(s.channels, func(channel map[string]string) bool { return passesFilters(channel, t.schema, t.bare) })
}

// passesFilters evaluates the replication filters of a channel as the server does for row events. Whether case matters depends on
// the server, so a table passes if it would either way.
func passesFilters(channel map[string]string, schema, table string) bool {
	matches := func(filter, name string) bool {
		includes := strings.Contains(filter, "_do_")
		return slices.ContainsFunc(strings.Split(channel[filter], ","), func(entry string) bool {
			pattern := regexp.QuoteMeta(entry)
			if strings.Contains(filter, "_wild_") {
				pattern = likePattern.Replace(pattern)
			}
			if includes {
				pattern = "(?i)" + pattern
			}
			found, err := regexp.MatchString("^(?:"+pattern+")$", name)
			return found || err != nil && includes
		})
	}
	name, onlyDatabases := schema+"."+table, channel["replicate_do_db"] != ""
	switch {
	case onlyDatabases && !matches("replicate_do_db", schema), !onlyDatabases && matches("replicate_ignore_db", schema):
		return false
	case matches("replicate_do_table", name):
		return true
	case matches("replicate_ignore_table", name):
		return false
	case matches("replicate_wild_do_table", name):
		return true
	}
	return !matches("replicate_wild_ignore_table", name) && channel["replicate_do_table"]+channel["replicate_wild_do_table"] == ""
}

// likePattern converts a LIKE pattern that has passed through regexp.QuoteMeta to a regular expression.
var likePattern = strings.NewReplacer(`\\_`, "_", `\\%`, "%", "_", ".", "%", ".*")
