package endpoint

import (
	"errors"
	"net/http"
)

// AWS configures the signing of requests with AWS Signature Version 4. Without keys, the server's credentials are used.
type AWS struct {
	Service      string `json:"service"`
	Region       string `json:"region,omitempty"`
	AccessKey    string `json:"access_key,omitempty"`
	SecretKey    string `json:"secret_key,omitempty"`
	SessionToken string `json:"session_token,omitempty"`
	InstanceRole bool   `json:"instance_role,omitempty"` // the role of the machine or container can provide credentials
}

// Signer adds authentication headers to a request whose other headers are final.
type Signer func(r *http.Request, body []byte) error

func (a AWS) validate() error {
	switch {
	case a == AWS{}:
	case a.Service == "":
		return errors.New("AWS signing requires a service name, such as lambda or execute-api")
	case (a.AccessKey == "") != (a.SecretKey == ""):
		return errors.New("the AWS access key and secret key must be set together")
	case a.AccessKey == "" && a.SessionToken != "":
		return errors.New("an AWS session token requires an access key and a secret key")
	}
	return nil
}
