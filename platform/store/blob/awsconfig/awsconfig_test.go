package awsconfig

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// isolate hides the AWS configuration of the machine and disables its metadata service.
func isolate(t *testing.T) {
	t.Helper()
	for _, v := range os.Environ() {
		if name, _, _ := strings.Cut(v, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_CONFIG_FILE", filepath.Join(t.TempDir(), "none"))
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", filepath.Join(t.TempDir(), "none"))
}

// The signatures are from the AWS test suite for Signature Version 4.
func TestSignaturesMatchTheAWSTestSuite(t *testing.T) {
	isolate(t)
	c, err := Load(t.Context(), Options{Region: "us-east-1", KeyID: "AKIDEXAMPLE", Secret: "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY"})
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ method, query, want string }{
		{http.MethodGet, "", "5fa00fa31553b73ebf1942676e86291e8372ff2a2260956d9b8aae1d763fbf31"},
		{http.MethodPost, "", "5da7c1a2acd57cee7505fc6676e4e544621c30862966e37dddb68e92efbe5d6b"},
		{http.MethodGet, "?Param2=value2&Param1=value1", "b97d918cfa904a5beff61c982a1b6f458b799221646efd99d3219ec94cdf2500"},
	} {
		r, err := http.NewRequestWithContext(t.Context(), test.method, "https://example.amazonaws.com/"+test.query, nil)
		if err == nil {
			err = c.Sign(t.Context(), "service", r, nil, time.Date(2015, 8, 30, 12, 36, 0, 0, time.UTC))
		}
		if err != nil {
			t.Fatal(err)
		}
		if got := r.Header.Get("Authorization"); !strings.HasSuffix(got, "Signature="+test.want) {
			t.Errorf("%s %s: %s", test.method, test.query, got)
		}
	}
}

func TestTheMachineRoleCanBeExcluded(t *testing.T) {
	for _, variable := range []string{"AWS_EC2_METADATA_SERVICE_ENDPOINT", "AWS_CONTAINER_CREDENTIALS_FULL_URI"} {
		isolate(t)
		t.Setenv(variable, "http://127.0.0.1:1")
		if variable == "AWS_EC2_METADATA_SERVICE_ENDPOINT" {
			t.Setenv("AWS_EC2_METADATA_DISABLED", "")
		}
		if _, err := Load(t.Context(), Options{NoMachineRole: true}); !errors.Is(err, ErrNoCredentials) {
			t.Errorf("%s: %v", variable, err)
		}
		if c, err := Load(t.Context(), Options{}); err != nil || c.RegionKnown {
			t.Errorf("%s: %+v, %v", variable, c, err)
		}
	}
}
