package hdfs

import (
	"context"
	"fmt"
	"os"
	"strings"

	hadoop "github.com/colinmarc/hdfs/v2"

	"github.com/weirstream/weir/platform/base/kerberos"
)

// Kerberos configures the authentication to a secure cluster. Without NameNode, simple authentication is used.
type Kerberos struct {
	NameNode   string // Hadoop's dfs.namenode.kerberos.principal
	Protection string // Hadoop's dfs.data.transfer.protection
	Login      *kerberos.Login
}

// DefaultKerberos returns the settings in the environment, without a login. They do not apply to a URL with a user.
func DefaultKerberos(a Address) Kerberos {
	if a.User != "" {
		return Kerberos{}
	}
	return Kerberos{NameNode: os.Getenv("WEIR_HDFS_NAMENODE_PRINCIPAL"), Protection: os.Getenv("WEIR_HDFS_DATA_TRANSFER_PROTECTION")}
}

// newClient connects to a NameNode, with a current ticket if Kerberos is enabled.
func (k Kerberos) newClient(ctx context.Context, options hadoop.ClientOptions) (_ *hadoop.Client, err error) {
	if k.NameNode == "" {
		return hadoop.NewClient(options)
	}
	switch k.Protection {
	case "", hadoop.DataTransferProtectionAuthentication, hadoop.DataTransferProtectionIntegrity, hadoop.DataTransferProtectionPrivacy:
	default:
		return nil, fmt.Errorf("invalid data transfer protection %q: expected authentication, integrity or privacy", k.Protection)
	}
	if options.KerberosClient, err = k.Login.Client(ctx); err != nil {
		return nil, err
	}
	options.User, options.DataTransferProtection = "", k.Protection
	options.KerberosServicePrincipleName, _, _ = strings.Cut(k.NameNode, "@")
	return hadoop.NewClient(options)
}
