package modulebuild

import (
	"bytes"
	"strings"
)

// told returns the relevant output of a build. Maven prints each error twice, followed by generic advice.
func told(out []byte) string {
	if !bytes.Contains(out, []byte("[ERROR] ")) {
		return string(bytes.TrimSpace(out))
	}
	var lines []string
	seen := map[string]bool{"": true, "[ERROR]": true}
	for line := range strings.Lines(string(out)) {
		line, _, last := strings.Cut(strings.ReplaceAll(line, "\x1b[0m", ""), "-> [Help ")
		line = strings.TrimRight(line, " \r\n")
		if !seen[line] && (len(lines) == 0 || !strings.HasPrefix(line, "[ERROR] Failed to execute goal")) {
			lines = append(lines, line)
		}
		if last {
			break
		}
		seen[line] = true
	}
	return strings.Join(lines, "\n")
}
