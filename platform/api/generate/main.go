// Command generate turns the .proto files below platform/api into Go: messages
// by protoc-gen-go, Connect services by protoc-gen-connect-go, both pinned as
// tools in go.mod. protocompile stands in for protoc, so that a machine with Go
// needs nothing else. Run it by `go generate ./platform/api/...`. With -plugin it
// makes another language's code instead, by a program that speaks protoc's protocol.
// It must not know what the services mean.
package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/protoutil"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/pluginpb"
)

//go:generate go run . ..

// plugin writes code from descriptors.
type plugin struct {
	command []string
	options string
}

// goPlugins are tools of go.mod.
var goPlugins = []plugin{
	{[]string{"go", "tool", "protoc-gen-go"}, "paths=source_relative"},
	{[]string{"go", "tool", "protoc-gen-connect-go"}, "paths=source_relative"},
}

func main() {
	program := flag.String("plugin", "", "plugin `program` to use instead of the Go plugins")
	options := flag.String("options", "", "options for the plugin")
	out := flag.String("out", "", "output `directory` (default: the directory of the .proto files)")
	flag.Usage = func() {
		fmt.Fprintln(os.Stderr, "usage: generate [flags] DIR   (the import root, such as platform/api)")
		flag.PrintDefaults()
	}
	flag.Parse()
	if flag.NArg() != 1 {
		flag.Usage()
		os.Exit(2)
	}
	root, plugins := flag.Arg(0), goPlugins
	if *program != "" {
		plugins = []plugin{{[]string{*program}, *options}}
	}
	if *out == "" {
		*out = root
	}
	files, err := generate(context.Background(), root, plugins)
	if err == nil {
		err = write(*out, files)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "generate:", err)
		os.Exit(1)
	}
}

func write(root string, files map[string]string) error {
	for name, text := range files {
		path := filepath.Join(root, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// generate returns the text of every generated file by its path below root.
func generate(ctx context.Context, root string, plugins []plugin) (map[string]string, error) {
	protos, err := protoFiles(root)
	if err != nil {
		return nil, err
	}
	compiler := protocompile.Compiler{
		Resolver:       protocompile.WithStandardImports(&protocompile.SourceResolver{ImportPaths: []string{root}}),
		SourceInfoMode: protocompile.SourceInfoStandard, // comments become doc comments
	}
	compiled, err := compiler.Compile(ctx, protos...)
	if err != nil {
		return nil, fmt.Errorf("compile protos: %w", err)
	}
	request := &pluginpb.CodeGeneratorRequest{
		FileToGenerate: protos,
		ProtoFile:      withImports(compiled),
	}
	files := map[string]string{}
	for _, p := range plugins {
		request.Parameter = proto.String(p.options)
		response, err := p.run(ctx, request)
		if err != nil {
			return nil, fmt.Errorf("run %s: %w", strings.Join(p.command, " "), err)
		}
		for _, f := range response.File {
			files[f.GetName()] = f.GetContent()
		}
	}
	return files, nil
}

// protoFiles lists the .proto files below root, slash-separated and sorted.
func protoFiles(root string) ([]string, error) {
	var protos []string
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.HasSuffix(path, ".proto") {
			return err
		}
		rel, err := filepath.Rel(root, path)
		protos = append(protos, filepath.ToSlash(rel))
		return err
	})
	slices.Sort(protos)
	if err == nil && len(protos) == 0 {
		err = fmt.Errorf("no .proto files found under %s", root)
	}
	return protos, err
}

// withImports lists the descriptors of files and all they import, each after
// its imports, which is the order that plugins are promised.
func withImports(files linker.Files) []*descriptorpb.FileDescriptorProto {
	var ordered []*descriptorpb.FileDescriptorProto
	seen := map[string]bool{}
	var visit func(protoreflect.FileDescriptor)
	visit = func(f protoreflect.FileDescriptor) {
		if seen[f.Path()] {
			return
		}
		seen[f.Path()] = true
		for i := range f.Imports().Len() {
			visit(f.Imports().Get(i).FileDescriptor)
		}
		ordered = append(ordered, protoutil.ProtoFromFileDescriptor(f))
	}
	for _, f := range files {
		visit(f)
	}
	return ordered
}

// run hands a request to a plugin by stdin and reads its answer from stdout.
func (p *plugin) run(ctx context.Context, request *pluginpb.CodeGeneratorRequest) (*pluginpb.CodeGeneratorResponse, error) {
	in, err := proto.Marshal(request)
	if err != nil {
		return nil, err
	}
	var out, problems bytes.Buffer
	cmd := exec.CommandContext(ctx, p.command[0], p.command[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(in), &out, &problems
	if err := cmd.Run(); err != nil {
		return nil, fmt.Errorf("%w: %s", err, bytes.TrimSpace(problems.Bytes()))
	}
	response := &pluginpb.CodeGeneratorResponse{}
	if err := proto.Unmarshal(out.Bytes(), response); err != nil {
		return nil, err
	}
	if response.Error != nil {
		return nil, errors.New(response.GetError())
	}
	return response, nil
}
