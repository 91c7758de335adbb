package textfile

import (
	"path/filepath"
	"strings"
)

// FormatOf returns the format for a file name, or an empty string.
func FormatOf(path string) string {
	path = strings.ToLower(path)
	for _, packed := range []string{".gz", ".zst", ".zstd"} {
		path = strings.TrimSuffix(path, packed)
	}
	switch filepath.Ext(path) {
	case ".csv", ".tsv":
		return "csv"
	case ".txt", ".log":
		return "raw"
	case ".json", ".jsonl", ".ndjson":
		return "json"
	}
	return ""
}
