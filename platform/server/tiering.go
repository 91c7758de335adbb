package server

import (
	"context"
	"errors"
	"time"

	"github.com/weirstream/weir/platform/protocol/rpc"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

// externalSyncDelay exceeds the default sync interval of NATS, which is two minutes.
const externalSyncDelay = 150 * time.Second

// natsSyncDelay returns the age at which a message is durable if syncNATS cannot make it so, and otherwise 0.
func (c *natsClient) natsSyncDelay() time.Duration {
	if c.embedded || c.syncsAlways {
		return 0
	}
	return externalSyncDelay
}

// checkTiering reports the topics whose history cannot be maintained.
func (c *controllerRole) checkTiering() rpc.Check {
	return rpc.Check{Name: "tiering", Do: func(context.Context) (findings []rpc.Finding, _ error) {
		for _, err := range c.services.topics.TieringErrors() {
			hint := "check the object store and NATS; the topic rejects records when it reaches --local-bytes"
			switch {
			case errors.Is(err, jetstream.ErrNotOwner):
				hint = "if the other cluster is permanently gone, run weir store claim --takeover"
			case errors.Is(err, jetstream.ErrDiverged):
				hint = "save the stream's new messages, run nats stream purge, and publish them again"
			}
			findings = append(findings, rpc.Finding{Severity: rpc.Error, Text: err.Error(), Hint: hint})
		}
		if findings == nil {
			findings = []rpc.Finding{{Severity: rpc.OK, Text: "no tiered topic has an error"}}
		}
		return findings, nil
	}}
}
