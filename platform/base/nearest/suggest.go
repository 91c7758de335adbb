package nearest

import (
	"fmt"
	"slices"
	"strings"
)

// Suggest returns a hint with the most similar allowed name, or with all names if none is similar.
func Suggest(got string, allowed []string) string {
	best, distance := "", 1<<30
	for _, a := range allowed {
		if d := Distance(strings.ToLower(got), strings.ToLower(a)); d < distance {
			best, distance = a, d
		}
	}
	if best != "" && distance <= max(2, len(got)/3) {
		return fmt.Sprintf("did you mean %q?", best)
	}
	if len(allowed) == 0 {
		return ""
	}
	sorted := slices.Sorted(slices.Values(allowed))
	const most = 12
	if len(sorted) > most {
		return fmt.Sprintf("available: %s and %d more", strings.Join(sorted[:most], ", "), len(sorted)-most)
	}
	return "available: " + strings.Join(sorted, ", ")
}
