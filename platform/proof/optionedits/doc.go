// Package optionedits edits running pipelines on a real server. Whatever the server accepts, with or without a backfill,
// must give the result of a fresh run.
//
// One test changes each connector option. It does not rely on the declared roles of the options, so it detects a wrong one.
// Another generates pipelines over real sources and sinks, edits their scripts, and compares the results with SQLite's. Every
// backfill that the server accepts must finish. A third applies pipelines with different module files concurrently.
package optionedits
