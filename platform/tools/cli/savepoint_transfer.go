package cli

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"connectrpc.com/connect"
	"github.com/spf13/cobra"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/durable"
)

// transferPiece is the size of the pieces in which a file travels to the server.
const transferPiece = 1 << 20

// savepointHeader is the first entry of an archive; it makes a folder one.
const savepointHeader = "savepoint.json"

// lastEntry is the one that must come last.
const lastEntry = "checksums.json"

func (a *app) savepointExport() *cobra.Command {
	cmd := &cobra.Command{
		Use: "export ID DIR|FILE.tar|-", Short: "Export a savepoint to a directory, a tar file or standard output",
		Long: `Export a savepoint with its state, positions, job graph, pipeline file and checksums.
If the destination ends in .tar, the command writes a new tar file. If it is -, the
command writes a tar archive to standard output. Otherwise, it creates a new
directory.`,
		Example: "  weir savepoint export s3 flights.tar\n  weir savepoint export s3 flights-s3/\n  weir savepoint export s3 - | ssh other weir savepoint import -",
		Args:    names("ID", "DIR|FILE.tar|-"),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			in, err := a.exportArchive(cmd.Context(), c, args[0])
			if err != nil {
				return fmt.Errorf("cannot export savepoint %q: %w", args[0], err)
			}
			defer in.Close()
			p := a.startProgress(waiting("exporting savepoint " + args[0]))
			err = a.writeArchive(args[1], in)
			p.end()
			if err != nil {
				return fmt.Errorf("cannot export savepoint %q: %w", args[0], err)
			}
			a.confirm("exported savepoint %s to %s: %s", args[0], args[1], size(uint64(in.count)))
			return nil
		}),
	}
	return cmd
}

// exportStream reads the archive of a savepoint from the server.
type exportStream struct {
	received
	stream *connect.ServerStreamForClient[weirv1.ExportSavepointResponse]
}

func (e *exportStream) Close() error { return e.stream.Close() }

func (a *app) exportArchive(ctx context.Context, c *clients, id string) (*exportStream, error) {
	s, err := c.savepoints.ExportSavepoint(ctx, connect.NewRequest(&weirv1.ExportSavepointRequest{Namespace: a.namespace, Id: id}))
	if err != nil {
		return nil, err
	}
	return &exportStream{stream: s, received: received{next: func() ([]byte, error) {
		if s.Receive() {
			return s.Msg().GetData(), nil
		}
		if err := s.Err(); err != nil {
			return nil, err
		}
		return nil, io.EOF
	}}}, nil
}

// writeArchive writes where a name says. What is there already is not touched,
// and what could not be written whole is taken away again.
func (a *app) writeArchive(name string, in io.Reader) (err error) {
	switch {
	case name == "-":
		_, err := io.Copy(a.env.Stdout, in)
		return err
	case strings.HasSuffix(name, ".tar"):
		return writeNew(name, in, 0o600)
	}
	if err := os.Mkdir(name, 0o700); err != nil {
		return fail(ExitConflict, err, "choose a directory that does not exist yet")
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.RemoveAll(name))
		}
	}()
	r := tar.NewReader(in)
	for {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return durable.MkdirAll(name, 0o700) // syncs its entry
		}
		if err != nil {
			return err
		}
		if !filepath.IsLocal(h.Name) {
			return fmt.Errorf("archive entry %q points outside the target directory", h.Name)
		}
		path := filepath.Join(name, filepath.FromSlash(h.Name))
		if err := durable.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		if err := writeNew(path, r, 0o600); err != nil {
			return err
		}
	}
}

// writeNew writes a new file durably.
func writeNew(path string, in io.Reader, perm fs.FileMode) error {
	err := durable.Create(path, in, perm)
	if errors.Is(err, fs.ErrExist) {
		return fail(ExitConflict, err, "choose another file name, or delete the existing file")
	}
	return err
}

// received reads messages as bytes.
type received struct {
	next  func() ([]byte, error)
	rest  []byte
	count int64
}

func (r *received) Read(b []byte) (int, error) {
	for len(r.rest) == 0 {
		var err error
		if r.rest, err = r.next(); err != nil {
			return 0, err
		}
		r.count += int64(len(r.rest))
	}
	n := copy(b, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

func (a *app) savepointImport() *cobra.Command {
	var (
		label string
		o     outputFormat
	)
	cmd := &cobra.Command{
		Use: "import DIR|FILE.tar|-", Short: "Import an exported savepoint",
		Long: `Import an exported savepoint from a directory, a tar file or standard input (-). All
checksums are verified first, and a corrupt savepoint is rejected. The imported
savepoint gets a new ID.`,
		Example: "  weir savepoint import flights.tar\n  weir savepoint import flights-s3/ --label 'from production'",
		Args:    names("DIR|FILE.tar|-"),
		RunE: a.call(func(cmd *cobra.Command, c *clients, args []string) error {
			in, err := a.openArchive(args[0])
			if err != nil {
				return fmt.Errorf("import savepoint: %w", err)
			}
			defer in.Close()
			p := a.startProgress(waiting("importing " + args[0]))
			r, err := a.importArchive(cmd.Context(), c, in, label)
			p.end()
			if err != nil {
				return fmt.Errorf("cannot import savepoint from %s: %w", args[0], err)
			}
			got := r.GetSavepoint()
			if o == formatJSON {
				return printJSON(a.env.Stdout, got)
			}
			a.confirm("savepoint %s of pipeline %s, cluster %s: %s", got.GetId(), got.GetPipeline(), got.GetCluster(), size(r.GetBytes()))
			return nil
		}),
	}
	cmd.Flags().StringVar(&label, "label", "", "replace the savepoint's label")
	outputFlag(cmd, &o, formatTable, formatJSON)
	return cmd
}

func (a *app) importArchive(ctx context.Context, c *clients, in io.Reader, label string) (*weirv1.ImportSavepointResponse, error) {
	s := c.savepoints.ImportSavepoint(ctx)
	buf := make([]byte, transferPiece)
	for {
		n, err := io.ReadFull(in, buf)
		if n > 0 && s.Send(&weirv1.ImportSavepointRequest{Namespace: a.namespace, Data: buf[:n], Label: label}) != nil {
			break // the response contains the reason
		}
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			break
		}
		if err != nil {
			return nil, fmt.Errorf("cannot read the archive: %w", err)
		}
	}
	r, err := s.CloseAndReceive()
	if err != nil {
		return nil, err
	}
	return r.Msg, nil
}

// openArchive opens a file, standard input, or a folder as the archive it was.
func (a *app) openArchive(name string) (io.ReadCloser, error) {
	if name == "-" {
		return io.NopCloser(a.env.Stdin), nil
	}
	info, err := os.Stat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fail(ExitNotFound, err, "specify a file or directory written by weir savepoint export")
	}
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return os.Open(name)
	}
	entries, err := folderEntries(name)
	if err != nil {
		return nil, err
	}
	r, w := io.Pipe()
	go func() { _ = w.CloseWithError(packFolder(name, entries, w)) }() // it never fails
	return r, nil
}

// folderEntries lists the entries of an archive that was written as a folder, in their order.
func folderEntries(dir string) ([]string, error) {
	if _, err := os.Stat(filepath.Join(dir, savepointHeader)); err != nil {
		return nil, fail(ExitNotFound, fmt.Errorf("directory %s does not contain %s", dir, savepointHeader), "specify a file or directory written by weir savepoint export")
	}
	order := []string{savepointHeader, "graph.json", "pipeline.yaml", "manifest"}
	var rest []string
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		rel, err := filepath.Rel(dir, path)
		if name := filepath.ToSlash(rel); err == nil && name != lastEntry && !slices.Contains(order, name) {
			rest = append(rest, name)
		}
		return err
	})
	slices.Sort(rest)
	return append(append(order, rest...), lastEntry), err
}

func packFolder(dir string, entries []string, out io.Writer) error {
	w := tar.NewWriter(out)
	for _, name := range entries {
		if err := packFile(w, filepath.Join(dir, filepath.FromSlash(name)), name); err != nil {
			return err
		}
	}
	return w.Close()
}

func packFile(w *tar.Writer, path, name string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: info.Size()}); err != nil {
		return err
	}
	_, err = io.Copy(w, f)
	return err
}
