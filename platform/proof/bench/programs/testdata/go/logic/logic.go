// Package logic is shared by the sandbox and the native program.
package logic

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/sdk/go/regexp"
)

const Gap = 30 * time.Minute

var (
	access  = regexp.MustCompile(`^(\S+) \S+ \S+ \[([^\]]+)\] "(\w+) ([^ ?"]+)[^"]*" (\d{3}) (\d+) "[^"]*" "([^"]*)"$`)
	number  = regexp.MustCompile(`/\d+`)
	browser = regexp.MustCompile(`(Firefox|Chrome|Safari|curl)/(\d+)`)
	email   = regexp.MustCompile(`[\w.+-]+@[\w-]+\.[\w.]+`)
	regions = map[string]string{"DE": "emea", "US": "amer", "BR": "amer", "JP": "apac"}
)

type Log struct{ Line, Context string }

type Request struct {
	IP      string `json:"ip"`
	Route   string `json:"route"`
	Status  int    `json:"status"`
	Size    int    `json:"size"`
	Browser string `json:"browser"`
	Visitor string `json:"visitor"`
	Region  string `json:"region"`
	DbMs    int    `json:"db_ms"`
	Message string `json:"message"`
}

func Enrich(l *Log) (Request, error) {
	m := access.FindStringSubmatch(l.Line)
	if m == nil {
		return Request{}, errors.New("not an access log line")
	}
	var c struct {
		User struct {
			ID  string
			Geo struct{ Country string }
		}
		Spans []struct {
			Name string
			Ms   int
		}
		Message string
	}
	if err := json.Unmarshal([]byte(l.Context), &c); err != nil {
		return Request{}, err
	}
	sum := sha256.Sum256([]byte(c.User.ID))
	r := Request{IP: m[1], Route: m[3] + " " + number.ReplaceAllString(m[4], "/:id"), Browser: "other",
		Visitor: hex.EncodeToString(sum[:8]), Region: regions[c.User.Geo.Country], Message: email.ReplaceAllString(c.Message, "<email>")}
	r.Status, _ = strconv.Atoi(m[5])
	r.Size, _ = strconv.Atoi(m[6])
	if b := browser.FindStringSubmatch(m[7]); b != nil {
		r.Browser = b[1]
	}
	for _, s := range c.Spans {
		if s.Name == "db" {
			r.DbMs += s.Ms
		}
	}
	return r, nil
}

type Click struct {
	User, Page string
	At         time.Time
}

type Session struct {
	User   string `json:"user"`
	Clicks int    `json:"clicks"`
	Pages  int    `json:"pages"`
	Top    string `json:"top"`
	Path   string `json:"path"`
}

func Parse[T any](b []byte) (*T, error) {
	v := new(T)
	return v, json.Unmarshal(b, v)
}

type Visit struct{ URL, Cookie string }

type Touch struct {
	Host     string `json:"host"`
	Path     string `json:"path"`
	Campaign string `json:"campaign"`
	Term     string `json:"term"`
	Account  string `json:"account"`
}

// Attribute reads the campaign from a URL, and the account from a cookie that contains JSON in Base64.
func Attribute(v *Visit) (Touch, error) {
	u, err := url.Parse(v.URL)
	if err != nil {
		return Touch{}, err
	}
	text, err := base64.StdEncoding.DecodeString(v.Cookie)
	if err != nil {
		return Touch{}, err
	}
	var cookie struct{ Account string }
	err = json.Unmarshal(text, &cookie)
	query := u.Query()
	return Touch{u.Hostname(), u.Path, query.Get("utm_campaign"), query.Get("q"), cookie.Account}, err
}

type Review struct{ Text string }

type Summary struct {
	Words    int    `json:"words"`
	Keywords string `json:"keywords"`
}

var stopWords = map[string]bool{"the": true, "and": true, "was": true, "with": true}

// Keywords returns the three most frequent words of a text.
func Keywords(r *Review) (Summary, error) {
	words, counts := strings.Fields(strings.ToLower(r.Text)), map[string]int{}
	for _, word := range words {
		if word = strings.Trim(word, ".,!"); !stopWords[word] {
			counts[word]++
		}
	}
	ranked := slices.SortedFunc(maps.Keys(counts), func(a, b string) int { return cmp.Or(counts[b]-counts[a], strings.Compare(a, b)) })
	return Summary{len(words), strings.Join(ranked[:min(3, len(ranked))], " ")}, nil
}
