// Package writethrough makes the file system sync the writes to those files of JetStream that it replaces without a sync.
package writethrough
