package embednats

import (
	"bytes"
	"strconv"
)

const ackPrefix = "$JS.ACK."

// ackSubject is the reply subject of a message that a consumer has delivered:
//
//	$JS.ACK.[<domain>.<account>.]<stream>.<consumer>.<deliveries>.<sequence>.<consumer sequence>.<time>.<pending>
type ackSubject struct {
	stream, consumer           []byte
	sequence, consumerSequence uint64
	stored                     int64 // in nanoseconds
	pending                    uint64
}

func parseAckSubject(subject []byte) (a ackSubject, ok bool) {
	const shortTokens, longTokens = 7, 9
	rest, ok := bytes.CutPrefix(subject, []byte(ackPrefix))
	if !ok {
		return a, false
	}
	var buffer [longTokens][]byte
	tokens := buffer[:0]
	for more := true; more && len(tokens) < longTokens; {
		var token []byte
		token, rest, more = bytes.Cut(rest, []byte{'.'})
		tokens = append(tokens, token)
	}
	if len(tokens) != shortTokens && len(tokens) != longTokens {
		return a, false
	}
	tokens = tokens[len(tokens)-shortTokens:]
	number := func(token []byte) uint64 {
		n, err := strconv.ParseUint(string(token), 10, 63)
		ok = ok && err == nil
		return n
	}
	a = ackSubject{tokens[0], tokens[1], number(tokens[3]), number(tokens[4]), int64(number(tokens[5])), number(tokens[6])}
	return a, ok
}
