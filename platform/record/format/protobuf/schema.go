package protobuf

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/weirstream/weir/platform/record/format"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// MaxSchemaBytes is the maximum size of a schema.
const MaxSchemaBytes = 4 << 20

// fileName is the file name of a schema that has none.
const fileName = "schema.proto"

// ParseSchema parses a .proto file, which may import others, or a base64 descriptor set as written
// by protoc --include_imports --descriptor_set_out. The last file is the main one.
func ParseSchema(text string, needed ...format.Needed) (_ protoreflect.FileDescriptor, err error) {
	if len(text) > MaxSchemaBytes {
		return nil, fmt.Errorf("the Protobuf schema is %d bytes long, but the limit is %d", len(text), MaxSchemaBytes)
	}
	defer func() {
		if p := recover(); p != nil { // the compiler is large, and the text is untrusted
			err = fmt.Errorf("cannot parse the Protobuf schema: %v", p)
		}
	}()
	if set := descriptorSet(text); set != nil {
		return fromSet(set)
	}
	files := maps.Clone(builtinImports)
	files[fileName] = text
	for _, n := range needed {
		files[n.Name] = n.Text
	}
	c := protocompile.Compiler{Resolver: protocompile.WithStandardImports(&protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(files)}), MaxParallelism: 1}
	compiled, err := c.Compile(context.Background(), fileName)
	if err != nil {
		return nil, fmt.Errorf("invalid Protobuf schema: %w", err)
	}
	return compiled[0], nil
}

// descriptorSet returns the bytes of a Base64-encoded schema, or nil.
func descriptorSet(text string) []byte {
	if set, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(text), "")); err == nil && len(set) > 0 {
		return set
	}
	return nil
}

func fromSet(bytes []byte) (protoreflect.FileDescriptor, error) {
	var set descriptorpb.FileDescriptorSet
	if err := proto.Unmarshal(bytes, &set); err != nil || len(set.GetFile()) == 0 {
		return nil, errors.New("the schema is neither the text of a .proto file nor a Base64-encoded descriptor set")
	}
	files, err := protodesc.NewFiles(&set)
	if err != nil {
		return nil, fmt.Errorf("invalid descriptor set: %w; generate the descriptor set with --include_imports", err)
	}
	return files.FindFileByPath(set.GetFile()[len(set.GetFile())-1].GetName())
}

// allMessages returns messages together with those that are declared inside them.
func allMessages(ms protoreflect.MessageDescriptors) (all []protoreflect.MessageDescriptor) {
	for i := range ms.Len() {
		if m := ms.Get(i); !m.IsMapEntry() {
			all = append(append(all, m), allMessages(m.Messages())...)
		}
	}
	return all
}

// find returns the message with a name, which may omit the package, or the only message of a file.
func find(f protoreflect.FileDescriptor, name string) (protoreflect.MessageDescriptor, error) {
	all := allMessages(f.Messages())
	var names []string
	for _, m := range all {
		names = append(names, string(m.FullName()))
	}
	if name == "" {
		if f.Messages().Len() == 1 {
			return f.Messages().Get(0), nil
		}
		return nil, fmt.Errorf("the schema defines several messages: set the message option to one of %s", strings.Join(names, ", "))
	}
	// Flink uses the message's Java class name: shop.Outer$Order.
	short := name[strings.LastIndexAny(name, ".$")+1:]
	at := slices.Index(names, name)
	if at < 0 {
		at = slices.IndexFunc(all, func(m protoreflect.MessageDescriptor) bool { return string(m.Name()) == short })
	}
	if at < 0 {
		return nil, fmt.Errorf("message %q not found in the schema, which defines %s", name, strings.Join(names, ", "))
	}
	return all[at], nil
}

// byPath returns the message that a framed record identifies by its message indexes.
func byPath(f protoreflect.FileDescriptor, path []int) (m protoreflect.MessageDescriptor) {
	in := f.Messages()
	for _, i := range path {
		if i < 0 || i >= in.Len() {
			return nil
		}
		m = in.Get(i)
		in = m.Messages()
	}
	return m
}

// pathOf returns the message indexes of a message, outermost first.
func pathOf(m protoreflect.MessageDescriptor) (path []int) {
	for d := protoreflect.Descriptor(m); ; d = d.Parent() {
		if _, ok := d.(protoreflect.MessageDescriptor); !ok {
			slices.Reverse(path)
			return path
		}
		path = append(path, d.Index())
	}
}
