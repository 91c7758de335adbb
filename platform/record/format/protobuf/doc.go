// Package protobuf reads and writes Protocol Buffers messages, plain or with schema registry
// framing. Fields are matched to columns by name.
//
// The descriptor is resolved against the columns once. Decoding appends each requested field to its
// column and allocates nothing per record.
package protobuf
