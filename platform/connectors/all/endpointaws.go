//go:build !light

package all

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob/awsconfig"
)

func awsSigner(ctx context.Context, env connector.Env, aws endpoint.AWS) (endpoint.Signer, error) {
	if env.Guest && aws.AccessKey == "" {
		return nil, errors.New("a namespace that is not listed in --share-credentials cannot use the server's AWS credentials: set an access key and a secret key")
	}
	config, err := awsconfig.Load(ctx, awsconfig.Options{
		Region: aws.Region, KeyID: aws.AccessKey, Secret: aws.SecretKey, Session: aws.SessionToken,
		NoMachineRole: !aws.InstanceRole, Dial: env.Dial, Proxy: env.Proxy,
	})
	if err != nil {
		return nil, err
	}
	if !config.RegionKnown {
		return nil, errors.New("no AWS region is configured: set aws.region")
	}
	return func(r *http.Request, body []byte) error {
		digest := sha256.Sum256(body)
		r.Header.Set("X-Amz-Content-Sha256", hex.EncodeToString(digest[:])) // required by S3 and OpenSearch Serverless
		err := config.Sign(r.Context(), aws.Service, r, body, time.Now())
		if awsconfig.Denied(err) {
			return fmt.Errorf("%w: %w", err, connector.ErrPermanent)
		}
		return err
	}, nil
}
