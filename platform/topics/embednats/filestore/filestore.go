// Package filestore contains, with its subpackages, what Weir knows about JetStream's private files and fields. NATS can change
// them in any release, so Weir runs only with the version that they were tested against.
package filestore

import (
	"fmt"

	"github.com/nats-io/nats-server/v2/server"
)

// testedVersion is the version of NATS with which the tasks test:go, chaos:power and test:compat have passed.
const testedVersion = "2.15.4"

// The names in JetStream's directory:
//
//	ACCOUNT/streams/STREAM/msgs/N.blk
//	ACCOUNT/streams/STREAM/msgs/index.db
//	ACCOUNT/streams/STREAM/obs/CONSUMER/
const (
	StreamsDir   = "streams"
	BlocksDir    = "msgs"
	ConsumersDir = "obs"
	// IndexFile is a summary that JetStream rebuilds from the blocks if it is missing, so its creation requires no sync.
	IndexFile = "index.db"
)

// CheckVersion returns an error if the program was built with another version of NATS.
func CheckVersion() error { return checkVersion(server.VERSION) }

func checkVersion(version string) error {
	if version != testedVersion {
		return fmt.Errorf("this program was built with nats-server %s, but Weir supports only the storage format of %s; "+
			"run go get github.com/nats-io/nats-server/v2@v%[2]s, and build it again", version, testedVersion)
	}
	return nil
}
