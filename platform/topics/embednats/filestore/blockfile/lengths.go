package blockfile

import (
	"bytes"
	"encoding/binary"
)

// NATS's checksum omits the lengths of the subject and of the headers, so a changed one moves bytes between the subject, the
// headers and the payload. Even without LengthSums, the subjects of a topic and the headers that Weir writes show where they end:
//
//	weir.t.<namespace>.<topic>.<partition>.r        or .a
//	weir.t.<namespace>.<topic>.<partition>.k.<key>  with the headers of a plain client, which need not be valid

var (
	topicRoot = []byte("weir.t.")
	headerEnd = []byte("\r\n\r\n")
)

// hasConsistentLengths returns false if a record of a topic shows that one of these lengths has changed. The checksum must match.
func (r Record) hasConsistentLengths() bool {
	content, body := r[PrefixBytes:len(r)-ChecksumBytes], r.bodyStart()
	rest, ok := bytes.CutPrefix(content, topicRoot)
	var partition []byte
	for i := 0; ok && i < 3; i++ {
		partition, rest, ok = bytes.Cut(rest, []byte{'.'})
	}
	if !ok || len(rest) == 0 || len(partition) == 0 || len(bytes.Trim(partition, "0123456789")) > 0 {
		return true
	}
	kind, subject := len(content)-len(rest), r.SubjectEnd()-PrefixBytes
	ours := rest[0] == 'r' || rest[0] == 'a'
	switch {
	case body > r.SubjectEnd(): // the checksum omits the bytes after the subject, and so covers the subject's length
		ours = ours && subject == kind+1 || subject > kind+2 && (bytes.HasPrefix(rest, []byte("o.")) || bytes.HasPrefix(rest, []byte("w.")))
		return !ours || bytes.Index(r[body:], headerEnd)+len(headerEnd) == int(binary.LittleEndian.Uint32(r[r.SubjectEnd():]))
	case ours:
		return subject == kind+1
	case bytes.HasPrefix(rest, []byte("k.")):
		return subject > kind+2 && !bytes.ContainsAny(content[kind+2:subject], " \t\r\n")
	}
	return true
}
