package filestore

import (
	"fmt"
	"reflect"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// Store is the storage of a stream. NATS has no API for its block size, so this file reaches the private fields by
// reflection. Each name and type is checked, and a NATS version with another layout yields an error. See ADR 194.
type Store struct {
	mu     *sync.RWMutex // guards config
	config *server.FileStoreConfig
}

// Streams returns the stores of an account's streams by name. It returns none while JetStream is disabled.
func Streams(account *server.Account) (map[string]server.StreamStore, error) {
	var jetStream reflect.Value
	err := readLocked(reflect.ValueOf(account), "js", reflect.Pointer, func(js reflect.Value) { jetStream = js.Elem() })
	if err != nil || !jetStream.IsValid() {
		return nil, err
	}
	streams := map[string]any{}
	err = readLocked(jetStream.Addr(), "streams", reflect.Map, func(byName reflect.Value) {
		for entries := byName.MapRange(); entries.Next(); {
			streams[entries.Key().String()] = entries.Value().Interface()
		}
	})
	stores := make(map[string]server.StreamStore, len(streams))
	for name, stream := range streams { // without the account's lock, because a stream's lock can be held during a sync
		s, ok := stream.(interface{ Store() server.StreamStore })
		if !ok {
			return nil, fmt.Errorf("type %T has no method Store", stream)
		}
		if store := s.Store(); store != nil {
			stores[name] = store
		}
	}
	return stores, err
}

// LookupStream returns a stream, which can be offline, or nil. enabled is false if JetStream was not running during the whole call.
func LookupStream(account *server.Account, name string) (stream any, enabled bool) {
	jetStream := func() (js reflect.Value) {
		_ = readLocked(reflect.ValueOf(account), "js", reflect.Pointer, func(p reflect.Value) { js = p.Elem() }) // Streams reports another layout
		return js
	}
	before := jetStream()
	if !before.IsValid() {
		return nil, false
	}
	err := readLocked(before.Addr(), "streams", reflect.Map, func(byName reflect.Value) {
		if value := byName.MapIndex(reflect.ValueOf(name)); value.IsValid() {
			stream = value.Interface()
		}
	})
	after := jetStream()
	return stream, err == nil && after.IsValid() && after.Addr().Equal(before.Addr())
}

// Of returns the settings of a store of the type server.FileStorage.
func Of(store server.StreamStore) (f Store, err error) {
	if f.mu, err = fieldAddress[sync.RWMutex](reflect.ValueOf(store), "mu"); err == nil {
		f.config, err = fieldAddress[server.FileStoreConfig](reflect.ValueOf(store), "fcfg")
	}
	return f, err
}

// Config returns the current settings.
func (f Store) Config() server.FileStoreConfig {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return *f.config
}

// SetBlockSize sets the size beyond which the next write starts a new block. It does not affect existing blocks.
func (f Store) SetBlockSize(bytes uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.config.BlockSize = bytes
}

// SetCacheExpiry sets how long new blocks stay in memory after their last use.
func (f Store) SetCacheExpiry(d time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.config.CacheExpire = d
}

// readLocked calls read with a field of a struct, while it holds the struct's lock mu.
func readLocked(owner reflect.Value, name string, kind reflect.Kind, read func(reflect.Value)) error {
	mu, err := fieldAddress[sync.RWMutex](owner, "mu")
	if err != nil {
		return err
	}
	field := privateField(owner, name)
	if field.Kind() != kind {
		return fmt.Errorf("type %s has no %s field %s", owner.Type(), kind, name)
	}
	mu.RLock()
	defer mu.RUnlock()
	read(field)
	return nil
}

func fieldAddress[T any](owner reflect.Value, name string) (*T, error) {
	field, want := privateField(owner, name), reflect.TypeFor[T]()
	if !field.IsValid() || field.Type() != want {
		return nil, fmt.Errorf("type %s has no field %s of type %s", owner.Type(), name, want)
	}
	return (*T)(field.Addr().UnsafePointer()), nil
}

// privateField returns the zero Value unless owner points to a struct with that field.
func privateField(owner reflect.Value, name string) reflect.Value {
	if owner.Kind() != reflect.Pointer || owner.Elem().Kind() != reflect.Struct {
		return reflect.Value{}
	}
	field := owner.Elem().FieldByName(name)
	if !field.IsValid() {
		return field
	}
	return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem()
}
