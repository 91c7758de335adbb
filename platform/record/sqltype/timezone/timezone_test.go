package timezone

import (
	"testing"
	"time"
)

func TestLoad(t *testing.T) {
	january := time.Date(2025, time.January, 15, 0, 0, 0, 0, time.UTC)
	for id, minutes := range map[string]int{
		"": 0, "Z": 0, "Asia/Kathmandu": 345, "GMT+8": 480, "GMT+08": 480, "GMT+0530": 330, "GMT+530": 330, "GMT-03:30": -210,
		"UTC+08:00": 480, "-11:00": -660, "PST": -480, "CTT": 480, "Etc/GMT+5": -300,
	} {
		zone, err := Load(id)
		if err != nil {
			t.Errorf("%q: %v", id, err)
			continue
		}
		if _, seconds := january.In(zone).Zone(); seconds != minutes*60 {
			t.Errorf("%q has an offset of %d s, want %d min", id, seconds, minutes)
		}
	}
	for _, id := range []string{"GMT+", "GMT+19", "GMT+08:60", "8", "Mars/Olympus"} {
		if zone, err := Load(id); err == nil {
			t.Errorf("%q is accepted as %s", id, zone)
		}
	}
}
