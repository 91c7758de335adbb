package cli

import (
	"bufio"
	"context"
	"fmt"
	"strings"
)

// sure asks for confirmation at a terminal before an irreversible action. It does not prompt in scripts.
func (a *app) sure(ctx context.Context, question string, yes bool) error {
	if yes || !a.env.InTerminal || !a.env.ErrTerminal {
		return nil
	}
	fmt.Fprintf(a.env.Stderr, "%s [y/N] ", question)
	answer := make(chan string, 1)
	go func() { // ends with the process if there is no answer
		line, _ := bufio.NewReader(a.env.Stdin).ReadString('\n')
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case said := <-answer:
		if said == "y" || said == "yes" {
			return nil
		}
		a.confirm("nothing was changed")
	case <-ctx.Done():
		fmt.Fprintln(a.env.Stderr)
	}
	return said(ExitInterrupted)
}
