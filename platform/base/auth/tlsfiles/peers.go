package tlsfiles

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"slices"
)

// SetClusterNames sets the host names by which this process identifies its controllers. IP addresses are ignored. Call
// it before the first connection.
func (k *Keeper) SetClusterNames(hosts ...string) {
	k.clusterNames = slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return host == "" || net.ParseIP(host) != nil })
}

// PeerConfig is ClientConfig for a connection to a host. If the host is an IP address, a certificate for one of the
// cluster names is accepted too, because the addresses of pods are unknown when their certificate is issued. The holder
// of such a certificate could already act as a controller, so this trusts nobody new.
func (k *Keeper) PeerConfig(host string, alpn ...string) *tls.Config {
	config := k.ClientConfig(alpn...)
	if len(k.clusterNames) == 0 || net.ParseIP(host) == nil {
		return config
	}
	roots := config.RootCAs
	config.InsecureSkipVerify = true // VerifyConnection replaces the check, which supports only one name
	config.VerifyConnection = func(state tls.ConnectionState) error {
		leaf := state.PeerCertificates[0] // never empty on a client
		options := x509.VerifyOptions{DNSName: host, Roots: roots, Intermediates: x509.NewCertPool()}
		for _, name := range k.clusterNames {
			if leaf.VerifyHostname(name) == nil {
				options.DNSName = name
			}
		}
		for _, c := range state.PeerCertificates[1:] {
			options.Intermediates.AddCert(c)
		}
		if _, err := leaf.Verify(options); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
		}
		return nil
	}
	return config
}
