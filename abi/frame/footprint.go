package frame

// Footprint returns the size of the values so far. It is cheaper than Size, and excludes the block's header and padding.
func (b *Builder) Footprint() int { return footprint(b.cols) }

func footprint(columns []ColumnBuilder) (n int) {
	for i := range columns {
		c := &columns[i]
		if n += len(c.values) + len(c.bytes); c.children != nil {
			n += footprint(c.children)
		}
	}
	return n
}
