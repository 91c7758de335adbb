// Package tlsoptions defines the TLS options that connectors share: the CA certificates and the client certificate.
package tlsoptions

import (
	"crypto/tls"
	"crypto/x509"
	"strings"

	"github.com/weirstream/weir/platform/record/connector"
)

// Fields lists the options.
var Fields = []connector.Field{
	{Name: "ca", Type: connector.Text, Role: connector.RoleAccess, Doc: "The CA certificates, in PEM format, used to verify the server's TLS certificate. By default, the system's trusted CAs are used."},
	{Name: "certificate", Type: connector.Text, Role: connector.RoleAccess, Doc: "The TLS client certificate in PEM format, followed by any intermediate certificates."},
	{Name: "certificate_key", Type: connector.Secret, Role: connector.RoleAccess, Doc: "The private key of the client certificate, in PEM format."},
}

// hidden is the prefix of an unresolved secret reference. The planner sees such values.
const hidden = "${secret:"

// Config returns the TLS configuration that the options describe.
func Config(spec connector.Spec, v connector.Values) (*tls.Config, error) {
	return PrefixedConfig(spec, v, "")
}

// PrefixedFields returns Fields for a connector's second server, with a prefix on each name and a sentence that names the server.
func PrefixedFields(prefix, server string) []connector.Field {
	fields := make([]connector.Field, len(Fields))
	for i, f := range Fields {
		f.Name, f.Also, f.Doc = prefix+f.Name, nil, f.Doc+" "+server
		fields[i] = f
	}
	return fields
}

// PrefixedConfig reads the options of PrefixedFields.
func PrefixedConfig(spec connector.Spec, v connector.Values, prefix string) (*tls.Config, error) {
	cfg := &tls.Config{MinVersion: tls.VersionTLS12}
	if ca := v.Text(prefix + "ca"); ca != "" && !strings.Contains(ca, hidden) {
		cfg.RootCAs = x509.NewCertPool()
		if !cfg.RootCAs.AppendCertsFromPEM([]byte(ca)) {
			return nil, spec.Fault(prefix+"ca", "no certificate found: expected PEM data starting with -----BEGIN CERTIFICATE-----")
		}
	}
	certificate, key := v.Text(prefix+"certificate"), v.Text(prefix+"certificate_key")
	if (certificate == "") != (key == "") {
		return nil, spec.Fault(prefix+"certificate", "a client certificate and its private key must be set together")
	}
	if certificate != "" && !strings.Contains(certificate+key, hidden) {
		pair, err := tls.X509KeyPair([]byte(certificate), []byte(key))
		if err != nil {
			return nil, spec.Fault(prefix+"certificate", "%v", err)
		}
		cfg.Certificates = []tls.Certificate{pair}
	}
	return cfg, nil
}

// Of is like Config for a URL whose scheme selects TLS. It returns nil if scheme is not the secure one.
func Of(spec connector.Spec, v connector.Values, scheme, secure string) (*tls.Config, error) {
	if scheme == secure {
		return Config(spec, v)
	}
	if v.Has("ca") || v.Has("certificate") {
		return nil, spec.Fault("url", "certificates require TLS, but the URL starts with %s://: use %s://", scheme, secure)
	}
	return nil, nil //nolint:nilnil // connections are plain
}
