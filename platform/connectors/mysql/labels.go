package mysql

import (
	"context"
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"strconv"
	"strings"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"

	"github.com/weirstream/weir/platform/record/batch"
)

// The server describes columns in utf8mb3, so it shows a character outside the Basic Multilingual Plane in an ENUM or
// SET label as a question mark. Only a row reveals such a label. It is therefore read from the table when the binlog
// first uses it.

// supplementaryCharsets are the character sets with characters outside the Basic Multilingual Plane.
var supplementaryCharsets = []string{"utf8mb4", "utf16", "utf16le", "utf32", "gb18030"}

// maskedLabel is a label whose question marks may stand for other characters.
type maskedLabel struct {
	index   int
	scanned bool // the whole table was searched for it
}

// labels returns the labels of an ENUM or SET type.
func labels(full string) (out []string) {
	for _, rest, _ := strings.Cut(full, "("); strings.HasPrefix(rest, "'"); rest = strings.TrimPrefix(rest, ",") {
		var label string
		label, rest = cutQuoted(rest)
		out = append(out, label)
	}
	return out
}

func maskedLabels(labels []string, charset string) (masked []maskedLabel) {
	for i, label := range labels {
		if strings.Contains(label, "?") && slices.Contains(supplementaryCharsets, charset) {
			masked = append(masked, maskedLabel{index: i})
		}
	}
	return masked
}

// mask returns a label as the server describes it.
func mask(label string) string {
	return strings.Map(func(r rune) rune {
		if r > 0xffff {
			return '?'
		}
		return r
	}, label)
}

// usesLabel reports whether a binlog value contains the label with the given index.
func (r *reader) usesLabel(value any, index int) bool {
	n, _ := value.(int64)
	if r.kind == gomysql.MYSQL_TYPE_SET {
		return n>>index&1 != 0
	}
	return n == int64(index)+1
}

var errMaskedLabel = errors.New("the label is unknown, because the server reports characters such as emoji as question marks, and no row has the label anymore; " +
	"run SET GLOBAL binlog_row_metadata = 'FULL'")

// usesMaskedLabel reports whether a binlog value contains a label that has not been revealed.
func (r *reader) usesMaskedLabel(value any) bool {
	return slices.ContainsFunc(r.masked, func(m maskedLabel) bool { return r.usesLabel(value, m.index) })
}

// revealLabels reads the masked labels that a change uses from the table. A label that no row has anymore stays masked.
func (r *tableReader) revealLabels(ctx context.Context, kind batch.Kind, row image) error {
	l := &r.changes.layout
	for i, values := range l.readers {
		if values == nil || len(values.masked) == 0 || r.Draining || kind == batch.Delete && !r.keyless() && !slices.Contains(r.Rows.Key, i) {
			continue
		}
		for j := len(values.masked) - 1; j >= 0; j-- {
			m := &values.masked[j]
			if !values.usesLabel(row.values[l.columns[i]], m.index) {
				continue
			}
			// The locking read waits until the transaction in the binlog is visible.
			found, err := r.readLabel(ctx, values, m.index, r.unmaskedKey(row), " LOCK IN SHARE MODE")
			if err == nil && !found && !m.scanned {
				m.scanned = true
				found, err = r.readLabel(ctx, values, m.index, nil, "")
			}
			if err != nil {
				return err
			}
			if found {
				values.masked = slices.Delete(values.masked, j, j+1)
			}
		}
	}
	return nil
}

// unmaskedKey returns the conditions that select a row by its key, without the columns that have masked labels.
func (r *tableReader) unmaskedKey(row image) (conditions []string) {
	var buffer [][]byte
	key := r.format(batch.Delete, row, &buffer).Values
	for _, i := range r.Rows.Key {
		if key[i] != nil && len(r.changes.layout.readers[i].masked) == 0 {
			conditions = append(conditions, r.keyCondition(i, key[i]))
		}
	}
	return conditions
}

// readLabel replaces a masked label with its value in a row that satisfies the conditions, and reports whether there is one.
func (r *tableReader) readLabel(ctx context.Context, values *reader, index int, conditions []string, lock string) (bool, error) {
	name, set := quote(values.name), values.kind == gomysql.MYSQL_TYPE_SET
	uses := fmt.Sprintf("%s = %d", name, index+1)
	if set {
		uses = fmt.Sprintf("%s & %d", name, uint64(1)<<index)
	}
	row, err := r.log.firstRow(ctx, fmt.Sprintf("SELECT %[1]s, CAST(%[1]s AS UNSIGNED) FROM %s WHERE %s LIMIT 1%s", name, r.table.name, strings.Join(append(conditions, uses), " AND "), lock))
	if n := numberOf(err); n == noSuchTable || n == noSuchColumn { // the binlog has the DDL further on
		return false, nil
	}
	if err != nil || row == nil {
		return false, err
	}
	label := string(row[0])
	if set {
		members, _ := strconv.ParseUint(string(row[1]), 10, 64)
		if all, at := strings.Split(label, ","), bits.OnesCount64(members&(1<<index-1)); at < len(all) {
			label = all[at]
		}
	}
	if mask(label) != values.labels[index] { // later DDL has changed the labels
		return false, nil
	}
	values.labels[index] = label
	return true, nil
}
