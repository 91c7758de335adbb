package csv

import (
	"bytes"
	"strings"
)

// Cutter finds the row boundaries of a CSV file. A line break is part of a row if it is inside a
// properly quoted field. A stray or unclosed quote invalidates only its own row.
//
// Each byte is scanned once, even if a row arrives in several parts.
type Cutter struct {
	Delimiter byte // 0 if not yet known, which accepts any common delimiter
	Blanks    bool // spaces are allowed between a delimiter and a quote
	End       byte // the line ending: '\n', or '\r' in classic Mac OS files, to which other programs can have added '\n'

	at     int // earlier bytes need not be scanned again
	open   int // 1-based offset of the unclosed quote; 0 if there is none
	line   int // offset after the first line ending from at; 0 if none was found
	looked int // how far the search for a line ending has got
}

// Cut returns the length of the first row in text, including its line break, or 0 if the row is
// incomplete. The next call must pass either the same row with more text, or the text after the
// row. last means that no more text follows.
func (c *Cutter) Cut(text []byte, last bool) int {
	for {
		if c.open == 0 {
			end := c.lineEnd(text)
			q := bytes.IndexByte(text[c.at:end], '"')
			if q >= 0 {
				q += c.at
				c.at = q + 1
				if c.opens(text, q) {
					c.open = q + 1
				}
				continue
			}
			if c.line > 0 || last {
				return c.found(end)
			}
			c.at = end
			return 0
		}
		closed, more := c.closing(text, last)
		if closed {
			c.open = 0
			continue
		}
		if more {
			return 0
		}
		if n := c.Stop(text); n > 0 {
			return n
		}
		c.open = 0 // the rest of its line is not a quoted field
	}
}

// Stop ends a row with an unclosed quote at the end of that quote's line. It returns 0 if there is
// no such line.
func (c *Cutter) Stop(text []byte) int {
	if c.open == 0 {
		return 0
	}
	if i := c.indexEnd(text[c.open:]); i >= 0 && c.open+i < c.at {
		return c.found(c.open + i + 1)
	}
	return 0
}

func (c *Cutter) found(n int) int {
	c.at, c.open, c.line, c.looked = 0, 0, 0, 0
	return n
}

// lineEnd returns the offset after the next line ending, or the end of the text.
func (c *Cutter) lineEnd(text []byte) int {
	if c.line > c.at {
		return c.line
	}
	c.line = 0
	if from := max(c.at, c.looked); from < len(text) {
		if i := c.indexEnd(text[from:]); i >= 0 {
			c.line = from + i + 1
			c.looked = c.line
			return c.line
		}
		c.looked = len(text)
	}
	return len(text)
}

func (c *Cutter) indexEnd(text []byte) int {
	if c.End == '\r' {
		return bytes.IndexAny(text, "\r\n")
	}
	return bytes.IndexByte(text, c.End)
}

// opens reports whether a quote is the first character of a field.
func (c *Cutter) opens(text []byte, q int) bool {
	for c.Blanks && q > 0 && text[q-1] == ' ' {
		q--
	}
	return q == 0 || c.separates(text[q-1])
}

func (c *Cutter) separates(b byte) bool {
	if c.Delimiter == 0 {
		return strings.IndexByte(Delimiters, b) >= 0
	}
	return b == c.Delimiter
}

// closing searches for the quote that closes the field. more means that it may be beyond the end of the text. If both results are false,
// the quote that was found does not close a field, or there is no quote.
func (c *Cutter) closing(text []byte, last bool) (closed, more bool) {
	for {
		i := bytes.IndexByte(text[c.at:], '"')
		if i < 0 {
			c.at = len(text)
			return false, !last
		}
		i += c.at
		if i+1 == len(text) {
			c.at = i
			if last {
				c.at++
			}
			return last, !last
		}
		switch next := text[i+1]; {
		case next == '"':
			c.at = i + 2
		case next == '\n' || next == '\r' || c.separates(next):
			c.at = i + 1
			return true, false
		default:
			c.at = i + 1
			return false, false
		}
	}
}
