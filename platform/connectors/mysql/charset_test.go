package mysql

import (
	"testing"

	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
)

func TestBinlogStringsEqualThoseOfTheServer(t *testing.T) {
	for charset, value := range map[string]string{"sjis": "1〜2−3¢‖日本", "ujis": "1〜2−3£¬日本", "greek": "ʽʼαβ", "gb2312": "・―中文", "latin1": "€œé", "latin7": "āžų", "hebrew": "שלום", "armscii8": "Հայ", "swe7": "åäö"} {
		t.Run(charset, func(t *testing.T) {
			s := newScenario(t, "s varchar(20) CHARACTER SET "+charset)
			s.exec("INSERT INTO @@@ VALUES (2, '" + value + "')")
			databasetest.Same(t, s.Take(1), []string{`+{"n":2,"s":"` + value + `"}`})
		})
	}
}

// The expected values are what MariaDB and MySQL return for these bytes.
func TestBinlogStringsWithCharactersThatDoNotRoundTrip(t *testing.T) {
	for charset, c := range map[string]struct{ hex, want string }{
		"sjis":    {"5c31816032817c", `\\1〜2−`},
		"ascii":   {"61ff", "a?"},
		"hebrew":  {"61c0e0", "a?א"},
		"big5":    {"a145a1c3f9d6", "•\ufffd碁"},
		"gb18030": {"9439fc36a8bc", "😀ḿ"},
		"cp932":   {"879081608754", "≒～Ⅰ"},
	} {
		t.Run(charset, func(t *testing.T) {
			if len(mysqltest.Shared(t).Rows(t, "SHOW CHARACTER SET LIKE '"+charset+"'")) == 0 {
				t.Skip("the server does not have this character set")
			}
			s := newScenario(t, "s varchar(20) CHARACTER SET "+charset)
			s.exec("INSERT IGNORE INTO @@@ VALUES (2, X'" + c.hex + "')")
			if s.server.Rows(t, "SELECT LOWER(HEX(s)) FROM "+string(s.cfg.Table)+" WHERE n = 2")[0] == "61" {
				t.Skip("MySQL truncates the value at the invalid byte; MariaDB stores that byte")
			}
			databasetest.Same(t, s.Take(1), []string{`+{"n":2,"s":"` + c.want + `"}`})
		})
	}
}

func TestAFloatIsReadAsItsShortestString(t *testing.T) {
	s := newScenario(t, "s text")
	s.exec("UPDATE @@@ SET s = '0.1'; ALTER TABLE @@@ MODIFY s float; INSERT INTO @@@ VALUES (2, 0.3)")
	s.replica.Await(s.Follower, `{"n":1,"s":"0.1"}`, `{"n":2,"s":"0.3"}`)
}
