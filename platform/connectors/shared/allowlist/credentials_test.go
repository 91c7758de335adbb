package allowlist

import (
	"net/netip"
	"testing"
)

func TestCredentialServicesRequireSharedCredentials(t *testing.T) {
	open := &Limits{namespace: "team"}
	protected := open.Protect(&Protected{})
	for address, service := range map[string]bool{"169.254.169.254": true, "::ffff:169.254.169.254": true, "fd00:ec2::254%eth0": true, "10.0.0.1": false} {
		at := netip.MustParseAddr(address) // nothing connects to it
		if protected.deniesCredentialService(at) != service || open.deniesCredentialService(at) || protected.ShareCredentials().deniesCredentialService(at) {
			t.Errorf("%s is classified wrongly", address)
		}
	}
}
