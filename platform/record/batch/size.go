package batch

// An operator emits its output when it reaches either limit. A single row can exceed MaxBytes.
const (
	MaxRows  = 4096
	MaxBytes = 2 << 20
)

// Full reports whether the rows should be emitted.
func (b *Builder) Full() bool { return b.Len() >= MaxRows || b.Rows.Footprint() >= MaxBytes }

// Size returns the size of the batch's columns, including rows that are not selected.
func (b *Batch) Size() (bytes int) {
	for i := range b.Columns {
		bytes += b.Columns[i].Size()
	}
	return bytes
}
