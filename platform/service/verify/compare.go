package verify

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/service/spool"
)

const (
	// MaxDifferences is the number of keys that a report lists for each result.
	MaxDifferences = 1000
	// maxShownRows is the number of rows that it lists for each side of a key.
	maxShownRows = 3
	// MaxRepairRows and MaxRepairBytes bound the rows that one transaction repairs.
	MaxRepairRows  = 10_000
	MaxRepairBytes = 16 << 20
	// maxPairedRows bounds the rows of a key that are compared pairwise.
	maxPairedRows = 64
)

// tolerances are the errors that are accepted in floating-point aggregates. They are relative, and absolute below 1.
var tolerances = map[schema.Kind]float64{schema.Float64: 1e-9, schema.Float32: 1e-4}

// comparison classifies the keys of one result.
type comparison struct {
	*Outcome
	spool        *packedSpool
	storage      []database.Storage // by column
	rounded      bool               // tolerances apply
	repairs      bool
	deletesExtra bool
	// doubt is why no difference of the result is proven, or empty.
	doubt string
	// extraDoubt is why a row without an expected row may be the stored form of another key, or empty.
	extraDoubt string

	extraKeys               uint64
	writes, deletes         corrections
	proven, unproven, extra []*weirv1.KeyDifference
}

// surplus is a row that one side has more often than the other.
type surplus struct {
	packed string
	values []string
	count  int64
}

func (c *comparison) add(g *spool.Group) error {
	for _, count := range g.Rows[expected].All {
		if count < 0 {
			return errUnmatchedRetraction
		}
		c.Report.ExpectedRows += uint64(count)
	}
	c.Report.ActualRows += uint64(g.Unreadable)
	for _, count := range g.Rows[actual].All {
		c.Report.ActualRows += uint64(count)
	}
	var only [2][]surplus
	for row, counts := range g.Differences {
		values, err := c.spool.rows.values(row)
		if err != nil {
			return err
		}
		if count := counts[expected] - counts[actual]; count > 0 {
			only[expected] = append(only[expected], surplus{row, values, count})
		} else {
			only[actual] = append(only[actual], surplus{row, values, -count})
		}
	}
	if c.rounded {
		only = withoutPairs(only, c.equal)
	}
	if len(only[expected])+len(only[actual]) == 0 && g.Unreadable == 0 {
		return nil
	}
	return c.addDifference(g, only)
}

// equal compares two values of a column.
func (c *comparison) equal(column int, want, got string) bool {
	tolerance := tolerances[c.spool.rows.schema.Fields[column].Type.Kind]
	if want == got || !c.rounded || tolerance == 0 {
		return want == got
	}
	x, errX := strconv.ParseFloat(want, 64)
	y, errY := strconv.ParseFloat(got, 64)
	return errX == nil && errY == nil && math.Abs(x-y) <= tolerance*max(1, min(math.Abs(x), math.Abs(y)))
}

// withoutPairs removes the pairs of an expected and an actual row that match in all columns.
func withoutPairs(only [2][]surplus, match func(column int, want, got string) bool) [2][]surplus {
	if len(only[expected]) > maxPairedRows {
		return only
	}
	want, got := slices.Clone(only[expected]), slices.Clone(only[actual])
	for i := range want {
		for j := range got {
			pairs := min(want[i].count, got[j].count)
			for column := 0; pairs > 0 && column < len(want[i].values); column++ {
				if !match(column, want[i].values[column], got[j].values[column]) {
					pairs = 0
				}
			}
			want[i].count, got[j].count = want[i].count-pairs, got[j].count-pairs
		}
	}
	paired := func(s surplus) bool { return s.count == 0 }
	return [2][]surplus{slices.DeleteFunc(want, paired), slices.DeleteFunc(got, paired)}
}

// doubtAbout returns why the rows of a key may be correct although they differ, or an empty string.
func (c *comparison) doubtAbout(g *spool.Group, only [2][]surplus) (doubt string) {
	for _, row := range only[expected] {
		for column, value := range row.values {
			if c.storage[column].Preserves(value) {
				continue
			}
			doubt = fmt.Sprintf("the values of column %s can be rounded or reformatted when they are stored", c.spool.rows.schema.Fields[column].Name)
			if slices.Contains(c.spool.key.positions, column) {
				c.extraDoubt = doubt
				return doubt
			}
		}
	}
	rest := withoutPairs(only, func(column int, want, got string) bool {
		return c.equal(column, want, got) || !c.storage[column].Preserves(want)
	})
	switch {
	case g.Ambiguous:
		return dependsOn(registry.LastRowOfKey)
	case c.rounded && len(only[expected]) > maxPairedRows:
		return dependsOn(registry.Rounding)
	case len(rest[expected])+len(rest[actual]) == 0, g.Unreadable > 0, len(only[expected]) > 1:
		return doubt
	}
	return ""
}

func (c *comparison) addDifference(g *spool.Group, only [2][]surplus) error {
	list := &c.proven
	switch doubt := cmp.Or(c.doubt, c.doubtAbout(g, only)); {
	case doubt != "":
		c.Report.UnprovenKeys++
		list, c.Report.Reason = &c.unproven, cmp.Or(c.Report.Reason, doubt)
	case len(only[expected]) == 0:
		c.extraKeys++
		list = &c.extra
		if c.repairs && c.deletesExtra && len(only[actual]) > 0 && g.Rows[expected].Len() == 0 {
			c.deletes.add(Correction{Key: []byte(g.Key), Row: []byte(only[actual][0].packed), Extra: true, Loose: c.hasLooseKey()})
		}
	default:
		c.Report.DifferingKeys++
		if c.repairs {
			c.writes.add(Correction{Key: []byte(g.Key), Row: []byte(only[expected][0].packed), Missing: len(only[actual]) == 0 && g.Unreadable == 0})
		}
	}
	if len(*list) == MaxDifferences {
		return nil
	}
	key, err := c.spool.key.values(g.Key)
	d := &weirv1.KeyDifference{Key: c.spool.key.show(key), ExpectedRows: c.show(only[expected]), ActualRows: c.show(only[actual])}
	if g.Unreadable > 0 {
		d.ActualRows = append(d.ActualRows, "a row that does not fit the declared column types")
	}
	*list = append(*list, d)
	return err
}

func (c *comparison) show(rows []surplus) (shown []string) {
	for _, row := range rows {
		for range min(row.count, int64(maxShownRows-len(shown))) {
			shown = append(shown, c.spool.rows.show(row.values))
		}
	}
	return shown
}

// conclude completes the report.
func (c *comparison) conclude() {
	r := c.Report
	if c.extraDoubt != "" {
		r.UnprovenKeys, c.unproven = r.UnprovenKeys+c.extraKeys, append(c.unproven, c.extra...)
		c.extraKeys, c.extra = 0, nil
	}
	if c.repairs {
		c.selectCorrections()
	}
	r.DifferingKeys += c.extraKeys
	for _, d := range c.unproven {
		d.Unproven = true
	}
	for _, list := range [][]*weirv1.KeyDifference{c.proven, c.extra, c.unproven} {
		slices.SortFunc(list, func(a, b *weirv1.KeyDifference) int {
			return cmp.Or(len(a.Key)-len(b.Key), strings.Compare(a.Key, b.Key))
		})
		r.Differences = append(r.Differences, list[:min(len(list), MaxDifferences-len(r.Differences))]...)
	}
	switch {
	case r.DifferingKeys > 0:
		r.Verdict = different
	case r.UnprovenKeys == 0:
		r.Verdict = equal
	}
}
