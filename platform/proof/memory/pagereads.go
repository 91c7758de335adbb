package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/url"
	"os"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/blob/bucket"
)

const (
	pageReaders = 128
	// Smaller objects contain only a negligible part of the state.
	minStateObjectBytes = 1 << 20
)

// measurePageReads does only the unavoidable work of a start with an empty cache: one request per key, for a page at a
// known offset.
func (r *restarts) measurePageReads(ctx context.Context) error {
	location, err := url.Parse(r.store.url())
	if err := errors.Join(err, os.Setenv("AWS_ACCESS_KEY_ID", minioUser), os.Setenv("AWS_SECRET_ACCESS_KEY", minioPassword)); err != nil {
		return err
	}
	store, err := bucket.OpenS3(ctx, location, bucket.Limits{})
	if err != nil {
		return err
	}
	defer store.Close()
	var objects []blob.Info
	for info, err := range store.List(ctx, "") {
		if err != nil {
			return err
		}
		if info.SizeBytes >= minStateObjectBytes {
			objects = append(objects, info)
		}
	}
	if len(objects) == 0 {
		return nil
	}
	var reads errgroup.Group
	reads.SetLimit(pageReaders)
	started := time.Now()
	for i := range restartKeys {
		object := objects[i%len(objects)]
		reads.Go(func() error {
			page, err := store.Get(ctx, object.Name, rand.Int64N(object.SizeBytes-probeBlockBytes), probeBlockBytes)
			if errors.Is(err, blob.ErrNotFound) { // it was garbage
				return nil
			} else if err != nil {
				return err
			}
			_, err = io.Copy(io.Discard, page)
			return errors.Join(err, page.Close())
		})
	}
	if err := reads.Wait(); err != nil {
		return fmt.Errorf("read random pages: %w", err)
	}
	fmt.Printf("%-12s reading %d random pages from the store takes %.1f s\n", "restart", restartKeys, time.Since(started).Seconds())
	return nil
}
