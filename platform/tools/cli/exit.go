package cli

import "github.com/spf13/cobra"

// Exit codes. Scripts branch on them, so a number never changes its meaning.
const (
	ExitOK           = 0
	ExitFailure      = 1
	ExitUsage        = 2
	ExitNotFound     = 3
	ExitRefused      = 4
	ExitConflict     = 5
	ExitUnreachable  = 6
	ExitDenied       = 7
	ExitDiffers      = 8
	ExitInconclusive = 9
	ExitInterrupted  = 130
)

func exitCodesTopic() *cobra.Command {
	return &cobra.Command{
		Use:   "exit-codes",
		Short: "Exit codes of all commands",
		Long: `Every command exits with one of these codes. Their meanings never change.

    0   success
    1   failure: the operation failed on the server or locally, or weir doctor
        found an error
    2   usage: unknown command or flag, or missing argument
    3   not found: the topic, module, pipeline, checkpoint or file does not exist
    4   rejected: a file or value is invalid, the current state does not allow the
        operation, or a test failed
    5   conflict: the object already exists or was modified concurrently
    6   unreachable: cannot connect to the server
    7   denied: the token is missing or lacks permission, or a certificate is not
        trusted
    8   differs: weir diff --exit-code, weir pipeline diff --exit-code,
        weir pipeline shadow or weir pipeline verify found differences
    9   inconclusive: weir pipeline verify could not prove a result equal or
        different
  130   interrupted: canceled with Ctrl-C or at a confirmation prompt

With --error-format json, the last line of standard error describes the error:

  {"error":{"code":"not_found","exit_code":3,"message":"…","hint":"…","problems":[]}}

Each problem has the fields file, line, column, message and hint. The message is empty
if standard output contains the details, as for a failed test.`,
	}
}
