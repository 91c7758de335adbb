package embednats

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/topics/jsdomain"
)

const apiPrefix = "$JS.API."

// Permission is a NATS permission, with subjects that are used to test it.
type Permission struct {
	Subscribe bool   // false means publish
	Pattern   string // as written in the NATS server's configuration
	Purpose   string
	Probes    []string // publishing an empty message to them has no effect
}

func (p Permission) String() string {
	if p.Subscribe {
		return "subscribe to " + p.Pattern
	}
	return "publish to " + p.Pattern
}

// RequiredPermissions lists the permissions that Weir's user requires on an external NATS server. No stream has the
// name or the subjects that the probes use.
var RequiredPermissions = []Permission{
	{Pattern: "$JS.API.>", Purpose: "managing and reading streams", Probes: []string{
		"$JS.API.INFO", "$JS.API.STREAM.NAMES", "$JS.API.STREAM.LIST", "$JS.API.STREAM.INFO.WEIR_+", "$JS.API.STREAM.CREATE.WEIR_+", "$JS.API.STREAM.UPDATE.WEIR_+",
		"$JS.API.STREAM.DELETE.WEIR_+", "$JS.API.STREAM.PURGE.WEIR_+", "$JS.API.STREAM.MSG.GET.WEIR_+", "$JS.API.DIRECT.GET.WEIR_+",
		"$JS.API.CONSUMER.CREATE.WEIR_+.probe", "$JS.API.CONSUMER.DELETE.WEIR_+.probe", "$JS.API.CONSUMER.MSG.NEXT.WEIR_+.probe",
	}},
	{Pattern: "weir.>", Purpose: "writing topics and function replies", Probes: []string{"weir.probe", "weir.t.+.+.0.r", "weir.reply.+"}},
	{Pattern: "_weir.>", Purpose: "coordination between source tasks", Probes: []string{"_weir.probe", "_weir.history.+", "_weir.taken.+"}},
	{Pattern: diskSubject, Purpose: "checking that writes are durable", Probes: []string{diskSubject}},
	{Subscribe: true, Pattern: "_INBOX.>", Purpose: "receiving replies and records", Probes: []string{"_INBOX.probe.*"}},
	{Subscribe: true, Pattern: "weir.>", Purpose: "function replies and waking sleeping pipelines", Probes: []string{"weir.t.+.+.>", "weir.reply.+"}},
	{Subscribe: true, Pattern: "_weir.>", Purpose: "coordination between source tasks", Probes: []string{"_weir.probe", "_weir.history.+", "_weir.taken.+"}},
}

// inDomain returns the permission as it is required for the connection's JetStream domain. A server maps the API subjects
// of its own domain to $JS.API before it checks permissions, so only a remote domain requires other permissions.
func (p Permission) inDomain(nc *nats.Conn) Permission {
	calls, api := strings.CutPrefix(p.Pattern, apiPrefix)
	if !api || !jsdomain.Remote(nc) {
		return p
	}
	p.Pattern, p.Probes = jsdomain.Subject(nc, calls), slices.Clone(p.Probes)
	for i, probe := range p.Probes {
		p.Probes[i] = jsdomain.Subject(nc, strings.TrimPrefix(probe, apiPrefix))
	}
	return p
}

// MissingPermissions tries each permission and returns those that the server denies. Nothing else may use the
// connection, because NATS reports a violation only as the connection's last error. ctx must have a deadline.
func MissingPermissions(ctx context.Context, nc *nats.Conn, permissions []Permission) ([]Permission, error) {
	var missing []Permission
	for _, p := range permissions {
		p = p.inDomain(nc)
		before := nc.LastError()
		err := p.try(nc)
		if err == nil {
			err = nc.FlushWithContext(ctx)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", p, err)
		}
		if last := nc.LastError(); errors.Is(last, nats.ErrPermissionViolation) && !errors.Is(last, before) {
			missing = append(missing, p)
		}
	}
	return missing, nil
}

func (p Permission) try(nc *nats.Conn) error {
	for _, subject := range p.Probes {
		if !p.Subscribe {
			if err := nc.Publish(subject, nil); err != nil {
				return err
			}
			continue
		}
		sub, err := nc.SubscribeSync(subject)
		if err == nil {
			err = sub.Unsubscribe()
		}
		if err != nil {
			return err
		}
	}
	return nil
}
