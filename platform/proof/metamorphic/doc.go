// Package metamorphic tests whole pipelines with generated tables, queries and disturbances, against a model.
//
// Package scenario generates a case from a seed. A case runs either on one worker in virtual time, where every edge is
// checked, or on a server, where it is also edited, backfilled and split into two pipelines. Whatever the options and
// the disturbances, each view and sink must end with the rows that package model computes. On a worker, they are also
// compared at each checkpoint.
//
// A failure is shrunk and saved as a case file. Move that file to testdata to keep it as a regression test. See
// docs/internals/contributing.md.
package metamorphic
