//go:build !light

package bucket

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/platform/store/blob/awsconfig"
)

// loadAmazon resolves the region, the endpoint and the credentials with the AWS SDK.
func loadAmazon(ctx context.Context, s *amazonSettings, access Access, limits Limits) (amazonDefaults, error) {
	cfg, err := awsconfig.Load(ctx, awsconfig.Options{
		Region: s.region, Profile: s.profile, Role: s.role, FIPS: s.fips, Dial: limits.Dial, Proxy: limits.Proxy,
		KeyID: access.KeyID, Secret: access.Secret, Session: access.Session, Anonymous: access.Anonymous,
	})
	if err != nil {
		return amazonDefaults{}, err
	}
	found := amazonDefaults{keys: func(ctx context.Context) (amazonKeys, error) {
		keys, err := cfg.Keys(ctx)
		if awsconfig.Denied(err) {
			err = fmt.Errorf("%w: %w", errDenied, err)
		}
		return amazonKeys{keys.AccessKeyID, keys.SecretAccessKey, keys.SessionToken}, err
	}}
	if cfg.RegionKnown {
		found.region = cfg.Region
	}
	if cfg.BaseEndpoint != nil {
		found.endpoint = *cfg.BaseEndpoint
	}
	return found, nil
}
