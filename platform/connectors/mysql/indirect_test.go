package mysql

import "testing"

func TestAStatementWhoseTriggerWasDroppedStopsTheSource(t *testing.T) {
	s := newScenario(t, "s text")
	s.whileStopped("CREATE TABLE @@@_o (n int); CREATE TRIGGER @@@_g AFTER INSERT ON @@@_o FOR EACH ROW UPDATE @@@ SET s = 'b'; " +
		"SET binlog_format = 'STATEMENT'; INSERT INTO @@@_o VALUES (1); SET binlog_format = 'ROW'; DROP TABLE @@@_o")
	s.Fails("through a view, trigger or function")
}
