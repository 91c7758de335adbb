package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	cdx "github.com/CycloneDX/cyclonedx-go"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/validate"
)

// repository is a small repository with Weir's layout and a program that prints its version. The other files in its
// packages are Weir's own.
type repository struct {
	*testing.T
	root string
	now  time.Time
}

func newRepository(t *testing.T) *repository {
	r := &repository{T: t, root: t.TempDir(), now: time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC)}
	for name, text := range map[string]string{
		"go.mod":                    "module github.com/weirstream/weir\n\ngo 1.26.0\n",
		"LICENSE":                   "Do what you want.\n",
		"platform/cmd/weir/main.go": "package main\n\nvar version, revision string\n\nfunc main() { println(version, revision) }\n",
		"web/dist/licenses.txt":     "## left - 1.0.0 (MIT)\n",
		"web/package-lock.json": `{"packages": {"": {"name": "console"}, "node_modules/left": {"version": "1.0.0", "integrity": "sha512-AQI=", "license": "MIT"},
			"node_modules/left/node_modules/@some/thing": {"version": "2.0.0"}, "node_modules/tool": {"version": "3.0.0", "dev": true}}}`,
	} {
		r.write(name, text)
	}
	r.write("CHANGELOG.md", "## 0.5\n")
	if err := os.CopyFS(filepath.Join(r.root, "platform/packaging/linux"), os.DirFS("../linux")); err != nil {
		t.Fatal(err)
	}
	r.git("init", "--quiet")
	return r
}

func (r *repository) write(name, text string) {
	r.Helper()
	path := filepath.Join(r.root, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o600)); err != nil {
		r.Fatal(err)
	}
}

// git runs git with a generic identity, one day later than the previous call.
func (r *repository) git(args ...string) string {
	r.Helper()
	r.now = r.now.AddDate(0, 0, 1)
	cmd := exec.CommandContext(r.Context(), "git", args...)
	cmd.Dir = r.root
	cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_SYSTEM=/dev/null",
		"GIT_AUTHOR_NAME=n", "GIT_AUTHOR_EMAIL=n@example.com", "GIT_COMMITTER_NAME=n", "GIT_COMMITTER_EMAIL=n@example.com",
		"GIT_AUTHOR_DATE="+r.now.Format(time.RFC3339), "GIT_COMMITTER_DATE="+r.now.Format(time.RFC3339))
	out, err := cmd.CombinedOutput()
	if err != nil {
		r.Fatalf("git %v: %v\n%s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (r *repository) commit(subject string) string {
	r.Helper()
	r.git("add", "--all")
	r.git("commit", "--quiet", "--allow-empty", "--message", subject)
	return r.git("rev-parse", "HEAD")
}

func (r *repository) source() source {
	r.Helper()
	s, err := sourceOf(r.Context(), r.root)
	if err != nil {
		r.Fatal(err)
	}
	return s
}

func TestVersionComesFromTheHistoryAndChangesFromTheChangelog(t *testing.T) {
	r := newRepository(t)
	is := func(want string) {
		t.Helper()
		if got := r.source().version; got != want {
			t.Errorf("version %s, want %s", got, want)
		}
	}
	first := r.commit("server: it starts")
	is("0.5.0+1." + first[:10])
	r.git("tag", "v1.0.0")
	r.git("tag", "nightly")
	is("1.0.0")
	r.commit("sql: sums are exact")
	r.commit("A <b> for the server")
	third := r.commit("server, cli: they stop")
	is("1.0.0+3." + third[:10])
	r.git("tag", "--annotate", "--message", "Soon", "v1.1.0-rc.1")
	is("1.1.0-rc.1")
	r.write("new", "")
	is("1.1.0-rc.1+changed")
	r.commit("sql: it is quick")
	r.git("tag", "v1.1.0")

	var text bytes.Buffer
	if err := writeChanges(&text, r.root, "commit"); err != nil {
		t.Fatal(err)
	}
	if want := "## 0.5\n"; text.String() != want {
		t.Errorf("changes:\n%s\nwant:\n%s", text.String(), want)
	}

	r.git("tag", "--delete", "v1.1.0", "v1.1.0-rc.1", "v1.0.0")
	r.git("tag", "v2")
	if _, err := sourceOf(t.Context(), r.root); err == nil || !strings.Contains(err.Error(), "v2 is not a valid version") {
		t.Errorf("a tag v2: %v", err)
	}
	part := filepath.Join(t.TempDir(), "part")
	r.git("clone", "--quiet", "--depth=1", "file://"+r.root, part)
	if _, err := sourceOf(t.Context(), part); err == nil || !strings.Contains(err.Error(), "git fetch --unshallow --tags") {
		t.Errorf("a shallow clone: %v", err)
	}
}

// Builds a release of a small program twice, and then inspects all of its files.
func TestARelease(t *testing.T) {
	r := newRepository(t)
	commit := r.commit("server: it starts")
	r.git("tag", "v1.1.0-rc.1")
	// All targets use the same binary, because cross-compiling is slow and packages do not inspect it.
	here := target{runtime.GOOS, runtime.GOARCH}
	program, err := builder(r.root, t.TempDir())(t.Context(), r.source(), here)
	if err != nil {
		t.Fatal(err)
	}
	content := readFile(t, program)
	if out, err := exec.CommandContext(t.Context(), program).CombinedOutput(); err != nil || string(out) != "v1.1.0-rc.1 "+commit[:12]+"\n" {
		t.Errorf("the program says %q, %v", out, err)
	}
	tree := filepath.Join(t.TempDir(), "tree") // git behaves differently in a linked work tree
	r.git("worktree", "add", "--quiet", "--detach", tree)
	if again, err := builder(tree, t.TempDir())(t.Context(), r.source(), here); err != nil || !bytes.Equal(readFile(t, again), content) {
		t.Errorf("the program is another when it is built elsewhere, %v", err)
	}

	scripts := t.TempDir()
	for name, text := range map[string]string{"python.wasm": "snake", "LICENSE.python": "Hiss.\n"} {
		if err := os.WriteFile(filepath.Join(scripts, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	outs := []string{filepath.Join(t.TempDir(), "a"), filepath.Join(t.TempDir(), "b")}
	for _, out := range outs {
		o := options{root: r.root, out: out, interpreters: scripts, log: io.Discard, targets: []target{{"linux", "amd64"}, {"linux", "arm64"}, {"darwin", "arm64"}},
			build: func(context.Context, source, target) (string, error) { return program, nil }}
		if err := release(t.Context(), o); err != nil {
			t.Fatal(err)
		}
	}
	made := filesOf(t, outs[0])
	if again := filesOf(t, outs[1]); !maps.EqualFunc(made, again, bytes.Equal) {
		for name, text := range made {
			if !bytes.Equal(text, again[name]) {
				t.Errorf("%s is another the second time", name)
			}
		}
	}
	names := slices.Sorted(maps.Keys(made))
	if want := []string{
		"CHANGELOG.md", "SHA256SUMS", "THIRD-PARTY.txt", "weir-1.1.0~rc.1-1.aarch64.rpm", "weir-1.1.0~rc.1-1.x86_64.rpm",
		"weir_1.1.0-rc.1.cdx.json", "weir_1.1.0-rc.1_image_amd64.tar", "weir_1.1.0-rc.1_image_arm64.tar",
		"weir_1.1.0-rc.1_linux_amd64.tar.gz", "weir_1.1.0-rc.1_linux_arm64.tar.gz", "weir_1.1.0-rc.1_macos_arm64.tar.gz",
		"weir_1.1.0~rc.1_amd64.deb", "weir_1.1.0~rc.1_arm64.deb",
	}; !slices.Equal(names, want) {
		t.Errorf("files %q\nwant  %q", names, want)
	}

	t.Run("sums", func(t *testing.T) {
		var want strings.Builder
		for line := range strings.Lines(string(made[sums])) {
			name := strings.TrimSpace(line[2*sha256.Size:])
			fmt.Fprintf(&want, "%x  %s\n", sha256.Sum256(made[name]), name)
		}
		if lines := strings.Count(want.String(), "\n"); want.String() != string(made[sums]) || lines != len(made)-1 {
			t.Errorf("%s\nwant %d lines:\n%s", made[sums], len(made)-1, want.String())
		}
	})
	t.Run("archive", func(t *testing.T) {
		const top = "weir_1.1.0-rc.1_macos_arm64/"
		files := untar(t, unzip(t, made["weir_1.1.0-rc.1_macos_arm64.tar.gz"]))
		sameList(t, files, "drwxr-xr-x 0:0 "+top, "-rwxr-xr-x 0:0 "+top+"weir", "-rw-r--r-- 0:0 "+top+"LICENSE",
			"-rw-r--r-- 0:0 "+top+"THIRD-PARTY.txt", "-rw-r--r-- 0:0 "+top+"CHANGELOG.md", "-rw-r--r-- 0:0 "+top+"python.wasm")
		if !bytes.Equal(files[1].text, content) {
			t.Error("it has another program")
		}
	})
	t.Run("deb", func(t *testing.T) { looksLikeDebian(t, made["weir_1.1.0~rc.1_arm64.deb"], content) })
	t.Run("rpm", func(t *testing.T) { looksLikeRPM(t, filepath.Join(outs[0], "weir-1.1.0~rc.1-1.aarch64.rpm")) })
	t.Run("image", func(t *testing.T) {
		looksLikeAnImage(t, filepath.Join(outs[0], "weir_1.1.0-rc.1_image_arm64.tar"), commit, content)
	})
	t.Run("bom", func(t *testing.T) {
		var bom cdx.BOM
		if err := cdx.NewBOMDecoder(bytes.NewReader(made["weir_1.1.0-rc.1.cdx.json"]), cdx.BOMFileFormatJSON).Decode(&bom); err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, c := range *bom.Components {
			got = append(got, c.PackageURL)
		}
		std := "pkg:golang/std@" + strings.TrimPrefix(runtime.Version(), "go")
		if want := []string{std, "", "pkg:npm/left@1.0.0", "pkg:npm/%40some/thing@2.0.0"}; !slices.Equal(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
		if h := (*(*bom.Components)[2].Hashes)[0]; h.Value != "0102" || h.Algorithm != cdx.HashAlgoSHA512 {
			t.Errorf("hash %+v", h)
		}
	})
	t.Run("notices", func(t *testing.T) {
		if text := string(made["THIRD-PARTY.txt"]); !strings.Contains(text, "\nCPython\n\nHiss.\n") || !strings.Contains(text, "\n## left - 1.0.0 (MIT)\n") {
			t.Error(text)
		}
		if err := os.Remove(filepath.Join(scripts, "LICENSE.python")); err != nil {
			t.Fatal(err)
		}
		if _, err := interpretersIn(scripts, io.Discard); err == nil || !strings.Contains(err.Error(), "go tool task python") {
			t.Errorf("an interpreter without a licence: %v", err)
		}
	})
	t.Run("again", func(t *testing.T) {
		r.commit("server: it goes on")
		r.git("tag", "v1.1.0")
		mine := filepath.Join(outs[1], "mine")
		if err := os.WriteFile(mine, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := release(t.Context(), options{root: r.root, out: outs[1], log: io.Discard, targets: []target{{"darwin", "arm64"}},
			build: func(context.Context, source, target) (string, error) { return program, nil }}); err != nil {
			t.Fatal(err)
		}
		want := []string{"CHANGELOG.md", "SHA256SUMS", "THIRD-PARTY.txt", "mine", "weir_1.1.0.cdx.json", "weir_1.1.0_macos_arm64.tar.gz"}
		if got := slices.Sorted(maps.Keys(filesOf(t, outs[1]))); !slices.Equal(got, want) {
			t.Errorf("files %q, want %q", got, want)
		}
	})
}

func looksLikeDebian(t *testing.T, deb, program []byte) {
	parts := map[string][]byte{}
	rest, ok := bytes.CutPrefix(deb, []byte("!<arch>\n"))
	for ok && len(rest) > 60 {
		size, err := strconv.Atoi(strings.TrimSpace(string(rest[48:58])))
		if err != nil {
			t.Fatal(err)
		}
		parts[strings.TrimRight(string(rest[:16]), " /")] = rest[60 : 60+size]
		rest = rest[60+size+size%2:]
	}
	control := map[string]string{}
	for _, f := range untar(t, unzip(t, parts["control.tar.gz"])) {
		control[f.Name] = string(f.text)
	}
	for _, line := range []string{"Package: weir", "Version: 1.1.0~rc.1", "Architecture: arm64", "Pre-Depends: passwd"} {
		if !strings.Contains(control["./control"], line+"\n") {
			t.Errorf("control has no line %q:\n%s", line, control["./control"])
		}
	}
	if control["./conffiles"] != "/etc/weir/server.yaml\n/etc/weir/worker.yaml\n" {
		t.Errorf("conffiles: %q", control["./conffiles"])
	}
	for script, file := range scripts {
		if control["./"+script] != string(readFile(t, filepath.Join("../linux", file))) {
			t.Errorf("%s is not %s: %q", script, file, control["./"+script])
		}
	}
	files := untar(t, unzip(t, parts["data.tar.gz"]))
	if i := slices.IndexFunc(files, func(f file) bool { return f.Name == "./usr/lib/weir/weir" }); i < 0 || !bytes.Equal(files[i].text, program) {
		t.Error("it has another program, or none")
	}
	files = slices.DeleteFunc(files, func(f file) bool { return f.Typeflag == tar.TypeDir && f.Gname == "root" })
	for i := range files {
		files[i].owners = files[i].Uname + ":" + files[i].Gname
		files[i].Name = strings.TrimSuffix(files[i].Name, "/")
	}
	sameList(t, files, packaged...)
}

// scripts maps Debian's script names to ours.
var scripts = map[string]string{"preinst": "before-install.sh", "postinst": "after-install.sh", "prerm": "before-remove.sh", "postrm": "after-remove.sh"}

// packaged lists the contents of both packages, except for shared system directories.
var packaged = []string{
	"drwxr-x--- root:weir ./etc/weir",
	"-rw-r----- root:weir ./etc/weir/server.yaml",
	"-rw-r----- root:weir ./etc/weir/worker.yaml",
	"Lrwxrwxrwx root:root ./usr/bin/weir",
	"-rw-r--r-- root:root ./usr/lib/systemd/system/weir-server.service",
	"-rw-r--r-- root:root ./usr/lib/systemd/system/weir-worker.service",
	"-rw-r--r-- root:root ./usr/lib/weir/python.wasm",
	"-rwxr-xr-x root:root ./usr/lib/weir/weir",
	"-rw-r--r-- root:root ./usr/share/doc/weir/CHANGELOG.md",
	"-rw-r--r-- root:root ./usr/share/doc/weir/THIRD-PARTY.txt",
	"-rw-r--r-- root:root ./usr/share/doc/weir/copyright",
	"drwx------ weir:weir ./var/lib/weir",
}

// looksLikeRPM inspects a package with rpm.
func looksLikeRPM(t *testing.T, path string) {
	if _, err := exec.LookPath("rpm"); err != nil {
		t.Skip("rpm is missing")
	}
	ask := func(format string) string {
		t.Helper()
		out, err := exec.CommandContext(t.Context(), "rpm", "--query", "--package", "--queryformat", format, path).Output()
		if err != nil {
			t.Fatal(err)
		}
		return string(out)
	}
	if got := ask("%{NAME} %{VERSION} %{RELEASE} %{ARCH} %{BUILDHOST} [%{REQUIRES} ]"); !strings.HasPrefix(got, "weir 1.1.0~rc.1 1 aarch64 weir ") || !strings.Contains(got, " /usr/sbin/useradd ") {
		t.Error(got)
	}
	if got, want := ask("[%{FILEMODES:perms} %{FILEUSERNAME}:%{FILEGROUPNAME} .%{FILENAMES}\n]"), strings.ReplaceAll(strings.Join(packaged, "\n"), "Lrwxrwxrwx", "l---------")+"\n"; got != want {
		t.Errorf("files:\n%s\nwant:\n%s", got, want)
	}
	if got := ask("[%{FILENAMES} %{FILEFLAGS:fflags}\n]"); !strings.Contains(got, "/etc/weir/server.yaml cn\n/etc/weir/worker.yaml cn\n") {
		t.Errorf("settings would be replaced: %s", got)
	}
	for tag, file := range map[string]string{"PREIN": "before-install.sh", "POSTIN": "after-install.sh", "PREUN": "before-remove.sh", "POSTUN": "after-remove.sh"} {
		if got := ask("%{" + tag + "}"); got != string(readFile(t, filepath.Join("../linux", file))) {
			t.Errorf("%s is not %s: %q", tag, file, got)
		}
	}
}

func looksLikeAnImage(t *testing.T, path, commit string, program []byte) {
	// Load the image through Docker's manifest, and as an OCI layout.
	img, err := tarball.ImageFromPath(path, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := validate.Image(img); err != nil {
		t.Error(err)
	}
	dir := t.TempDir()
	for _, f := range untar(t, readFile(t, path)) {
		to := filepath.Join(dir, f.Name)
		if f.Typeflag == tar.TypeDir {
			err = os.MkdirAll(to, 0o755)
		} else {
			err = os.WriteFile(to, f.text, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	index, err := layout.ImageIndexFromPath(dir)
	if err != nil {
		t.Fatal(err)
	}
	if err := validate.Index(index); err != nil {
		t.Error(err)
	}
	config, err := img.ConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	if c := config.Config; c.User != "65532:65532" || !slices.Equal(c.Entrypoint, []string{"/usr/bin/weir"}) || config.OS != "linux" ||
		config.Architecture != "arm64" || c.Labels["org.opencontainers.image.revision"] != commit {
		t.Errorf("%+v", config)
	}
	layers, err := img.Layers()
	if err != nil {
		t.Fatal(err)
	}
	var files []file
	for _, l := range layers {
		r, err := l.Uncompressed()
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, untar(t, text)...)
	}
	for _, f := range files {
		switch f.Name {
		case "usr/bin/weir":
			if !bytes.Equal(f.text, program) {
				t.Error("it has another program")
			}
		case "etc/ssl/certs/ca-certificates.crt":
			if !x509.NewCertPool().AppendCertsFromPEM(f.text) || bytes.Count(f.text, []byte("BEGIN CERTIFICATE")) < 100 {
				t.Errorf("%d bytes of authorities", len(f.text))
			}
		}
	}
	files = slices.DeleteFunc(files, func(f file) bool { return f.Typeflag == tar.TypeDir && f.Uid == 0 && f.Mode == 0o755 })
	sameList(t, files, "-rw-r--r-- 0:0 etc/group", "-rw-r--r-- 0:0 etc/passwd", "-rw-r--r-- 0:0 etc/ssl/certs/ca-certificates.crt",
		"dtrwxrwxrwx 0:0 tmp/", "drwx------ 65532:65532 var/lib/weir/", "-rwxr-xr-x 0:0 usr/bin/weir",
		"-rw-r--r-- 0:0 usr/share/doc/weir/copyright", "-rw-r--r-- 0:0 usr/share/doc/weir/THIRD-PARTY.txt", "-rw-r--r-- 0:0 usr/bin/python.wasm")
}

func TestNoticesContainModuleLicenses(t *testing.T) {
	in := inside{goVersion: "1", modules: map[string]string{"github.com/google/uuid@v1.6.0": ""}}
	var text bytes.Buffer
	if err := in.writeNotices(t.Context(), &text, "../../.."); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"\ngithub.com/google/uuid v1.6.0\n\nCopyright (c) 2009,2014 Google Inc.", "\nGo 1\n", "Copyright 2009 The Go Authors.",
		"https://github.com/kieler/elkjs", "\n## elkjs - ", "\n## react - "} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("%q is missing in\n%s", want, text.String())
		}
	}
}

func TestUnitsPassSystemdVerification(t *testing.T) {
	if _, err := exec.LookPath("systemd-analyze"); err != nil {
		t.Skip("systemd-analyze is missing")
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	args := []string{"verify", "--man=no", "--recursive-errors=no"}
	for _, name := range []string{"weir-server.service", "weir-worker.service"} {
		unit := bytes.ReplaceAll(readFile(t, filepath.Join("../linux", name)), []byte("/usr/bin/weir"), []byte(self))
		if err := os.WriteFile(filepath.Join(dir, name), unit, 0o600); err != nil {
			t.Fatal(err)
		}
		args = append(args, filepath.Join(dir, name))
	}
	if out, err := exec.CommandContext(t.Context(), "systemd-analyze", args...).CombinedOutput(); err != nil || bytes.Contains(out, []byte(dir)) {
		t.Errorf("%v\n%s", err, out)
	}
}

// A file of an archive.
type file struct {
	*tar.Header
	text   []byte
	owners string
}

func untar(t *testing.T, text []byte) (files []file) {
	t.Helper()
	for r := tar.NewReader(bytes.NewReader(text)); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file{h, text, fmt.Sprintf("%d:%d", h.Uid, h.Gid)})
	}
}

// sameList compares with lines like those of ls.
func sameList(t *testing.T, files []file, want ...string) {
	t.Helper()
	var got []string
	for _, f := range files {
		got = append(got, fmt.Sprintf("%s %s %s", f.FileInfo().Mode(), f.owners, f.Name))
	}
	if !slices.Equal(got, want) {
		t.Errorf("files:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func unzip(t *testing.T, text []byte) []byte {
	t.Helper()
	r, err := gzip.NewReader(bytes.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	out, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func filesOf(t *testing.T, dir string) map[string][]byte {
	t.Helper()
	found, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string][]byte{}
	for _, f := range found {
		files[f.Name()] = readFile(t, filepath.Join(dir, f.Name()))
	}
	return files
}
