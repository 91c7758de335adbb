package statefunfile

import (
	"net/url"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/connectors/shared/statefun/endpoint"
	"github.com/weirstream/weir/platform/record/functions"
)

// StateFun's two clients, which differ in what they wait for. A v1 endpoint has
// the first, a v2 endpoint that names none the second.
const (
	transportBlocking = "io.statefun.transports.v1/okhttp"
	transportAsync    = "io.statefun.transports.v1/async"
)

// The async client's own times, where its fields stand bare; in a mapping of
// timeouts those of the other count, which are Weir's too.
const (
	asyncCall    = "2m"
	asyncConnect = "20s"
	nestedCall   = "1m"
)

// maxBatch is the most that a pipeline's file may say. A request is full before, as a rule.
const maxBatch = 100_000

// endpoint1 reads a server of functions.
func (c *converter) endpoint1(n *yaml.Node) {
	r := remote{}
	known := c.endpoint(&r)
	known["timeouts"] = func(v *yaml.Node) { c.fields(v, "timeouts", lenient, c.timeouts(&r)) }
	c.fields(n, "an endpoint", lenient, known)
	c.addRemote(n, r)
}

// endpoint2 reads one whose client can be chosen.
func (c *converter) endpoint2(n *yaml.Node) {
	r, kind, nested := remote{}, transportAsync, false
	transport := c.timeouts(&r)
	transport["type"] = func(v *yaml.Node) {
		if kind = c.text(v); kind != transportBlocking && kind != transportAsync {
			c.problem(v, nearest.Suggest(kind, []string{transportBlocking, transportAsync}), "unknown transport %q", kind)
		}
	}
	transport["timeouts"] = func(v *yaml.Node) { nested = true; c.fields(v, "timeouts", lenient, c.timeouts(&r)) }
	transport["trust_cacerts"] = func(v *yaml.Node) { r.TLS.CA = c.path(v) }
	transport["client_cert"] = func(v *yaml.Node) { r.TLS.Cert = c.path(v) }
	transport["client_key"] = func(v *yaml.Node) { r.TLS.Key = c.path(v) }
	transport["client_key_password"] = func(v *yaml.Node) {
		c.problem(v, "write the unencrypted key to a separate file by running openssl pkcs8 -provider legacy -provider default -in KEY -out KEY.plain "+
			"(omit the -provider options for OpenSSL versions earlier than 3)", "password-protected keys are not supported")
	}
	ignored := func(what, instead string) func(*yaml.Node) {
		return func(v *yaml.Node) { c.warn(v, instead, "%s in the transport settings is ignored", what) }
	}
	transport["pool_size"] = ignored("pool_size", "max_in_flight in the pipeline file limits concurrent requests and therefore connections")
	transport["pool_ttl"] = ignored("pool_ttl", "idle connections are closed after one minute")
	transport["payload_max_bytes"] = ignored("payload_max_bytes", "requests are limited to about 4 MiB, and responses to 32 MiB")
	known := c.endpoint(&r)
	known["transport"] = func(v *yaml.Node) { c.fields(v, "transport", lenient, transport) }
	c.fields(n, "an endpoint", lenient, known)
	if kind == transportAsync {
		r.asAsync(nested)
	}
	c.addRemote(n, r)
}

// asAsync gives a server the time that the async client does: it knows no time to
// read or to write, so a function may be as slow as a whole call may.
func (r *remote) asAsync(nested bool) {
	call, connect := asyncCall, asyncConnect
	if nested {
		call, connect = nestedCall, ""
	}
	for _, f := range []struct {
		field     *string
		otherwise string
	}{{&r.CallTimeout, call}, {&r.ConnectTimeout, connect}} {
		if *f.field == "" {
			*f.field = f.otherwise
		}
	}
	for _, f := range []*string{&r.WriteTimeout, &r.ReadTimeout} {
		if *f == "" {
			*f = r.CallTimeout
		}
	}
}

func (c *converter) endpoint(r *remote) table {
	return table{
		"functions": func(v *yaml.Node) {
			pattern := c.text(v)
			if err := functions.CheckPattern(pattern); err != nil && pattern != "" {
				c.problem(v, "", "%v", err)
			}
			c.once(v, "functions", pattern)
			r.Types = []string{pattern}
		},
		"urlPathTemplate":     func(v *yaml.Node) { r.URL, r.at = c.text(v), v },
		"maxNumBatchRequests": func(v *yaml.Node) { r.MaxBatch = c.batch(v) },
	}
}

func (c *converter) timeouts(r *remote) table {
	return table{
		"call":    func(v *yaml.Node) { r.CallTimeout = c.duration(v) },
		"connect": func(v *yaml.Node) { r.ConnectTimeout = c.duration(v) },
		"write":   func(v *yaml.Node) { r.WriteTimeout = c.duration(v) },
		"read":    func(v *yaml.Node) { r.ReadTimeout = c.duration(v) },
	}
}

// batch reads how many messages a request has; below 1: any number.
func (c *converter) batch(n *yaml.Node) int {
	text := c.text(n)
	v, err := strconv.ParseInt(text, 10, 32)
	if err != nil {
		c.problem(n, "", "invalid message count %q", text)
	}
	if v < 1 || v > maxBatch {
		return maxBatch
	}
	return int(v)
}

// path is that of a file on the workers' machines. It may be written as a URL.
func (c *converter) path(n *yaml.Node) string {
	text := c.text(n)
	scheme, rest, found := strings.Cut(text, ":")
	switch {
	case !found || strings.Contains(scheme, "/"):
		return text
	case strings.EqualFold(scheme, "classpath"):
		c.problem(n, "copy the file to the worker machines and specify its path", "cannot load %s: classpath resources are not supported", text)
	case !strings.EqualFold(scheme, "file"):
		c.problem(n, "copy the file to the worker machines and specify its path", "cannot load %s: remote URLs are not supported", text)
	default:
		if u, err := url.Parse(text); err == nil && u.Path != "" && (u.Host == "" || u.Host == "localhost") {
			return u.Path
		}
		return rest // relative, as it stands
	}
	return ""
}

func (c *converter) addRemote(n *yaml.Node, r remote) {
	if len(r.Types) == 0 || r.URL == "" {
		c.problem(n, "", "the endpoint requires the fields 'functions' and 'urlPathTemplate'")
		return
	}
	if err := (endpoint.Config{URL: r.URL, CAFile: r.TLS.CA, CertFile: r.TLS.Cert, KeyFile: r.TLS.Key}).Check(); err != nil {
		c.problem(r.at, "", "%v", err)
	}
	c.file.Functions.Remote = append(c.file.Functions.Remote, r)
}
