// Package diskspace reports the capacity of file systems.
package diskspace
