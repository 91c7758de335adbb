//go:build light

package bucket

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"os"
)

// loadAmazon supports only static keys, because light builds do not include the AWS SDK.
func loadAmazon(_ context.Context, s *amazonSettings, access Access, _ Limits) (amazonDefaults, error) {
	keys := amazonKeys{access.KeyID, access.Secret, access.Session}
	if keys.id == "" {
		keys = amazonKeys{os.Getenv("AWS_ACCESS_KEY_ID"), os.Getenv("AWS_SECRET_ACCESS_KEY"), os.Getenv("AWS_SESSION_TOKEN")}
	}
	if s.profile != "" || s.role != "" || keys.id == "" && !access.Anonymous {
		return amazonDefaults{}, errors.New("AWS profiles and roles are not available in a build with -tags light: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or build without the tag")
	}
	return amazonDefaults{
		region: cmp.Or(s.region, os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")), endpoint: os.Getenv("AWS_ENDPOINT_URL"),
		keys: func(context.Context) (amazonKeys, error) { return keys, nil },
	}, nil
}

func azureBearer(*http.Client) (func(*http.Request) error, error) {
	return nil, errors.New("Microsoft Entra identities are not available in a build with -tags light: set AZURE_STORAGE_KEY or " +
		"AZURE_STORAGE_SAS_TOKEN, or build without the tag")
}
