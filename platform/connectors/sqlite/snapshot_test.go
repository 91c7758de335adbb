package sqlite

import (
	"os"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestSplitsShareASnapshot(t *testing.T) {
	for _, mode := range []string{"WAL", "DELETE"} {
		d, temporary := newDB(t, "PRAGMA journal_mode = "+mode), t.TempDir()
		t.Setenv("TMPDIR", temporary)
		databasetest.SplitsShareASnapshot(t, &fileServer{db: d}, func(table string, splits int) databasetest.SharingScan {
			return &sharingScan{cfg: ScanConfig{File: d.File, Table: table, Schema: databasetest.Schema, Splits: splits}}
		})
		if left, err := os.ReadDir(temporary); err != nil || len(left) > 0 {
			t.Errorf("%s: the temporary directory contains %v (%v)", mode, left, err)
		}
	}
}

func TestAResumedScanReturnsOneSnapshot(t *testing.T) {
	d := newDB(t, "")
	databasetest.ResumedScans(t, &fileServer{db: d}, func(table string, onChange connector.LostPolicy) databasetest.SharingScan {
		return &sharingScan{cfg: ScanConfig{File: d.File, Table: table, Schema: databasetest.Schema, Splits: 1, Key: []string{"n"}, OnChange: onChange}}
	})
}
