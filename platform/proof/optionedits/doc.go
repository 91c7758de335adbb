// Package optionedits changes the connector options of running pipelines on a real server. Whatever the server accepts, with
// or without a backfill, must give the result of a fresh run. The tests do not rely on the declared roles of the options,
// so they detect a wrong one.
package optionedits
