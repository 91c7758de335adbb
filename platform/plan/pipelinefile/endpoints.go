package pipelinefile

import (
	"fmt"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/platform/base/duration"
	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
)

func (r *reader) endpoints(n *yaml.Node) (all []pipelinespec.Endpoint) {
	seen := map[string]bool{}
	r.each(n, "endpoints", func(name pipelinespec.Text, n *yaml.Node) {
		if seen[name.Value] {
			r.add(n, fmt.Sprintf("duplicate endpoint %q", name.Value), "remove one of them")
		}
		seen[name.Value] = true
		all = append(all, pipelinespec.Endpoint{Name: name, Config: r.endpoint(name.Value, n)})
	})
	return all
}

func (r *reader) endpoint(name string, n *yaml.Node) (c endpoint.Config) {
	before := len(r.problems)
	r.fields(n, "endpoint "+name, table{
		"url":         func(n *yaml.Node) { c.URL = r.text(n).Value },
		"headers":     func(n *yaml.Node) { c.Headers = r.endpointHeaders(n) },
		"timeout":     func(n *yaml.Node) { c.TimeoutMs = r.positiveMillis(n) },
		"concurrency": func(n *yaml.Node) { c.Concurrency = r.count(n, 1, endpoint.MaxConcurrency) },
		"rate_limit":  func(n *yaml.Node) { c.RateLimit = r.rateLimit(n) },
		"retry": func(n *yaml.Node) {
			r.fields(n, "retry", table{
				"attempts": func(n *yaml.Node) { c.Attempts = r.count(n, 1, endpoint.MaxAttempts) },
				"timeout":  func(n *yaml.Node) { c.RetryTimeoutMs = r.positiveMillis(n) },
			})
		},
		"wait_for_checkpoint": func(n *yaml.Node) { c.SendUncommitted = !r.flag(n) },
		"aws":                 func(n *yaml.Node) { c.AWS = r.awsSigning(n) },
		"oauth":               func(n *yaml.Node) { c.OAuth = r.oauth(n) },
		"unredacted_secrets": func(n *yaml.Node) {
			for _, name := range r.texts(n) {
				c.UnredactedSecrets = append(c.UnredactedSecrets, name.Value)
			}
		},
		"tls": func(n *yaml.Node) {
			r.fields(n, "tls", table{
				"ca":              func(n *yaml.Node) { c.CA = r.text(n).Value },
				"certificate":     func(n *yaml.Node) { c.Certificate = r.text(n).Value },
				"certificate_key": func(n *yaml.Node) { c.CertificateKey = r.text(n).Value },
			})
		},
	})
	if c.URL == "" && len(r.problems) == before {
		r.add(n, fmt.Sprintf("endpoint %s is missing the 'url' field", name), "add url: https://HOST/PATH")
	}
	return c
}

func (r *reader) awsSigning(n *yaml.Node) (a endpoint.AWS) {
	before := len(r.problems)
	r.fields(n, "aws", table{
		"service":       func(n *yaml.Node) { a.Service = r.text(n).Value },
		"region":        func(n *yaml.Node) { a.Region = r.text(n).Value },
		"access_key":    func(n *yaml.Node) { a.AccessKey = r.text(n).Value },
		"secret_key":    func(n *yaml.Node) { a.SecretKey = r.text(n).Value },
		"session_token": func(n *yaml.Node) { a.SessionToken = r.text(n).Value },
		"instance_role": func(n *yaml.Node) { a.InstanceRole = r.flag(n) },
	})
	if a.Service == "" && len(r.problems) == before {
		r.add(n, "aws is missing the 'service' field", "add the signing name of the service, such as lambda or execute-api")
	}
	return a
}

func (r *reader) oauth(n *yaml.Node) (o endpoint.OAuth) {
	before := len(r.problems)
	r.fields(n, "oauth", table{
		"token_url":     func(n *yaml.Node) { o.TokenURL = r.text(n).Value },
		"client_id":     func(n *yaml.Node) { o.ClientID = r.text(n).Value },
		"client_secret": func(n *yaml.Node) { o.ClientSecret = r.text(n).Value },
		"scope":         func(n *yaml.Node) { o.Scope = r.text(n).Value },
		"audience":      func(n *yaml.Node) { o.Audience = r.text(n).Value },
		"ca":            func(n *yaml.Node) { o.CA = r.text(n).Value },
	})
	if o.TokenURL == "" && len(r.problems) == before {
		r.add(n, "oauth is missing the 'token_url' field", "add the URL of the token endpoint")
	}
	return o
}

func (r *reader) endpointHeaders(n *yaml.Node) map[string]string {
	if n = resolve(n); n.Kind != yaml.MappingNode {
		r.add(n, "headers must be a mapping, found "+kindName(n), "")
		return nil
	}
	headers, seen := map[string]string{}, map[string]bool{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		name := r.text(n.Content[i]).Value
		if seen[strings.ToLower(name)] {
			r.add(n.Content[i], fmt.Sprintf("duplicate header %q", name), "remove one of them")
		}
		headers[name], seen[strings.ToLower(name)] = r.text(n.Content[i+1]).Value, true
	}
	return headers
}

func (r *reader) positiveMillis(n *yaml.Node) int64 {
	t := r.text(n)
	d, err := duration.Parse(t.Value)
	if err != nil || d < time.Millisecond {
		r.add(n, fmt.Sprintf("invalid duration %q", t.Value), "use a value such as 500ms, 10s or 5m")
	}
	return d.Milliseconds()
}

func (r *reader) rateLimit(n *yaml.Node) float64 {
	t := r.text(n)
	rate, ok := pipelinespec.ParseRateLimit(t.Value)
	if !ok {
		r.add(n, fmt.Sprintf("invalid rate limit %q", t.Value), "use a value such as 100/s, 600/m or 1000/h")
	}
	return rate
}
