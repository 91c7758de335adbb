package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/weirstream/weir/platform/protocol/signin"
)

// sessions are the tokens from weir login, by server URL. They are stored in a file that only the user can read.
type sessions map[string]signin.Issued

func sessionsFile() (string, error) {
	dir, err := os.UserConfigDir()
	return filepath.Join(dir, "weir", "sessions.json"), err
}

func readSessions() (sessions, error) {
	file, err := sessionsFile()
	if err != nil {
		return nil, err
	}
	b, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return sessions{}, nil
	}
	s := sessions{}
	if err == nil {
		err = json.Unmarshal(b, &s)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", file, err)
	}
	return s, nil
}

// write replaces the whole file, omitting expired sessions.
func (s sessions) write(now time.Time) error {
	for url, one := range s {
		if one.Expires.Before(now) {
			delete(s, url)
		}
	}
	file, err := sessionsFile()
	if err != nil {
		return err
	}
	b, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	draft, err := os.CreateTemp(filepath.Dir(file), "sessions-*") // accessible only to its owner
	if err != nil {
		return err
	}
	_, err = draft.Write(append(b, '\n'))
	if err = errors.Join(err, draft.Close()); err == nil {
		err = os.Rename(draft.Name(), file)
	}
	if err != nil {
		return errors.Join(err, os.Remove(draft.Name()))
	}
	return nil
}

// sessionToken returns the token from weir login for a server, if it is still valid. It treats an unreadable file as
// missing, and the server then reports that it requires a token.
func (a *app) sessionToken(server string) string {
	all, err := readSessions()
	if err != nil || !all[server].Expires.After(time.Now()) {
		return ""
	}
	return all[server].Token
}
