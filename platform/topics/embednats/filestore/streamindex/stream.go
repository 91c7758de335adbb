package streamindex

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/topics/embednats/filestore/blockfile"
)

// minBlocks is the size from which a stream gets summaries. Restore reads the first and the last block in any case.
const minBlocks = 4

// stream is the directory of a stream.
type stream string

// listStreams returns the streams of the embedded server's only account.
func listStreams(storeDir string) []stream {
	dir := filepath.Join(storeDir, server.JetStreamStoreDir, server.DEFAULT_GLOBAL_ACCOUNT, "streams")
	entries, _ := os.ReadDir(dir) // NATS reports an unreadable directory
	var streams []stream
	for _, e := range entries {
		if e.IsDir() && !strings.HasPrefix(e.Name(), ".") { // a dot marks a stream that is being deleted
			streams = append(streams, stream(filepath.Join(dir, e.Name())))
		}
	}
	return streams
}

func (s stream) name() string       { return filepath.Base(string(s)) }
func (s stream) blockDir() string   { return filepath.Join(string(s), "msgs") }
func (s stream) indexPath() string  { return filepath.Join(s.blockDir(), "index.db") }
func (s stream) summaryDir() string { return filepath.Join(string(s), "weir-summaries") }

const summarySuffix = ".sum"

func (s stream) blockPath(n uint64) string { return blockfile.Path(s.blockDir(), n) }

func (s stream) summaryPath(n uint64) string {
	return filepath.Join(s.summaryDir(), strconv.FormatUint(n, 10)+summarySuffix)
}

// blocks returns the numbers of the blocks in ascending order, or nil if the stream is small or not supported.
func (s stream) blocks() []uint64 {
	if numbers := numberedFiles(s.blockDir(), blockfile.Suffix); len(numbers) >= minBlocks && s.supported() {
		return numbers
	}
	return nil
}

// supported reports whether the stream only appends plain messages and removes its oldest ones, and is not being purged.
func (s stream) supported() bool {
	for _, purging := range []string{"__msgs__", "__new_msgs__"} {
		if _, err := os.Stat(filepath.Join(string(s), purging)); err == nil {
			return false
		}
	}
	var c server.StreamConfig
	text, err := os.ReadFile(filepath.Join(string(s), server.JetStreamMetaFile))
	return err == nil && json.Unmarshal(text, &c) == nil && c.Name == s.name() && len(c.Subjects) > 0 &&
		c.Retention == server.LimitsPolicy && c.Compression == server.NoCompression && c.MaxMsgsPer <= 0 &&
		!c.AllowRollup && !c.AllowMsgTTL && !c.AllowMsgSchedules && c.Mirror == nil && len(c.Sources) == 0
}

// numberedFiles returns the sorted numbers of the files with a suffix. An unreadable directory has none.
func numberedFiles(dir, suffix string) (numbers []uint64) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil
	}
	for _, e := range entries {
		digits, ok := strings.CutSuffix(e.Name(), suffix)
		if n, err := strconv.ParseUint(digits, 10, 32); ok && err == nil {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	return numbers
}
