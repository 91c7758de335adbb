package kafka

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	clientoauth "github.com/weirstream/weir/platform/connectors/shared/oauth"
	"github.com/weirstream/weir/platform/store/blob/awsconfig"
)

// The SASL mechanisms.
const (
	Plain       = "PLAIN"
	Scram256    = "SCRAM-SHA-256"
	Scram512    = "SCRAM-SHA-512"
	OAuthBearer = "OAUTHBEARER"
	MSKIAM      = "AWS_MSK_IAM"
	GSSAPI      = "GSSAPI"
)

// OAuth configures OAUTHBEARER. With a token server, the cluster's Username and Password are the client ID and secret.
type OAuth struct {
	TLS         *tls.Config // for the token server; nil uses the system's CA certificates
	Token       string      // a fixed token, or empty
	TokenFile   string
	TokenServer string
	Scopes      []string
	Extensions  map[string]string
}

// AWSKeys configures AWS_MSK_IAM. Without an ID, the server's own AWS credentials are used.
type AWSKeys struct{ ID, Secret, Session, Role string }

func (c Cluster) mechanism() (sasl.Mechanism, error) {
	switch c.Mechanism {
	case Plain:
		return plain.Auth{User: c.Username, Pass: c.Password}.AsMechanism(), nil
	case Scram256:
		return scram.Auth{User: c.Username, Pass: c.Password}.AsSha256Mechanism(), nil
	case Scram512:
		return scram.Auth{User: c.Username, Pass: c.Password}.AsSha512Mechanism(), nil
	case OAuthBearer:
		return c.oauthMechanism(), nil
	case MSKIAM:
		return c.iamMechanism()
	case GSSAPI:
		return c.Kerberos.mechanism(), nil
	}
	return nil, fmt.Errorf("unknown SASL mechanism %q: expected %s, %s, %s, %s, %s or %s", c.Mechanism, Plain, Scram256, Scram512, OAuthBearer, MSKIAM, GSSAPI)
}

// oauthMechanism uses the fixed token or the token file, or obtains tokens with the client credentials grant.
func (c Cluster) oauthMechanism() sasl.Mechanism {
	if c.OAuth.Token != "" {
		return oauth.Auth{Token: c.OAuth.Token, Extensions: c.OAuth.Extensions}.AsMechanism()
	}
	if c.OAuth.TokenFile != "" {
		return oauth.Oauth(func(context.Context) (oauth.Auth, error) {
			token, err := c.readToken()
			return oauth.Auth{Token: token, Extensions: c.OAuth.Extensions}, err
		})
	}
	tokens := clientoauth.NewSource(clientoauth.Grant{
		TokenURL: c.OAuth.TokenServer, ClientID: c.Username, ClientSecret: c.Password, Scope: strings.Join(c.OAuth.Scopes, " "),
		RequireExpiry: true, Client: clientoauth.NewClient(c.Dial, c.Proxy, c.OAuth.TLS),
	})
	return oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		token, err := tokens.Token(ctx)
		if err != nil {
			return oauth.Auth{}, fmt.Errorf("cannot get an OAuth token: %w", err)
		}
		return oauth.Auth{Token: token, Extensions: c.OAuth.Extensions}, nil
	})
}

// maxTokenBytes limits the size of a token file.
const maxTokenBytes = 64 << 10

func (c Cluster) readToken() (string, error) {
	f, err := c.Files.Open(c.OAuth.TokenFile)
	if err != nil {
		return "", fmt.Errorf("cannot read the OAuth token: %w", err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxTokenBytes+1))
	if err != nil {
		return "", fmt.Errorf("cannot read the OAuth token: %w", err)
	}
	if fields := strings.Fields(string(text)); len(fields) == 1 && len(text) <= maxTokenBytes {
		return fields[0], nil
	}
	return "", fmt.Errorf("%s must contain one OAuth token of at most %d KiB", c.OAuth.TokenFile, maxTokenBytes>>10)
}

// iamMechanism authenticates to Amazon MSK. The signing region comes from the broker's host name, or from AWS_REGION.
func (c Cluster) iamMechanism() (sasl.Mechanism, error) {
	cfg, err := awsconfig.Load(context.Background(), awsconfig.Options{KeyID: c.AWS.ID, Secret: c.AWS.Secret, Session: c.AWS.Session, Role: c.AWS.Role, Dial: c.Dial, Proxy: c.Proxy})
	if err != nil {
		return nil, err
	}
	return aws.ManagedStreamingIAM(func(ctx context.Context) (aws.Auth, error) {
		keys, err := cfg.Keys(ctx)
		return aws.Auth{AccessKey: keys.AccessKeyID, SecretKey: keys.SecretAccessKey, SessionToken: keys.SessionToken, UserAgent: "weir"}, err
	}), nil
}
