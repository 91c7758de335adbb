package filestore

import (
	"reflect"
	"sync"
	"testing"
)

func TestOnlyTheTestedVersionOfNATSIsAccepted(t *testing.T) {
	if err := CheckVersion(); err != nil {
		t.Errorf("%v\nTo upgrade NATS, change testedVersion, and run the tasks that its comment names.", err)
	}
	if checkVersion(testedVersion+"1") == nil {
		t.Error("another version is accepted")
	}
}

func TestAnotherLayoutOfNATSIsAnError(t *testing.T) {
	type otherLock struct{ mu sync.Mutex }
	type otherField struct {
		mu sync.RWMutex
		js int
	}
	for _, owner := range []any{7, new(int), (*otherField)(nil), &struct{}{}, &otherLock{mu: sync.Mutex{}}, &otherField{mu: sync.RWMutex{}, js: 1}} {
		if err := readLocked(reflect.ValueOf(owner), "js", reflect.Pointer, func(reflect.Value) { t.Errorf("read %T", owner) }); err == nil {
			t.Errorf("%T is accepted", owner)
		}
	}
}
