package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"sync"
	"testing"
)

func TestAFailedWriteAffectsOnlyTheAppendsThatItContains(t *testing.T) {
	for failAt := range 20 {
		dir := t.TempDir()
		l := New(dir)
		if err := l.Acquire(func(string, []byte) error { return nil }); err != nil {
			t.Fatal(err)
		}
		var results sync.Map
		var writers sync.WaitGroup
		for writer := range 8 {
			writers.Go(func() {
				for i := range 6 {
					name := fmt.Sprintf("p%d/%d", writer, i)
					results.Store(name, l.Append(name, []byte(strings.Repeat(name, 50))) == nil)
					if writer*5+i == failAt && i < 5 {
						l.mu.Lock()
						l.writer.current.out.Close()
						l.mu.Unlock()
					}
				}
			})
		}
		writers.Wait()
		failures, other := 0, New(dir)
		for key, stored := range results.Range {
			name := key.(string)
			own, err := l.Read(name)
			if stored == false {
				if failures++; !errors.Is(err, fs.ErrNotExist) {
					t.Errorf("read %s after a failed append: got the error %v", name, err)
				}
			} else if seen, _ := other.Read(name); string(own) != strings.Repeat(name, 50) || string(seen) != string(own) {
				t.Errorf("%s: the writer read %q, and another process %q: %v", name, own, seen, err)
			}
		}
		if failures == 0 {
			t.Error("no append failed")
		}
		if err := errors.Join(l.Maintain(), l.Append("next", nil), l.Close()); err != nil {
			t.Errorf("the log did not recover: %v", err)
		}
	}
}
