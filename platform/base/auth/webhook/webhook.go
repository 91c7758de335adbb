// Package webhook creates and verifies the HMAC-SHA256 signatures of webhook requests.
package webhook

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// tolerance is the maximum difference between a signed timestamp and the receiver's clock.
const tolerance = 5 * time.Minute

// The headers of Standard Webhooks.
const (
	headerID        = "Webhook-Id"
	headerTimestamp = "Webhook-Timestamp"
	headerSignature = "Webhook-Signature"
)

// Key is a signing secret in one style.
type Key struct {
	secret []byte
	forms  bool // the sender can wrap an event in a form
	verify func(Key, http.Header, []byte, time.Time) ([]byte, error)
}

// NewKey returns the key for a secret as the sender displays it.
func NewKey(style, secret string) (Key, error) {
	secret = strings.TrimRight(secret, "\r\n")
	k := Key{secret: []byte(secret)}
	switch style {
	case "standard":
		decoded, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(strings.TrimPrefix(secret, "whsec_"), "="))
		if err != nil {
			return Key{}, errors.New("a Standard Webhooks secret must be Base64, optionally preceded by whsec_")
		}
		k.secret, k.verify = decoded, Key.verifyStandard
	case "github":
		k.verify, k.forms = Key.verifyGitHub, true
	case "stripe":
		k.verify = Key.verifyStripe
	default:
		return Key{}, fmt.Errorf("unknown webhook style %.80q: expected standard, github or stripe", style)
	}
	if len(k.secret) == 0 {
		return Key{}, errors.New("the webhook secret is empty")
	}
	return k, nil
}

// Verify checks a request's signature. The returned ID is the same for all deliveries of an event. It depends only on
// signed data, so a replayed request cannot change it.
func (k Key) Verify(header http.Header, body []byte, now time.Time) (id string, err error) {
	identity, err := k.verify(k, header, body, now)
	if err != nil {
		return "", err
	}
	sum := sha256.Sum256(identity)
	return hex.EncodeToString(sum[:]), nil
}

// Unwrap returns the JSON event in GitHub's form encoding, and whether the body is such a form. It ignores the content type, which is
// not signed.
func (k Key) Unwrap(body []byte) (event []byte, wrapped bool) {
	if !k.forms || !bytes.HasPrefix(body, []byte("payload=")) {
		return body, false
	}
	form, err := url.ParseQuery(string(body))
	if err != nil {
		return body, false
	}
	return []byte(form.Get("payload")), true
}

// Sign sets the headers of Standard Webhooks.
func (k Key) Sign(header http.Header, id string, body []byte, now time.Time) {
	timestamp := strconv.FormatInt(now.Unix(), 10)
	header.Set(headerID, id)
	header.Set(headerTimestamp, timestamp)
	header.Set(headerSignature, k.standardSignature(id, timestamp, body))
}

func (k Key) standardSignature(id, timestamp string, body []byte) string {
	return "v1," + base64.StdEncoding.EncodeToString(k.sum(id+"."+timestamp+".", body))
}

func (k Key) verifyStandard(header http.Header, body []byte, now time.Time) ([]byte, error) {
	if header.Get(headerID) == "" && header.Get("Svix-Id") != "" { // Svix sends the same values under its own names
		header = http.Header{headerID: header["Svix-Id"], headerTimestamp: header["Svix-Timestamp"], headerSignature: header["Svix-Signature"]}
	}
	id, timestamp := header.Get(headerID), header.Get(headerTimestamp)
	if id == "" {
		return nil, fmt.Errorf("the %s header is missing", headerID)
	}
	if err := match(header, headerSignature, " ", k.standardSignature(id, timestamp, body)); err != nil {
		return nil, err
	}
	return []byte(id), checkTimestamp(timestamp, now)
}

// verifyGitHub identifies an event by its body, because GitHub signs neither the delivery ID nor a timestamp.
func (k Key) verifyGitHub(header http.Header, body []byte, _ time.Time) ([]byte, error) {
	return body, match(header, "X-Hub-Signature-256", " ", "sha256="+hex.EncodeToString(k.sum("", body)))
}

func (k Key) verifyStripe(header http.Header, body []byte, now time.Time) ([]byte, error) {
	const name = "Stripe-Signature"
	var timestamp string
	for part := range strings.SplitSeq(header.Get(name), ",") {
		if value, ok := strings.CutPrefix(part, "t="); ok {
			timestamp = value
		}
	}
	if err := match(header, name, ",", "v1="+hex.EncodeToString(k.sum(timestamp+".", body))); err != nil {
		return nil, err
	}
	identity := body
	var event struct{ ID string }
	if json.Unmarshal(body, &event) == nil && event.ID != "" {
		identity = []byte(event.ID)
	}
	return identity, checkTimestamp(timestamp, now)
}

func (k Key) sum(prefix string, body []byte) []byte {
	mac := hmac.New(sha256.New, k.secret)
	mac.Write([]byte(prefix))
	mac.Write(body)
	return mac.Sum(nil)
}

// match searches a header for a signature. Senders list several while they rotate a secret.
func match(header http.Header, name, separator, expected string) error {
	equal := func(given string) bool { return hmac.Equal([]byte(given), []byte(expected)) }
	if !slices.ContainsFunc(strings.Split(header.Get(name), separator), equal) {
		return fmt.Errorf("the %s header contains no valid signature", name)
	}
	return nil
}

func checkTimestamp(text string, now time.Time) error {
	seconds, err := strconv.ParseInt(text, 10, 64)
	if err != nil || seconds < now.Add(-tolerance).Unix() || seconds > now.Add(tolerance).Unix() {
		return fmt.Errorf("the signed timestamp %.40q is not within %s of the server's clock", text, tolerance)
	}
	return nil
}
