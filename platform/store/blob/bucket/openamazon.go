package bucket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"strconv"
	"strings"
)

// amazonOptions are the parameters of s3:// URLs.
const amazonOptions = "region, endpoint, s3ForcePathStyle, profile, role, anonymous, dualstack, fips, ssetype, kmskeyid, requesterpays"

// OpenS3 opens s3://BUCKET/PREFIX with the query parameters in amazonOptions. Credentials come from
// the environment.
func OpenS3(ctx context.Context, u *url.URL, limits Limits) (*Store, error) {
	limits = limits.normalize()
	s, err := amazonSettingsOf(u.Query())
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", where(u), err)
	}
	if strings.HasSuffix(u.Host, "--x-s3") {
		return nil, fmt.Errorf("open %s: directory buckets (S3 Express) are not supported because their listings are unordered: use a general purpose bucket", where(u))
	}
	a, err := s.connect(ctx, Access{Anonymous: s.anonymous}, limits)
	if err == nil {
		a.bucket, err = s.bucketURL(u.Host)
	}
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", where(u), err)
	}
	return open(u, limits, a, "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, or assign a role to the machine")
}

var errNoRegion = errors.New("no region is configured: add ?region=NAME, or set AWS_REGION")

// amazonSettings are the parameters of a URL. connect adds the defaults from the environment and the profile.
type amazonSettings struct {
	region, endpoint, role, profile       string
	anonymous, pathStyle, dualStack, fips bool
	policy                                Policy
}

// amazonKeys are the credentials that sign a request. Without an ID the request is anonymous.
type amazonKeys struct{ id, secret, session string }

func noAmazonKeys(context.Context) (amazonKeys, error) { return amazonKeys{}, nil }

// amazonDefaults are the settings from the environment and the profile. The strings may be empty.
type amazonDefaults struct {
	region, endpoint string
	keys             func(context.Context) (amazonKeys, error)
}

func amazonSettingsOf(q url.Values) (s amazonSettings, err error) {
	for name, to := range map[string]*bool{"anonymous": &s.anonymous, "s3ForcePathStyle": &s.pathStyle, "dualstack": &s.dualStack, "fips": &s.fips, "requesterpays": &s.policy.RequesterPays} {
		if *to, err = flag(q, name); err != nil {
			return s, err
		}
	}
	take := func(name string) string {
		defer q.Del(name)
		return q.Get(name)
	}
	s.region, s.endpoint, s.profile = take("region"), take("endpoint"), take("profile")
	if s.role = take("role"); s.role != "" && !strings.HasPrefix(s.role, "arn:") {
		return s, fmt.Errorf("role=%s: expected a full ARN with the prefix \"arn:\"", s.role)
	}
	s.policy.Encryption, s.policy.KMSKey = take("ssetype"), take("kmskeyid")
	switch usesKMS := s.policy.UsesKMS(); {
	case !usesKMS && s.policy.Encryption != "" && s.policy.Encryption != EncryptionS3:
		return s, fmt.Errorf("ssetype=%s: expected AES256, aws:kms or aws:kms:dsse", s.policy.Encryption)
	case !usesKMS && s.policy.KMSKey != "":
		return s, errors.New("kmskeyid requires ssetype=aws:kms or ssetype=aws:kms:dsse")
	}
	// These parameters configured another client, and have no effect here.
	for _, old := range []string{"hostname_immutable", "rate_limiter_capacity", "request_checksum_calculation", "response_checksum_validation", "awssdk"} {
		q.Del(old)
	}
	for unknown := range q {
		return s, fmt.Errorf("unknown parameter %q; the supported parameters are %s", unknown, amazonOptions)
	}
	return s, nil
}

// connect completes the settings and returns a client whose bucket is still to be set. It makes no request.
func (s *amazonSettings) connect(ctx context.Context, access Access, limits Limits) (*amazon, error) {
	s.dualStack = s.dualStack || said("AWS_USE_DUALSTACK_ENDPOINT")
	s.fips = s.fips || said("AWS_USE_FIPS_ENDPOINT")
	defaults, err := loadAmazon(ctx, s, access, limits)
	if err != nil {
		return nil, err
	}
	if !said("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS") {
		s.endpoint = cmp.Or(s.endpoint, os.Getenv("AWS_ENDPOINT_URL_S3"), defaults.endpoint)
	}
	if s.region = defaults.region; s.region == "" && s.endpoint != "" {
		s.region = "us-east-1" // signatures need one; compatible servers accept any
	}
	if s.region == "" {
		return nil, errNoRegion
	}
	a := &amazon{wire: wire{client: limits.client(), limits: limits}, region: s.region, keys: defaults.keys, policy: s.policy}
	if access.Anonymous && access.KeyID == "" {
		a.keys = noAmazonKeys
	}
	a.sign, a.judge = a.show, a.refusal
	return a, nil
}

// said reports whether an environment variable is set to true.
func said(variable string) bool {
	yes, _ := strconv.ParseBool(os.Getenv(variable)) // any other value means false
	return yes
}

// bucketURL returns the URL of a bucket. It is virtual-hosted unless the bucket's name or the endpoint requires path style.
func (s *amazonSettings) bucketURL(bucket string) (url.URL, error) {
	endpoint := s.endpoint
	if endpoint == "" {
		endpoint = "https://" + s.host()
	} else if !strings.Contains(endpoint, "://") {
		endpoint = "https://" + endpoint
	}
	u, err := url.Parse(endpoint)
	if err != nil || u.Host == "" {
		return url.URL{}, fmt.Errorf("invalid endpoint URL %s", endpoint)
	}
	u.Path, u.RawQuery = strings.TrimSuffix(u.Path, "/"), ""
	if s.pathStyle || net.ParseIP(u.Hostname()) != nil || strings.Contains(bucket, ".") && u.Scheme == "https" {
		u.Path += "/" + bucket
	} else {
		u.Host = bucket + "." + u.Host
	}
	return *u, nil
}

// domains of Amazon's partitions whose regions do not end in amazonaws.com.
var domains = map[string]string{
	"cn-": "amazonaws.com.cn", "us-iso-": "c2s.ic.gov", "us-isob-": "sc2s.sgov.gov", "eu-isoe-": "cloud.adc-e.uk", "us-isof-": "csp.hci.ic.gov", "eusc-": "amazonaws.eu",
}

// host returns the host name of S3 in the region.
func (s *amazonSettings) host() string {
	service, domain := "s3", "amazonaws.com"
	for prefix, d := range domains {
		if strings.HasPrefix(s.region, prefix) {
			domain = d
		}
	}
	if s.fips {
		service += "-fips"
	}
	if s.dualStack {
		service += ".dualstack"
	}
	return service + "." + s.region + "." + domain
}
