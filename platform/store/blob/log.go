package blob

import "strings"

// MaxLogBytes is the size of the largest object in the checkpoint log. It equals one part of a multipart upload, so
// larger objects cause no more requests per byte than they would if checkpoints were rare.
const MaxLogBytes = 8 << 20

const logSuffix = ".log"

// LogName returns the name that an object has if it is stored in the checkpoint log; see package tierblob.
func LogName(name string) string { return name + logSuffix }

// InLog reports whether a name is that of an object in the checkpoint log.
func InLog(name string) bool { return strings.HasSuffix(name, logSuffix) }
