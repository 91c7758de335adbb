package pipelines

import (
	"strconv"
	"strings"
)

// ShareText formats a share of keys as a percentage.
func ShareText(share int) string {
	return strings.TrimSuffix(strings.TrimRight(strconv.FormatFloat(float64(share)/100, 'f', 2, 64), "0"), ".") + "%"
}
