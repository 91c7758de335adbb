package catalog

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"sync"
)

// EntryVersion is the version byte in front of an encoded entry.
const EntryVersion = 1

// MaxEntryBytes bounds one entry of the log, MaxEntryCommands what is grouped in it.
const (
	MaxEntryBytes    = 4 << 20
	MaxEntryCommands = 1024
)

// commands lists every command under the name that stands in the log. A name is never given another meaning.
var commands = []struct {
	op     string
	format int // the lowest in which it may be written
	make   func() Command
}{
	{"cluster.init", PreviousFormat, func() Command { return new(InitCluster) }},
	{"namespace.create", PreviousFormat, func() Command { return new(CreateNamespace) }},
	{"namespace.delete", PreviousFormat, func() Command { return new(DeleteNamespace) }},
	{"topic.create", PreviousFormat, func() Command { return new(CreateTopic) }},
	{"topic.retention", PreviousFormat, func() Command { return new(SetTopicRetention) }},
	{"topic.delete", PreviousFormat, func() Command { return new(DeleteTopic) }},
	{"module.push", PreviousFormat, func() Command { return new(PushModule) }},
	{"module.delete", PreviousFormat, func() Command { return new(DeleteModule) }},
	{"pipeline.apply", PreviousFormat, func() Command { return new(ApplyPipeline) }},
	{"pipeline.desired", PreviousFormat, func() Command { return new(SetDesired) }},
	{"pipeline.delete", PreviousFormat, func() Command { return new(DeletePipeline) }},
	{"job.attempt", PreviousFormat, func() Command { return new(StartAttempt) }},
	{"job.state", PreviousFormat, func() Command { return new(SetJobState) }},
	{"job.healthy", PreviousFormat, func() Command { return new(ResetFailures) }},
	{"job.sleep", PreviousFormat, func() Command { return new(PutToSleep) }},
	{"checkpoint.reserve", PreviousFormat, func() Command { return new(ReserveCheckpoints) }},
	{"checkpoint.commit", PreviousFormat, func() Command { return new(CommitCheckpoints) }},
	{"checkpoint.publish", PreviousFormat, func() Command { return new(PublishCheckpoints) }},
	{"savepoint.create", PreviousFormat, func() Command { return new(CreateSavepoint) }},
	{"savepoint.import", PreviousFormat, func() Command { return new(ImportSavepoint) }},
	{"savepoint.delete", PreviousFormat, func() Command { return new(DeleteSavepoint) }},
	{"worker.register", PreviousFormat, func() Command { return new(RegisterWorker) }},
	{"worker.drain", PreviousFormat, func() Command { return new(DrainWorker) }},
	{"worker.remove", PreviousFormat, func() Command { return new(RemoveWorker) }},
	{"node.put", PreviousFormat, func() Command { return new(PutNode) }},
	{"node.remove", PreviousFormat, func() Command { return new(RemoveNode) }},
	{"token.create", PreviousFormat, func() Command { return new(CreateToken) }},
	{"token.revoke", PreviousFormat, func() Command { return new(RevokeToken) }},
	{"namespace.limit", PreviousFormat, func() Command { return new(SetLimits) }},
	{"secret.set", PreviousFormat, func() Command { return new(SetSecret) }},
	{"secret.delete", PreviousFormat, func() Command { return new(DeleteSecret) }},
	{"pipeline.takeover", PreviousFormat, func() Command { return new(TakeOver) }},
	{"pipeline.halt", PreviousFormat, func() Command { return new(Halt) }},
	{"table.define", PreviousFormat, func() Command { return new(DefineTables) }},
	{"pipeline.takeback", PreviousFormat, func() Command { return new(TakeBack) }},
	{"pipeline.resync", PreviousFormat, func() Command { return new(RequestResync) }},
	{"checkpoint.fold", PreviousFormat, func() Command { return new(FoldCheckpoint) }},
	{"topic.archive", PreviousFormat, func() Command { return new(CommitArchive) }},
	{"store.claim", PreviousFormat, func() Command { return new(ClaimStore) }},
	{"store.forget", PreviousFormat, func() Command { return new(ForgetDeleted) }},
	{"cluster.level", PreviousFormat, func() Command { return new(RaiseLevel) }},
	{"changeset.begin", Format, func() Command { return new(BeginChangeSet) }},
	{"changeset.switch", Format, func() Command { return new(SwitchChangeSet) }},
	{"changeset.end", Format, func() Command { return new(EndChangeSet) }},
	{"project.claim", Format, func() Command { return new(ClaimObjects) }},
}

// Name returns the name of a command as it stands in the log.
func Name(c Command) string {
	if name, ok := commandNames()[reflect.TypeOf(c)]; ok {
		return name
	}
	return fmt.Sprintf("%T", c)
}

var commandNames = sync.OnceValue(func() map[reflect.Type]string {
	names := make(map[reflect.Type]string, len(commands))
	for i := range commands {
		names[reflect.TypeOf(commands[i].make())] = commands[i].op
	}
	return names
})

func newCommand(op string) (Command, bool) {
	for i := range commands {
		if commands[i].op == op {
			return commands[i].make(), true
		}
	}
	return nil, false
}

// envelope is a command in the log.
type envelope struct {
	Op   string          `json:"op"`
	Body json.RawMessage `json:"body"`
}

// EncodeEntry encodes commands that are applied one after the other, as one
// entry of the log: a version byte, then a JSON array of {op, body}.
func EncodeEntry(list ...Command) ([]byte, error) {
	if len(list) == 0 || len(list) > MaxEntryCommands {
		return nil, refuse(ErrInvalid, "cannot encode the Raft log entry: it has %d commands, but must have between 1 and %d", len(list), MaxEntryCommands)
	}
	envelopes := make([]struct {
		Op   string  `json:"op"`
		Body Command `json:"body"`
	}, len(list))
	for i, c := range list {
		envelopes[i].Op, envelopes[i].Body = Name(c), c
	}
	b, err := json.Marshal(envelopes)
	if err != nil {
		return nil, fmt.Errorf("encode entry: %w", err)
	}
	if len(b) >= MaxEntryBytes {
		return nil, refuse(ErrTooLarge, "cannot encode the Raft log entry: the entry is %d bytes long, but the limit is %d; propose fewer commands at a time", len(b)+1, MaxEntryBytes)
	}
	return append([]byte{EntryVersion}, b...), nil
}

// DecodeEntry reads what EncodeEntry wrote. A command or a field that this build
// does not know is an error with its name: skipping it would make nodes differ.
func DecodeEntry(b []byte) ([]Command, error) {
	if len(b) == 0 || len(b) > MaxEntryBytes {
		return nil, refuse(ErrDamaged, "cannot decode the Raft log entry: invalid size (%d bytes)", len(b))
	}
	if b[0] != EntryVersion {
		kind := ErrDamaged
		if b[0] > EntryVersion {
			kind = ErrNewer
		}
		return nil, refuse(kind, "cannot decode the Raft log entry: its format version is %d, but this build reads version %d; upgrade this node", b[0], EntryVersion)
	}
	var envelopes []envelope
	if err := unmarshal(b[1:], &envelopes); err != nil {
		return nil, refuse(ErrDamaged, "decode entry: %w", err)
	}
	if len(envelopes) == 0 || len(envelopes) > MaxEntryCommands {
		return nil, refuse(ErrDamaged, "cannot decode the Raft log entry: invalid number of commands (%d)", len(envelopes))
	}
	list := make([]Command, len(envelopes))
	for i, e := range envelopes {
		c, ok := newCommand(e.Op)
		if !ok {
			return nil, refuse(ErrUnknownCommand, "cannot decode command %q: upgrade this node", e.Op[:min(len(e.Op), MaxNameBytes)])
		}
		if err := unmarshal(e.Body, c); err != nil {
			return nil, refuse(ErrDamaged, "cannot decode command %s: %w", e.Op, err)
		}
		if raise, ok := c.(*RaiseLevel); ok {
			if err := known(raise.Level); err != nil {
				return nil, err
			}
		}
		list[i] = c
	}
	return list, nil
}

func unmarshal(b []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return err
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return errors.New("trailing bytes")
	}
	return nil
}
