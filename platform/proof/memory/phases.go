package main

import (
	"context"
	"fmt"
	"time"
)

// engine is a Weir worker or a Flink cluster that processes the workload.
type engine struct {
	*process
	name, stateDir string
	// awaitRecords waits until the source has read count records, and returns how many it has read.
	awaitRecords func(count int64) (int64, error)
	// describeStore, if not nil, describes the use of the object store by the last records.
	describeStore func(records float64) string
}

// measurePhases prints the cost of each phase. The first record starts the measurement, which excludes startup.
func (e engine) measurePhases(ctx context.Context, w workload) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	firstUncached := len(phases) - 1
	if e.uncached {
		firstUncached = 1
	}
	read, err := e.awaitRecords(1)
	if err != nil {
		return err
	}
	for i, phase := range phases {
		if i == firstUncached {
			go keepUncached(ctx, e.stateDir)
		}
		started, from, cpu := time.Now(), read, e.cpuSeconds()
		if read, err = e.awaitRecords(w.phaseEnds()[i]); err != nil {
			return err
		}
		records := float64(read - from)
		line := fmt.Sprintf("%-12s %-22s %7.0f records/s, %5.1f µs of CPU time per record; peak %d MiB; %d MiB on disk",
			e.name, phase, records/time.Since(started).Seconds(), (e.cpuSeconds()-cpu)*1e6/records, e.peakMiB.Load(), sizeMiB(e.stateDir))
		if e.describeStore != nil {
			line += "; " + e.describeStore(records)
		}
		fmt.Println(line)
	}
	return nil
}
