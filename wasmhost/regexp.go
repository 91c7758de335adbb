package wasmhost

import (
	"encoding/binary"
	"regexp"
	"regexp/syntax"
	"slices"
	"unicode"
	"unicode/utf8"
)

// The limits of regexp_find. The host declines a search beyond them, and the guest then runs it itself, under the meter.
const (
	maxPatternBytes = 1024
	maxPatterns     = 64 // per instance
	// maxPatternWeight limits the memory of an instance's patterns. Go's matchers store at most a set of characters for each instruction.
	maxPatternWeight = 1 << 18
	// maxSearchSteps limits the worst case of one import to some milliseconds, because a search cannot be interrupted.
	maxSearchSteps = 1 << 21

	declined = -1
)

// patterns contains the regular expressions that an instance has used. A nil entry exceeds a limit, or is invalid.
type patterns struct {
	bySource map[string]*pattern
	weight   int
}

type pattern struct {
	*regexp.Regexp
	stepsPerByte int
}

func (ps *patterns) get(source []byte) *pattern {
	p, known := ps.bySource[string(source)]
	if known || len(source) > maxPatternBytes || len(ps.bySource) == maxPatterns {
		return p
	}
	if ps.bySource == nil {
		ps.bySource = map[string]*pattern{}
	}
	p = ps.compile(string(source))
	ps.bySource[string(source)] = p
	return p
}

func (ps *patterns) compile(source string) *pattern {
	tree, err := syntax.Parse(source, syntax.Perl)
	if err != nil {
		return nil
	}
	program, err := syntax.Compile(tree.Simplify())
	if err != nil {
		return nil
	}
	instructions, characters := len(program.Inst), 0
	for _, in := range program.Inst {
		characters += len(in.Rune)
	}
	weight := instructions * (instructions + characters)
	if ps.weight+weight > maxPatternWeight {
		return nil
	}
	re, err := regexp.Compile(source)
	if err != nil {
		return nil
	}
	ps.weight += weight
	return &pattern{re, instructions * (1 + program.NumCap/32)} // each thread of a search copies its groups
}

// find writes the offsets of at most limit matches and their groups to dst, and returns the number of matches, or declined.
func (ps *patterns) find(source, unicodeVersion, text []byte, limit int, dst []byte) int {
	p := ps.get(source)
	if p == nil || string(unicodeVersion) != unicode.Version && slices.ContainsFunc(text, func(c byte) bool { return c >= utf8.RuneSelf }) {
		return declined
	}
	// Each match can take two searches of the whole text, because an empty match directly after another is skipped.
	possible := min(limit, maxSearchSteps/2/p.stepsPerByte/(len(text)+1), len(dst)/8/(p.NumSubexp()+1))
	matches := p.FindAllSubmatchIndex(text, possible)
	if len(matches) == possible && possible < limit {
		return declined
	}
	dst = dst[:0]
	for _, match := range matches {
		for _, offset := range match {
			dst = binary.LittleEndian.AppendUint32(dst, uint32(offset))
		}
	}
	return len(matches)
}

func regexpFind(c *guestCall) {
	slice := func(at int) []byte { return c.bytes(c.u32(at), c.u32(at+1)) }
	found := c.in.patterns.find(slice(0), slice(2), slice(4), int(c.u32(6)), slice(7))
	c.in.meter.look()
	c.result(uint64(uint32(found)))
}
