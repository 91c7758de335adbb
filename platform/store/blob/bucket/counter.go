package bucket

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/weirstream/weir/platform/store/blob"
)

// A counter is an object that contains a decimal number, which only increases. The errors of its methods wrap
// errors.ErrUnsupported if the store rejects a request, for example because of a missing permission.

// maxCounterConflicts limits the attempts to raise a counter that others write concurrently.
const maxCounterConflicts = 8

// Counter returns the value of a counter, or 0 if it does not exist.
func (f *Files) Counter(ctx context.Context, key string) (uint64, error) {
	value, _, err := f.readCounter(ctx, key)
	if status(err) == http.StatusNotFound {
		return 0, nil
	}
	return value, f.counterError("read", key, err)
}

func (f *Files) readCounter(ctx context.Context, key string) (value uint64, etag string, err error) {
	if f.amazon == nil {
		return 0, "", errors.ErrUnsupported
	}
	h, body, err := f.amazon.do(ctx, request{method: http.MethodGet, url: f.amazon.at(key, nil)})
	if err != nil {
		return 0, "", err
	}
	value, _ = strconv.ParseUint(string(body), 10, 64) // other content is replaced
	return value, h.Get("ETag"), nil
}

// RaiseCounter writes a value unless the counter is higher. The write is conditional if the store allows that, so a delayed call cannot lower it.
func (f *Files) RaiseCounter(ctx context.Context, key string, value uint64) error {
	current, etag, err := f.readCounter(ctx, key)
	if f.unconditional.Load() && (err == nil && current < value || status(err) == http.StatusNotFound) {
		_, err = f.amazon.putData(ctx, request{url: f.amazon.at(key, nil), header: f.amazon.writing(newToken()), body: content{strconv.AppendUint(nil, value, 10)}})
	}
	if f.unconditional.Load() {
		return f.counterError("write", key, err)
	}
	if s := status(err); s == http.StatusNotFound || s == http.StatusForbidden { // S3 returns 403 to a client that cannot list
		// A counter starts at 0, so that it has no outdated value in a bucket that allows no overwrites.
		if err = f.amazon.put(ctx, key, newToken(), content{[]byte("0")}); err == nil || conflicts(err) {
			current, etag, err = f.readCounter(ctx, key)
		}
	}
	for range maxCounterConflicts {
		if err != nil || current > value {
			return f.counterError("write", key, err)
		}
		body, h := content{strconv.AppendUint(nil, value, 10)}, f.amazon.writing(newToken())
		h.Set("Content-Md5", body.md5())
		h.Set("If-Match", etag)
		_, _, err = f.amazon.do(ctx, request{method: http.MethodPut, url: f.amazon.at(key, nil), header: h, body: body, again: []string{conflicting, "OperationAborted"}})
		if !conflicts(err) && status(err) != http.StatusNotFound {
			return f.counterError("write", key, err)
		}
		current, etag, err = f.readCounter(ctx, key)
	}
	return fmt.Errorf("write %s: the store rejects every conditional write: %w", key, errors.ErrUnsupported)
}

func (f *Files) counterError(verb, key string, err error) error {
	if err == nil {
		return nil
	}
	described := f.store.describe(verb, key, err)
	if errors.Is(described, blob.ErrFull) || expired[code(err)] || passes(err, []string{conflicting, "OperationAborted"}) && status(err) != http.StatusNotImplemented {
		return described
	}
	return fmt.Errorf("%w: %w", errors.ErrUnsupported, described)
}
