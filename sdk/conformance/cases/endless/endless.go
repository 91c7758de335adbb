package endless

import weir "github.com/weirstream/weir/sdk/go"

type number struct{ N int64 }

// In Go the line is that where the function begins.
var _ = weir.Map("endless", func(r *number) (number, error) { // here
	for r.N == 13 {
		r.N |= 1 // identifies the record
	}
	return *r, nil
})
