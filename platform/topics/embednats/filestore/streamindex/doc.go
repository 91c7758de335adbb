// Package streamindex lets embedded NATS open large streams after a crash without reading them.
//
// NATS stores a stream in numbered block files, and describes them in the file index.db. It discards that index if any
// message is newer, and then reads every block. A Summarizer therefore stores a summary of each full block, and Restore
// combines the summaries into the index that NATS would have built. See ADR 195.
//
// The package never modifies a block that has data. It supports only streams of consecutive messages, and leaves all
// others to NATS.
package streamindex
