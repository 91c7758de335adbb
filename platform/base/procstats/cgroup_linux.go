package procstats

import (
	"bytes"
	"io/fs"
	"iter"
	"os"
	"path"
	"strconv"
	"strings"
)

// spareShare is the inverse of the share of memory that must be available for optional work.
const spareShare = 8

// cgroupFiles names the memory accounting of one version of cgroups.
type cgroupFiles struct{ mount, limit, usage, reclaimable string }

var (
	cgroupV1 = cgroupFiles{"memory", "memory.limit_in_bytes", "memory.usage_in_bytes", "total_inactive_file"}
	cgroupV2 = cgroupFiles{".", "memory.max", "memory.current", "inactive_file"}
)

// ownCgroups returns the cgroup hierarchy and the contents of /proc/self/cgroup.
func ownCgroups() (hierarchy fs.FS, groups string) {
	text, _ := os.ReadFile("/proc/self/cgroup") // without it, only the root of the hierarchy is read
	return os.DirFS("/sys/fs/cgroup"), string(text)
}

// memoryCgroups yields the directories of the memory cgroups in groups and of their ancestors.
func memoryCgroups(groups string) iter.Seq2[string, cgroupFiles] {
	return func(yield func(string, cgroupFiles) bool) {
		for line := range strings.Lines(groups + "0::/") {
			_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
			controllers, group, _ := strings.Cut(rest, ":")
			files := cgroupV2
			if controllers == "memory" {
				files = cgroupV1
			} else if controllers != "" {
				continue
			}
			for group = path.Clean("/" + group); ; group = path.Dir(group) {
				if !yield(path.Join(files.mount, group), files) {
					return
				}
				if group == "/" {
					break
				}
			}
		}
	}
}

// cgroupLimit returns the lowest memory limit of the cgroups, or 0.
func cgroupLimit(hierarchy fs.FS, groups string) (limit int64) {
	for dir, files := range memoryCgroups(groups) {
		if n := readNumber(hierarchy, path.Join(dir, files.limit), ""); n > 0 && (limit == 0 || n < limit) {
			limit = n
		}
	}
	return limit
}

// HasSpareMemory reports whether an eighth of the machine's memory and of every cgroup limit is free or reclaimable.
func HasSpareMemory() bool {
	proc := os.DirFS("/proc")
	return readNumber(proc, "meminfo", "MemAvailable:") >= readNumber(proc, "meminfo", "MemTotal:")/spareShare && cgroupsHaveSpare(ownCgroups())
}

func cgroupsHaveSpare(hierarchy fs.FS, groups string) bool {
	for dir, files := range memoryCgroups(groups) {
		limit := readNumber(hierarchy, path.Join(dir, files.limit), "")
		if limit == 0 {
			continue
		}
		used := readNumber(hierarchy, path.Join(dir, files.usage), "") - readNumber(hierarchy, path.Join(dir, "memory.stat"), files.reclaimable+" ")
		if used > limit-limit/spareShare {
			return false
		}
	}
	return true
}

// readNumber returns the number that follows a prefix in a line of a file. A missing file and "max" give 0.
func readNumber(files fs.FS, name, prefix string) int64 {
	text, _ := fs.ReadFile(files, name)
	for line := range bytes.Lines(text) {
		rest, found := bytes.CutPrefix(line, []byte(prefix))
		if fields := bytes.Fields(rest); found && len(fields) > 0 {
			n, _ := strconv.ParseInt(string(fields[0]), 10, 64)
			return n
		}
	}
	return 0
}
