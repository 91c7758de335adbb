package json

import "github.com/weirstream/weir/abi/frame"

// AppendValues writes a row as an array of its values, in the order of the columns.
func (e *Encoder) AppendValues(dst []byte, cols []frame.Column, row int) []byte {
	dst = append(dst, '[')
	for i := range cols {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendValue(dst, &e.types[i], &cols[i], row)
	}
	return append(dst, ']')
}

// AppendValue writes the value of one column.
func (e *Encoder) AppendValue(dst []byte, cols []frame.Column, column, row int) []byte {
	return appendValue(dst, &e.types[column], &cols[column], row)
}
