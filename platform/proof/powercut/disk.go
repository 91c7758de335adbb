// Package powercut provides file systems that lose their unsynced data on request, as a disk does in a power failure.
// They require Linux and root.
package powercut

// Disk is a mounted file system whose power can be cut.
type Disk interface {
	// Cut records what a power failure at this moment would leave on the disk, and calls kill, which must end all
	// processes that use the disk. It then mounts the recorded state in place of the current one.
	Cut(kill func()) error
	Unmount() error
}
