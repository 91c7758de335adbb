// Package mirrortargets tests the mirrors to Kafka, Iceberg and topics. Events pass through the operator mirrorkeys and a sink,
// and Weir's own sources read the result.
package mirrortargets
