package mysql

import (
	"cmp"
	"maps"
	"slices"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
)

// gtidSet is a set of MySQL transactions. Its methods return new sets.
type gtidSet gomysql.MysqlGTIDSet

// parseSets returns a function that parses GTID sets, and stores its first error in err.
func parseSets(err *error) func(text string) gtidSet {
	return func(text string) gtidSet {
		set, failed := parseGTIDSet(text)
		if *err == nil {
			*err = failed
		}
		if set == nil {
			return nil
		}
		return gtidSet(*set)
	}
}

func (s gtidSet) String() string { return (*gomysql.MysqlGTIDSet)(&s).String() }

// put sets the transactions of an origin and tag, unless there are none.
func (s gtidSet) put(origin [16]byte, tag gomysql.Tag, intervals gomysql.IntervalSlice) {
	if len(intervals) == 0 {
		return
	}
	if s[origin] == nil {
		s[origin] = map[gomysql.Tag]gomysql.IntervalSlice{}
	}
	s[origin][tag] = intervals.Normalize()
}

func (s gtidSet) union(o gtidSet) gtidSet {
	out := gtidSet{}
	for _, set := range []gtidSet{s, o} {
		for origin, tags := range set {
			for tag, intervals := range tags {
				out.put(origin, tag, slices.Concat(out[origin][tag], intervals))
			}
		}
	}
	return out
}

func (s gtidSet) minus(o gtidSet) gtidSet {
	out := gtidSet{}
	for origin, tags := range s {
		for tag, intervals := range tags {
			var rest gomysql.IntervalSlice
			for _, in := range intervals {
				for _, cut := range o[origin][tag] { // in ascending order
					if cut.Stop <= in.Start || cut.Start >= in.Stop {
						continue
					}
					if cut.Start > in.Start {
						rest = append(rest, gomysql.Interval{Start: in.Start, Stop: cut.Start})
					}
					in.Start = cut.Stop
				}
				if in.Start < in.Stop {
					rest = append(rest, in)
				}
			}
			out.put(origin, tag, rest)
		}
	}
	return out
}

func (s gtidSet) intersect(o gtidSet) gtidSet { return s.minus(s.minus(o)) }

// withEarlier adds the earlier transactions of each origin.
func (s gtidSet) withEarlier() gtidSet {
	out := gtidSet{}
	for origin, tags := range s {
		for tag, intervals := range tags {
			out.put(origin, tag, gomysql.IntervalSlice{{Start: 1, Stop: intervals[len(intervals)-1].Stop}})
		}
	}
	return out
}

// from returns the transactions of the server with a UUID.
func (s gtidSet) from(server string) gtidSet {
	out := maps.Clone(s)
	for origin := range s {
		if origin.String() != server {
			delete(out, origin)
		}
	}
	return out
}

// sharingOrigins returns the transactions whose origin also occurs in o.
func (s gtidSet) sharingOrigins(o gtidSet) gtidSet {
	out := maps.Clone(s)
	for origin := range s {
		if o[origin] == nil {
			delete(out, origin)
		}
	}
	return out
}

// smallOrigins returns the transactions of the origins that have at most a number of them.
func (s gtidSet) smallOrigins(most int64) gtidSet {
	out := maps.Clone(s)
	for origin, tags := range s {
		var n int64
		for _, intervals := range tags {
			for _, in := range intervals {
				n += in.Stop - in.Start
			}
		}
		if n > most {
			delete(out, origin)
		}
	}
	return out
}

// positionOf returns the position after a set of transactions. A position without GTIDs would be a file and offset, so
// an unused GTID stands for the empty set.
func positionOf(s gtidSet) position {
	return position{Made: cmp.Or(s.String(), "00000000-0000-0000-0000-000000000001:1")}
}
