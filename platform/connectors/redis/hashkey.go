package redis

import (
	"bytes"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format/scalar"
)

// The name of a hash is the prefix followed by the key's values, separated by colons. Other programs rely on these
// names, so values are not escaped, and different keys can have the same name: ('a:b', 'c') and ('a', 'b:c'), or NULL
// and the empty string. A hash stores its key columns as fields, which tells which key it belongs to.

// appendKey appends the values of the key columns, separated by colons.
func appendKey(dst []byte, columns []frame.Column, key []int, row int) []byte {
	for i, at := range key {
		if i > 0 {
			dst = append(dst, ':')
		}
		dst = scalar.AppendKeyText(dst, &columns[at], row)
	}
	return dst
}

// ambiguous reports whether another key can have the same name. Types other than strings have a fixed number of colons
// and are never empty.
func ambiguous(columns []frame.Column, key []int, row int) bool {
	strings, colon := 0, false
	for _, at := range key {
		c := &columns[at]
		switch {
		case c.Null(row):
			return true
		case c.Type.Kind != schema.Utf8 && c.Type.Kind != schema.Binary:
			continue
		case c.Type.Nullable && len(c.BytesAt(row)) == 0:
			return true
		}
		strings++
		colon = colon || bytes.IndexByte(c.BytesAt(row), ':') >= 0
	}
	return colon && strings > 1
}

// replaceIfOwned replaces or deletes the hash KEYS[1] and returns 1, unless the hash belongs to a different key; then it
// returns 0 and, instead of a replacement, restores the optional marker key KEYS[2]. Its arguments are the marker's earlier value,
// the prefix, the number n of key columns, their n names, their n values (each preceded by "=", or empty for NULL), and the fields
// and values of the new hash, if any.
const replaceIfOwned = `
local n = tonumber(ARGV[3])
local replaces = #ARGV > 3 + 2 * n
if redis.call('TYPE', KEYS[1]).ok == 'hash' then
  local stored, same = redis.call('HMGET', KEYS[1], unpack(ARGV, 4, 3 + n)), true
  for i = 1, n do
    same = same and (stored[i] and '=' .. stored[i] or '') == ARGV[3 + n + i]
    stored[i] = stored[i] or ''
  end
  if not same and ARGV[2] .. table.concat(stored, ':') == KEYS[1] then
    if replaces and KEYS[2] then redis.call('SET', KEYS[2], ARGV[1]) end
    return 0
  end
end
redis.call('DEL', KEYS[1])
if replaces then redis.call('HSET', KEYS[1], unpack(ARGV, 4 + 2 * n)) end
return 1`
