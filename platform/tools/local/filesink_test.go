package local

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestARunWritesTheFileSinksOfAScript(t *testing.T) {
	dir := t.TempDir()
	script := fmt.Sprintf(`CREATE TABLE one (n INT) WITH ('connector' = 'filesystem', 'path' = '%[1]s/one/n.json', 'format' = 'json');
CREATE TABLE many (n INT) WITH ('connector' = 'filesystem', 'path' = 'file://%[1]s/many', 'format' = 'csv');
CREATE TABLE other (n INT) WITH ('connector' = 'topic', 'topic' = 'other', 'format' = 'json');
INSERT INTO one VALUES (1); INSERT INTO many VALUES (2); INSERT INTO other VALUES (3);`, dir)
	if err := os.Mkdir(filepath.Join(dir, "one"), 0o700); err != nil {
		t.Fatal(err)
	}
	var printed []string
	for range 2 { // the second run must add to the files of the first
		if err := Run(t.Context(), Options{Pipeline: pipeline(t, script), WriteFiles: true, Write: func(_ string, line []byte) error {
			printed = append(printed, string(line))
			return nil
		}}); err != nil {
			t.Fatal(err)
		}
	}
	var written []string
	paths, _ := filepath.Glob(filepath.Join(dir, "*", "[^._]*"))
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		written = append(written, strings.Fields(string(text))...)
	}
	if !slices.Equal(written, []string{"2", "2", `{"n":1}`, `{"n":1}`}) || !slices.Equal(printed, []string{`{"n":3}`, `{"n":3}`}) {
		t.Errorf("the files contain %q, and %q was printed", written, printed)
	}
}

func TestAnUnboundedRunPublishesFiles(t *testing.T) {
	dir := t.TempDir()
	path := pipeline(t, `CREATE TABLE numbers (n INT) WITH ('connector' = 'datagen', 'rows-per-second' = '10');
CREATE TABLE files (n INT) WITH ('connector' = 'filesystem', 'path' = 'file://`+dir+`', 'format' = 'csv');
INSERT INTO files SELECT n FROM numbers;`)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- Run(ctx, Options{Pipeline: path, WriteFiles: true}) }()
	defer func() {
		cancel()
		<-ended
	}()
	for deadline := time.Now().Add(2 * time.Minute); len(ended) == 0 && time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		if files, _ := filepath.Glob(filepath.Join(dir, "[^._]*")); len(files) > 0 {
			return
		}
	}
	t.Error("the run has published no file")
}

func TestARowThatAFileSinkRejectsBecomesADeadLetter(t *testing.T) {
	dir := t.TempDir()
	path := pipeline(t, `CREATE TABLE files (n INT, p STRING) PARTITIONED BY (p) WITH ('connector' = 'file', 'path' = '`+dir+`/', 'format' = 'json');
INSERT INTO files VALUES (1, REPEAT('x', 254)), (2, 'ok');`)
	var letters []string
	if err := Run(t.Context(), Options{Pipeline: path, WriteFiles: true, Write: func(sink string, line []byte) error {
		letters = append(letters, sink+string(line))
		return nil
	}}); err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob(filepath.Join(dir, "p=ok", "[^._]*"))
	if len(files) != 1 || len(letters) != 1 || !strings.HasPrefix(letters[0], "{") || !strings.Contains(letters[0], "255") {
		t.Errorf("files %q, dead letters %q", files, letters)
	}
}
