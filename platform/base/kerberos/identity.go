package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/jcmturner/gokrb5/v8/credentials"
	"github.com/jcmturner/gokrb5/v8/keytab"
)

// maxFileBytes limits the size of a keytab or ticket cache.
const maxFileBytes = 4 << 20

// Identity is a principal and its credentials. The first of Keytab, KeytabFile and CacheFile that is set applies.
type Identity struct {
	Principal  string // NAME[@REALM]; empty selects the first principal of the credentials
	Keytab     []byte
	KeytabFile string
	CacheFile  string
	Open       func(path string) (*os.File, error)
}

// ProcessIdentity returns the identity that the environment configures for this process.
func ProcessIdentity(getenv func(string) string) Identity {
	return Identity{
		Principal: getenv("WEIR_KERBEROS_PRINCIPAL"), KeytabFile: getenv("WEIR_KERBEROS_KEYTAB"), Open: os.Open,
		CacheFile: cmp.Or(strings.TrimPrefix(getenv("KRB5CCNAME"), "FILE:"), fmt.Sprint("/tmp/krb5cc_", os.Getuid())),
	}
}

// ConfigFile returns the path of krb5.conf.
func ConfigFile(getenv func(string) string) string {
	return cmp.Or(getenv("KRB5_CONFIG"), "/etc/krb5.conf")
}

// KeytabPrincipal returns the principal that logs in with the keytab.
func (id Identity) KeytabPrincipal() (string, error) {
	_, principal, err := id.readKeytab()
	return principal, err
}

func (id Identity) readKeytab() (keys *keytab.Keytab, principal string, err error) {
	content := id.Keytab
	if content == nil {
		if content, err = id.read(id.KeytabFile); err != nil {
			return nil, "", fmt.Errorf("cannot read the keytab: %w", err)
		}
	}
	if keys = keytab.New(); !parses(keys.Unmarshal, content) || len(keys.Entries) == 0 {
		return nil, "", errors.New("the keytab is invalid or empty")
	}
	for _, entry := range keys.Entries {
		if principal = entry.Principal.String(); id.matches(principal) {
			return keys, principal, nil
		}
	}
	return nil, "", fmt.Errorf("the keytab contains no key for principal %q", id.Principal)
}

func (id Identity) readCache() (*credentials.CCache, error) {
	content, err := id.read(id.CacheFile)
	if err != nil {
		return nil, fmt.Errorf("no keytab is configured, and the ticket cache is not a readable file: %w", err)
	}
	cache := new(credentials.CCache)
	if !parses(cache.Unmarshal, content) {
		return nil, fmt.Errorf("the ticket cache %s is invalid", id.CacheFile)
	}
	if owner := cache.GetClientPrincipalName().PrincipalNameString() + "@" + cache.GetClientRealm(); !id.matches(owner) {
		return nil, fmt.Errorf("the ticket cache %s belongs to %q, expected %q", id.CacheFile, owner, id.Principal)
	}
	return cache, nil
}

func (id Identity) matches(principal string) bool {
	return id.Principal == "" || principal == id.Principal || strings.HasPrefix(principal, id.Principal+"@")
}

func (id Identity) read(path string) ([]byte, error) {
	f, err := id.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if len(content) > maxFileBytes {
		return nil, fmt.Errorf("%s is larger than %d MiB", path, maxFileBytes>>20)
	}
	return content, err
}

// parses reports whether a parser of the library accepts content. Its errors quote the keys, and truncated input can
// make it panic.
func parses(unmarshal func([]byte) error, content []byte) (ok bool) {
	defer func() { _ = recover() }()
	return unmarshal(content) == nil
}
