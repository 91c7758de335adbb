// Package ballast prevents repeated garbage collections while packages are initialized.
//
// Go first collects at 4 MiB, and initialization allocates three times that. A block that is never written raises the
// threshold without using physical memory. This package has no dependencies, so it is initialized before the large
// libraries; importing runtime/debug would move it after them.
package ballast

var blocks = [][]byte{make([]byte, 24<<20)}

// Release lets the next collection free the block.
func Release() { blocks[0] = nil }
