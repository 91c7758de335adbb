package pipelines

import (
	"strconv"
	"strings"
)

// ShareText is a share of keys as people write it.
func ShareText(share int) string {
	return strings.TrimSuffix(strings.TrimRight(strconv.FormatFloat(float64(share)/100, 'f', 2, 64), "0"), ".") + "%"
}
