package connectortest

import (
	"os/exec"
	"runtime"
	"testing"
)

func TestAProgramOutlivesTheThreadThatLaunchedIt(t *testing.T) {
	for range 2 { // one of the attempts can run on the main thread, which never ends
		c, launched := exec.Command("sleep", "0.1"), make(chan (<-chan struct{}))
		go func() {
			runtime.LockOSThread() // the thread ends with the goroutine
			ended, err := Launch(c)
			if err != nil {
				t.Error(err)
			}
			launched <- ended
		}()
		if <-<-launched; c.ProcessState.ExitCode() != 0 {
			t.Errorf("the program ended with %v", c.ProcessState)
		}
	}
}
