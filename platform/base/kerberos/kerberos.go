// Package kerberos obtains and renews Kerberos tickets. ADR 185 explains the design.
package kerberos

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/jcmturner/gokrb5/v8/client"
	"github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/credentials"
	"github.com/jcmturner/gokrb5/v8/iana/nametype"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

const (
	dialTimeout = 5 * time.Second
	// maxReuse limits how long a login keeps its KDC, its keys and the decision of the allowlist.
	maxReuse = 5 * time.Minute
)

// Login provides the tickets of one identity. It renews them on demand, so it does not have to be closed. It is safe for
// concurrent use.
type Login struct {
	Identity
	// Dial must be able to connect to a KDC before that KDC is used.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// CrossRealm also allows the KDCs of the other realms in krb5.conf, which Dial does not check.
	CrossRealm bool

	mu              sync.Mutex
	client          *client.Client
	renewAt, expiry time.Time
}

// Client returns a client with a valid ticket-granting ticket. Call it for each new connection. If a renewal fails, the
// previous ticket is used until it expires.
func (l *Login) Client(ctx context.Context) (*client.Client, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Now().Before(l.renewAt) {
		return l.client, nil
	}
	if err := l.renew(ctx); err != nil && !time.Now().Before(l.expiry) {
		return nil, fmt.Errorf("cannot log in to Kerberos: %w", err)
	}
	l.renewAt = time.Now().Add(min(time.Until(l.expiry)/2, maxReuse))
	return l.client, nil
}

func (l *Login) renew(ctx context.Context) error {
	obtain := l.requestTicket
	if l.Keytab == nil && l.KeytabFile == "" {
		obtain = l.cachedTicket
	}
	cache, conf, err := obtain(ctx)
	if err != nil {
		return err
	}
	ticket, ok := cache.GetEntry(types.NewPrincipalName(nametype.KRB_NT_SRV_INST, "krbtgt/"+cache.GetClientRealm()))
	if !ok || !time.Now().Before(ticket.EndTime) {
		return errors.New("the ticket-granting ticket is missing or has expired; run kinit, or check the clock")
	}
	next, err := client.NewFromCCache(cache, conf)
	if err == nil {
		l.client, l.expiry = next, ticket.EndTime
	}
	return err
}

func (l *Login) cachedTicket(ctx context.Context) (*credentials.CCache, *config.Config, error) {
	cache, err := l.readCache()
	if err != nil {
		return nil, nil, err
	}
	conf, err := l.configure(ctx, cache.GetClientRealm())
	return cache, conf, err
}

// requestTicket logs in with the keytab. The library's Login would start a goroutine that keeps using the same keys and KDC.
func (l *Login) requestTicket(ctx context.Context) (*credentials.CCache, *config.Config, error) {
	keys, principal, err := l.readKeytab()
	if err != nil {
		return nil, nil, err
	}
	name, realm := types.ParseSPNString(principal)
	conf, err := l.configure(ctx, realm)
	if err != nil {
		return nil, nil, err
	}
	conf.LibDefaults.DefaultTktEnctypeIDs = slices.DeleteFunc(conf.LibDefaults.DefaultTktEnctypeIDs, func(encryption int32) bool {
		_, _, err := keys.GetEncryptionKey(name, realm, 0, encryption)
		return err != nil // the KDC must not choose a key that the keytab lacks
	})
	request, err := messages.NewASReqForTGT(realm, conf, name)
	if err != nil {
		return nil, nil, err
	}
	reply, err := client.NewWithKeytab(name.PrincipalNameString(), realm, keys, conf, client.DisablePAFXFAST(true)).ASExchange(realm, request, 0)
	if err != nil {
		return nil, nil, fmt.Errorf("principal %q: %w", principal, err)
	}
	granted := reply.DecryptedEncPart
	ticket := &credentials.Credential{Key: granted.Key, AuthTime: granted.AuthTime, StartTime: granted.StartTime, EndTime: granted.EndTime}
	ticket.Server.Realm, ticket.Server.PrincipalName = realm, reply.Ticket.SName
	ticket.Ticket, err = reply.Ticket.Marshal()
	cache := &credentials.CCache{Credentials: []*credentials.Credential{ticket}}
	cache.DefaultPrincipal.Realm, cache.DefaultPrincipal.PrincipalName = realm, name
	return cache, conf, err
}

// configure reads krb5.conf. The library opens its own connections, so the result lists only the IP address of a KDC that
// Dial has reached. DNS discovery is disabled, because it would let the author of a keytab choose the KDC.
func (l *Login) configure(ctx context.Context, realm string) (*config.Config, error) {
	path := ConfigFile(os.Getenv)
	conf, err := config.Load(path)
	if err != nil && !errors.As(err, new(config.UnsupportedDirective)) {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	conf.LibDefaults.DNSLookupKDC, conf.LibDefaults.RenewLifetime = false, 0
	conf.LibDefaults.UDPPreferenceLimit = 1 // TCP only
	at := slices.IndexFunc(conf.Realms, func(r config.Realm) bool { return r.Realm == realm && len(r.KDC) > 0 })
	if at < 0 {
		return nil, fmt.Errorf("%s lists no KDC for realm %q", path, realm)
	}
	kdc, err := l.firstReachable(ctx, conf.Realms[at].KDC)
	if err != nil {
		return nil, fmt.Errorf("cannot connect to a KDC of realm %q: %w", realm, err)
	}
	others := slices.DeleteFunc(conf.Realms, func(r config.Realm) bool { return r.Realm == realm || !l.CrossRealm })
	conf.Realms = append(others, config.Realm{Realm: realm, KDC: []string{kdc}})
	return conf, nil
}

func (l *Login) firstReachable(ctx context.Context, addresses []string) (string, error) {
	var failures error
	for _, address := range addresses {
		dialing, cancel := context.WithTimeout(ctx, dialTimeout)
		conn, err := l.Dial(dialing, "tcp", address)
		cancel()
		if err == nil {
			return conn.RemoteAddr().String(), conn.Close()
		}
		failures = errors.Join(failures, err)
	}
	return "", failures
}
