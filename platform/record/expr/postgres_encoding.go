package expr

import (
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"hash"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/record/sqltype"
)

// pgEncodings are the functions that convert between bytes and text. Flink's functions of the same names apply to the
// arguments that PostgreSQL rejects: a character set instead of a format, and a string instead of bytes to hash.
func pgEncodings() map[string]pgFunction {
	return map[string]pgFunction{
		"ENCODE": {least: 2, most: 2, bind: bindPgCodec(text, sqltype.Bytes()), run: pgEncode},
		"DECODE": {least: 2, most: 2, bind: bindPgCodec(sqltype.Bytes(), text), run: pgDecode},
		"SHA224": pgDigest(sha256.New224), "SHA256": pgDigest(sha256.New), "SHA384": pgDigest(sha512.New384), "SHA512": pgDigest(sha512.New),
	}
}

func bindPgCodec(result, input sqltype.Type) func(*pgBinder, []*Node) *Node {
	return func(p *pgBinder, a []*Node) *Node {
		if format := a[1]; format.Op == OpConstant && format.Value != nil && !slices.Contains([]string{"hex", "base64", "escape"}, strings.ToLower(format.Value.Text)) {
			return p.call(p.name, a...)
		}
		return p.node(result, p.asBytesOrText(a[0], input), p.as(a[1], text))
	}
}

// asBytesOrText is like as, but accepts every binary type where bytes are required.
func (p *pgBinder) asBytesOrText(n *Node, t sqltype.Type) *Node {
	if n.Type.Kind.Blob() && t.Kind.Blob() {
		return n
	}
	return p.as(n, t)
}

// base64LineLength is the number of characters after which PostgreSQL breaks a line of Base64.
const base64LineLength = 76

func pgEncode(_ *pgCall, a []Constant) (Constant, error) {
	if len(a[0].Text) > MaxTextBytes/2 {
		return Constant{}, errTextLength
	}
	switch strings.ToLower(a[1].Text) {
	case "hex":
		return Constant{Text: hex.EncodeToString([]byte(a[0].Text))}, nil
	case "base64":
		var out []byte
		for line := range slices.Chunk([]byte(a[0].Text), base64LineLength/4*3) {
			if out = base64.StdEncoding.AppendEncode(out, line); len(line) == base64LineLength/4*3 {
				out = append(out, '\n')
			}
		}
		return Constant{Text: string(out)}, nil
	}
	return Constant{}, unsupportedEncoding(a[1].Text)
}

func pgDecode(_ *pgCall, a []Constant) (Constant, error) {
	decode := base64.StdEncoding.DecodeString
	switch strings.ToLower(a[1].Text) {
	case "hex":
		decode = hex.DecodeString
	case "base64":
	default:
		return Constant{}, unsupportedEncoding(a[1].Text)
	}
	decoded, err := decode(a[0].Text)
	if err != nil {
		return Constant{}, fmt.Errorf("invalid %s data: %w", a[1].Text, err)
	}
	return Constant{Text: string(decoded)}, nil
}

func unsupportedEncoding(name string) error {
	return fmt.Errorf("the encoding %q is not supported; use hex or base64", clipped(name))
}

func pgDigest(newHash func() hash.Hash) pgFunction {
	bind := func(p *pgBinder, a []*Node) *Node {
		if a[0].Type.Kind.Text() && !untyped(a[0]) {
			return p.call(p.name, a...)
		}
		return p.node(sqltype.Bytes(), p.asBytesOrText(a[0], sqltype.Bytes()))
	}
	return pgFunction{least: 1, most: 1, bind: bind, run: func(_ *pgCall, a []Constant) (Constant, error) {
		h := newHash()
		_, _ = h.Write([]byte(a[0].Text)) // never fails
		return Constant{Text: string(h.Sum(nil))}, nil
	}}
}
