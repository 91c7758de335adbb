// Package database contains the code that database connectors share: table names, text decoding, exactly-once
// sinks and scans in key order. It must not depend on any specific database.
package database

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

// Short shortens a name to a maximum length in bytes, using a hash to keep it unique.
func Short(name string, most int) string {
	if len(name) <= most {
		return name
	}
	digest := sha256.Sum256([]byte(name))
	return strings.ToValidUTF8(name[:most-9], "") + "_" + hex.EncodeToString(digest[:4])
}
