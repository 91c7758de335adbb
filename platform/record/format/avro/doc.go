// Package avro reads and writes Apache Avro records (specification 1.12): plain, with schema
// registry framing, or in container files. Fields are matched to columns by name.
//
// The writer's schema is resolved against the columns once, which yields a decoding plan. Decoding
// skips unused fields and allocates nothing per record.
package avro
