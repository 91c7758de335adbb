package allowlist

import (
	"net/netip"
	"slices"
)

// credentialServices are the addresses at which clouds give a machine's or container's credentials to any local client.
var credentialServices = []netip.Addr{
	netip.MustParseAddr("169.254.169.254"), // AWS, Google Cloud and Azure
	netip.MustParseAddr("169.254.170.2"),   // ECS
	netip.MustParseAddr("169.254.170.23"),  // EKS
	netip.MustParseAddr("fd00:ec2::254"),
	netip.MustParseAddr("fd00:ec2::23"),
	netip.MustParseAddr("fd20:ce::254"),
	netip.MustParseAddr("100.100.100.200"), // Alibaba Cloud
}

// ShareCredentials returns a copy of the limits that lets the namespace use the server's own credentials.
func (l *Limits) ShareCredentials() *Limits {
	shared := *l
	shared.sharesCredentials = true
	return &shared
}

// DeniesServerCredentials reports whether connectors must bring their own credentials.
func (l *Limits) DeniesServerCredentials() bool {
	return l != nil && !l.sharesCredentials && (l.hosts != "" || l.folders != "" || l.protected != nil)
}

// deniesCredentialService reports whether a connection to an address would bypass DeniesServerCredentials.
func (l *Limits) deniesCredentialService(at netip.Addr) bool {
	return l.protected != nil && !l.sharesCredentials && slices.Contains(credentialServices, at.Unmap().WithZone(""))
}
