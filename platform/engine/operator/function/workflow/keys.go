package workflow

import (
	"cmp"
	"encoding/binary"
)

// Each retained idempotency key has two records in stateInbox:
//
//	"K" | key
//	"E" | u64 expiration (big-endian) | key
const (
	keyPrefix        = "K"
	expirationPrefix = "E"
)

// retainKey reports whether an idempotency key is new, and retains it if so. The empty key is always new.
func (a address) retainKey(key string) (bool, error) {
	if key == "" || a.hasKey(key) {
		return key == "", nil
	}
	var none int64
	expires := a.w.ctx.Clock() + a.w.retention()
	a.moveTimer(timerKeys, &none, expires)
	expiration := string(binary.BigEndian.AppendUint64([]byte(expirationPrefix), uint64(expires))) + key
	return true, cmp.Or(a.putRecord(stateInbox, keyPrefix+key, []byte{1}), a.putRecord(stateInbox, expiration, []byte{1}))
}

func (a address) hasKey(key string) bool { return a.getRecord(stateInbox, keyPrefix+key) != nil }

func (a address) expireKeys(now int64) {
	for {
		name := a.firstRecord([]byte(expirationPrefix))
		if len(name) < 9 || int64(binary.BigEndian.Uint64([]byte(name[1:]))) > now {
			return
		}
		a.deleteRecord(stateInbox, name)
		a.deleteRecord(stateInbox, keyPrefix+name[9:])
	}
}
