package shadow

import (
	"bytes"
	"hash/maphash"
	"slices"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	jsonformat "github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/service/spool"
)

// varyingColumns returns the columns whose values differ between two replays of the same version. The replays are not
// comparable if their numbers of rows differ.
func (c *comparison) varyingColumns(a, b *output) (varying []string, sameSize bool, err error) {
	seed, sums, rows := maphash.MakeSeed(), make([]uint64, len(a.columns)), int64(0)
	for sign, o := range map[int64]*output{1: a, -1: b} {
		if err := o.each(c.execution.Context, func(values []string, count int64) error {
			rows += sign * count
			for i, value := range values[:len(sums)] {
				sums[i] += maphash.String(seed, value) * uint64(sign*count)
			}
			return nil
		}); err != nil {
			return nil, false, err
		}
	}
	for i, sum := range sums {
		if sum != 0 {
			varying = append(varying, a.columns[i])
		}
	}
	return varying, rows == 0, nil
}

// withSpool calls use with an empty spool.
func (c *comparison) withSpool(use func(*spool.Spool) error) error {
	resources := c.execution.SpillContext()
	defer resources.Memory.Close()
	s := spool.New(resources)
	defer s.Close()
	return use(s)
}

// diffRows compares some columns of two outputs. It visits each distinct row once, as a JSON object with its key and its
// count on each side. The rows are not grouped by key, which can be the same for all of them.
func (c *comparison) diffRows(before, after *output, columns, key []string, visit func(key, row string, counts [2]int64) error) error {
	return c.withSpool(func(byRow *spool.Spool) error {
		for side, o := range []*output{spool.Expected: before, spool.Actual: after} {
			if err := o.each(c.execution.Context, func(values []string, count int64) error {
				if count < 0 && before.upsert != after.upsert {
					return nil // only a retraction contains the previous row
				}
				return byRow.Add(spool.Change{Key: o.project(values, columns, key), Side: spool.Side(side), Count: count})
			}); err != nil {
				return err
			}
		}
		return byRow.Each(func(g *spool.Group) error {
			k, row, _ := strings.Cut(g.Key, separator)
			return visit(k, row, [2]int64{g.Rows[spool.Expected].Count(""), g.Rows[spool.Actual].Count("")})
		})
	})
}

// compareOutput reports the keys whose rows differ.
func (c *comparison) compareOutput(before, after *output, columns, key []string) (*weirv1.ShadowOutput, error) {
	out, listed := &weirv1.ShadowOutput{Key: key}, newListing()
	err := c.withSpool(func(byKey *spool.Spool) error {
		if err := c.diffRows(before, after, columns, key, func(k, row string, counts [2]int64) error {
			change := spool.Change{Key: []byte(k)}
			if counts[spool.Expected] != counts[spool.Actual] {
				change.Count = 1
				listed.add(k, row, counts)
			}
			return byKey.Add(change)
		}); err != nil {
			return err
		}
		return byKey.Each(func(g *spool.Group) error {
			if out.Keys++; g.Rows[spool.Expected].Len() > 0 {
				out.DifferingKeys++
			}
			return nil
		})
	})
	out.Differences = listed.differences()
	return out, err
}

// noise describes the keys in which a column differs from production.
type noise struct {
	noisy int // keys that differ in a second replay of production
	// suspects are the keys of which more rows differ in the new version than in that replay.
	suspects     int
	firstSuspect string
}

func (c *comparison) measureNoise(before, after, again *output, columns, key []string) (n noise, err error) {
	err = c.withSpool(func(byKey *spool.Spool) error {
		for side, other := range []*output{spool.Expected: again, spool.Actual: after} {
			if err := c.diffRows(before, other, columns, key, func(k, _ string, counts [2]int64) error {
				if counts[spool.Expected] == counts[spool.Actual] {
					return nil
				}
				return byKey.Add(spool.Change{Key: []byte(k), Side: spool.Side(side), Count: 1})
			}); err != nil {
				return err
			}
		}
		return byKey.Each(func(g *spool.Group) error {
			byChance := g.Rows[spool.Expected].Count("")
			if byChance > 0 {
				n.noisy++
			}
			if g.Rows[spool.Actual].Count("") > byChance {
				if n.suspects++; n.suspects == 1 || g.Key < n.firstSuspect {
					n.firstSuspect = g.Key
				}
			}
			return nil
		})
	})
	return n, err
}

// project returns the values of the key, a separator, and the compared columns as a JSON object.
func (o *output) project(values, columns, key []string) []byte {
	var k, row []byte
	for _, name := range key {
		k = append(append(k, ','), values[slices.Index(o.columns, name)]...)
	}
	row = append(row, '{')
	for _, name := range columns {
		at := slices.Index(o.columns, name)
		if at < 0 || values[at] == "" { // only the other version has the column, or the row is a deletion, which has only its key
			continue
		}
		if len(row) > 1 {
			row = append(row, ',')
		}
		row = append(append(jsonformat.AppendString(row, []byte(name)), ':'), values[at]...)
	}
	return slices.Concat(bytes.TrimPrefix(k, []byte{','}), []byte(separator), row, []byte{'}'})
}

func truncate(text string) string {
	if len(text) > MaxTextBytes {
		text = text[:MaxTextBytes] + "..."
	}
	return strings.ToValidUTF8(text, "")
}
