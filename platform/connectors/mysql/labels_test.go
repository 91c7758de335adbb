package mysql

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
)

func TestLabelsKeepTheirSupplementaryCharacters(t *testing.T) {
	for kind, last := range map[string]string{"enum": "x👎", "set": "a,?,x👎"} {
		t.Run(kind, func(t *testing.T) {
			s := newScenario(t, "s "+kind+"('a', '👍', '?', 'x👎') COLLATE utf8mb4_bin")
			s.exec("INSERT INTO @@@ VALUES (2, '👍'), (3, '?'); UPDATE @@@ SET s = '" + last + "' WHERE n = 1")
			databasetest.Same(t, s.Take(3), []string{`+{"n":2,"s":"👍"}`, `+{"n":3,"s":"?"}`, `~{"n":1,"s":"` + last + `"}`})
			s.whileStopped("INSERT INTO @@@ VALUES (4, '👍'); DELETE FROM @@@ WHERE n = 4") // only another row has the label
			if databasetest.Same(t, s.Take(2), []string{`+{"n":4,"s":"👍"}`, `-{"n":4,"s":null}`}); s.Warning != "" {
				t.Errorf("warning %q", s.Warning)
			}
		})
	}
}

func TestALabelThatNoRowHasRequiresFullMetadata(t *testing.T) {
	s := newScenario(t, "s enum('a', '👍') CHARACTER SET utf8mb4")
	const flip = "UPDATE @@@ SET s = '👍'; UPDATE @@@ SET s = 'a'"
	s.whileStopped("SET GLOBAL binlog_row_metadata = 'FULL'; " + flip + "; SET GLOBAL binlog_row_metadata = DEFAULT")
	databasetest.Same(t, s.Take(2), []string{`~{"n":1,"s":"👍"}`, `~` + rowOne})
	s.whileStopped(flip)
	var changes []string
	for changes = s.Changes(); len(s.Last.Rejected) == 0; {
		changes = append(changes, s.Changes()...)
	}
	if reason := s.Last.Rejected[0].Reason; !strings.Contains(reason, "the label is unknown") || strings.Contains(strings.Join(changes, ""), "?") {
		t.Errorf("got the changes %q and the dead letter %q", changes, reason)
	}
}

func TestLabelsOfAKeyKeepTheirSupplementaryCharacters(t *testing.T) {
	s := mysqltest.Shared(t)
	name := s.Table(t, "n bigint, s enum('👍', '👎') COLLATE utf8mb4_bin, PRIMARY KEY (n, s)")
	s.Exec(t, "INSERT INTO "+name+" VALUES (1, '👍'), (2, '👍')")
	f := databasetest.Follow(t, captureOf(t, CaptureConfig{Table: Name(name), Key: []string{"n", "s"}}), nil)
	f.Take(2)
	s.Exec(t, "UPDATE "+name+" SET s = '👎' WHERE n = 1")
	databasetest.Same(t, f.Take(2), []string{`-{"n":1,"s":"👍"}`, `~{"n":1,"s":"👎"}`})
}
