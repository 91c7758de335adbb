package procstats

import (
	"testing"
	"testing/fstest"
)

func TestCgroupLimit(t *testing.T) {
	for _, c := range []struct {
		name, groups string
		files        map[string]string
		want         int64
	}{
		{"container", "0::/\n", map[string]string{"memory.max": "1000\n"}, 1000},
		{"unlimited", "0::/\n", map[string]string{"memory.max": "max\n"}, 0},
		{"systemd slice", "0::/a.slice/weir.service\n", map[string]string{"a.slice/memory.max": "500", "a.slice/weir.service/memory.max": "700"}, 500},
		{"version 1", "5:cpu:/x\n4:memory:/docker/abc\n", map[string]string{"memory/memory.limit_in_bytes": "300"}, 300},
	} {
		files := fstest.MapFS{}
		for name, text := range c.files {
			files[name] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := cgroupLimit(files, c.groups); got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
	}
}

func TestSpareMemoryInEveryKindOfCgroup(t *testing.T) {
	for _, c := range []struct{ groups, dir, limit, usage, stat string }{
		{"0::/\n", "", "memory.max", "memory.current", "inactive_file"},
		{"0::/a.slice/weir.service\n", "a.slice/", "memory.max", "memory.current", "inactive_file"},
		{"4:memory:/docker/abc\n", "memory/docker/abc/", "memory.limit_in_bytes", "memory.usage_in_bytes", "total_inactive_file"},
	} {
		// An eighth of the limit is 100, and 40 are free.
		for reclaimable, want := range map[string]bool{"59": false, "60": true} {
			files := fstest.MapFS{
				c.dir + c.limit: {Data: []byte("800\n")}, c.dir + c.usage: {Data: []byte("760\n")},
				c.dir + "memory.stat": {Data: []byte("active_file 500\n" + c.stat + " " + reclaimable + "\n")},
			}
			if got := cgroupsHaveSpare(files, c.groups); got != want {
				t.Errorf("%q with %s reclaimable bytes: got %v", c.groups, reclaimable, got)
			}
		}
	}
}
