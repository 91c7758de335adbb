package all

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"

	"github.com/weirstream/weir/platform/record/connector"
)

// Outside describes how to poll a source that does not read a topic.
type Outside struct {
	Place   string // sources of one place are asked for by one lookout; empty: nobody can be asked
	Options connector.Values
	Open    func() (connector.Lookout, error)
}

// Noticed reports whether new input for a connector's sources can be detected while they are not
// being read.
func Noticed(kind string) bool {
	c, err := find(kind)
	return err == nil && c.Source != nil && (kind == Topic || c.Source.Lookout != nil)
}

// Lookout returns the poller for a source.
func Lookout(ctx context.Context, env Environment, kind string, options json.RawMessage) (out Outside, err error) {
	s, err := Source(kind)
	if err != nil || s.Lookout == nil {
		return out, err
	}
	if options, err = env.reveal(ctx, options); err != nil {
		return out, err
	}
	if out.Options, err = s.Spec.Read(options); err != nil {
		return out, mistake{err}
	}
	e := env.env(ctx)
	out.Place = s.Lookout.Place(e, out.Options)
	out.Open = func() (connector.Lookout, error) { return s.Lookout.Open(ctx, e, out.Options) }
	return out, nil
}

// placeOf is made of the options that are among fields, but for some. Secrets cannot be read from it.
func placeOf(v connector.Values, fields []connector.Field, but string) string {
	sum := sha256.New()
	for _, f := range fields {
		if f.Name != but {
			sum.Write([]byte(f.Name + "\x00" + v.Text(f.Name) + "\x00"))
		}
	}
	return hex.EncodeToString(sum.Sum(nil))
}
