package changerow

import "github.com/weirstream/weir/platform/record/batch"

// Keep is the kind of a row that exists but cannot be decoded, between frame.KindMark and frame.KindSweep. It has only a key,
// and protects the stored row from the sweep. A CDC source has no other use for this kind.
const Keep = batch.UpdateBefore
