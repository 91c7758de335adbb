package catalog

import (
	"reflect"
	"strconv"
	"sync"
)

// The catalog levels. A node stops permanently at a command or field that it does not support, and would diverge from
// the other nodes if its Apply returned a different result. Each new feature therefore requires a level, and the
// catalog is raised to that level once every process in the cluster supports it. After a level has been merged, its
// number and meaning never change. docs/reference/compatibility.md lists all levels.
const (
	// LevelReleased is the level that commit a1daa13 reads. It is not stored in any snapshot or entry.
	LevelReleased = iota
	// LevelJoin rejects workers that do not support the catalog's level.
	LevelJoin
	// LevelRelations is for graphs with SQL or expression operators.
	LevelRelations
	// LevelConnectors is for graphs with connectors other than topics and files.
	LevelConnectors
	// LevelBroadcast is for graphs with broadcast state.
	LevelBroadcast
	// LevelChanges is for graphs that read or write upserts or retractions.
	LevelChanges
	// LevelSleep is for pipelines that release their slots while they are idle.
	LevelSleep
	// LevelViews is for graphs with materialized views.
	LevelViews
	// LevelFormats is for graphs that read or write formats with a schema, such as Avro.
	LevelFormats
	// LevelOnce is for graphs that run in batch mode, and emit their results when their input has ended.
	LevelOnce
	// LevelLate is for dead-letter topics whose stream is created with the first dead letter.
	LevelLate
	// LevelTables is for persistent SQL tables and views.
	LevelTables
	// LevelSuccessors is for backfill pipelines, which take over the name of another pipeline.
	LevelSuccessors
	// LevelWidth is for autoscaled pipelines.
	LevelWidth
	// LevelBeginnings is for topics that start with the contents of another stream, and for sources that wait.
	LevelBeginnings
	// LevelFolds is for graphs with stateful aggregate functions from modules.
	LevelFolds
	// LevelRevisions is for the revision history and for hot swaps.
	LevelRevisions
	// LevelBuckets is for graphs that read or write files in buckets, or watch directories.
	LevelBuckets
	// LevelReach is for limits on what the connectors of a namespace may access.
	LevelReach
	// LevelUnborn is for pipelines that are created asleep, before they have ever run.
	LevelUnborn
	// LevelCanary is for revisions whose new code processes a share of the keys.
	LevelCanary
	// LevelBehind is for savepoints of a stopped job that has never run its newest revision.
	LevelBehind
	// LevelPlanVersion2 is for graphs of SQL plan version 2, including the operators and options that only they use.
	LevelPlanVersion2
	// LevelWorkerStorage is for workers that spill output, compact state and request checkpoints.
	LevelWorkerStorage
	// LevelScheduledSavepoints is for savepoints that are created and deleted automatically.
	LevelScheduledSavepoints
	// LevelViewSources is for graphs that read the materialized views of other pipelines.
	LevelViewSources
	// LevelMemoryLimits is for the memory limits of namespaces, pipelines and queries.
	LevelMemoryLimits
	// LevelEndpoints is for graphs with functions that await endpoints, or with ML_PREDICT.
	LevelEndpoints
	// LevelCheckpointLog is for checkpoints that are stored in JetStream before they are copied to a bucket.
	LevelCheckpointLog
	// LevelTopicStreams is for topics that span several streams.
	LevelTopicStreams
	// LevelSharedLogs is for graphs whose CDC sources share a connection to their database.
	LevelSharedLogs
	// LevelWorkflows is for graphs with stateful functions whose handlers await.
	LevelWorkflows
	// LevelBucketCopies is for jobs that switch to the bucket's copy of their last checkpoint when their tasks have ended.
	LevelBucketCopies
	// LevelStoreOwnership is for claims on the object store, and for the record of deleted pipelines.
	LevelStoreOwnership
	// LevelAcceptedLoss is for jobs that continue although a destination has lost published output.
	LevelAcceptedLoss
	// LevelTopicQuotas is for the quota of topic storage, and for the setting of requests by read tokens.
	LevelTopicQuotas
	// LevelAccessOptions is for graphs with OAuth in endpoints or models, or with the new access options of connectors.
	// It also allows large reservations of checkpoint IDs.
	LevelAccessOptions
	// LevelPlanVersion3 is for graphs of SQL plan version 3, including the operators and options that only they use.
	LevelPlanVersion3
	// LevelSegmentFilters is for checkpoint segments of version 3.
	LevelSegmentFilters
	// LevelBlobWAL is for manifests in the write-ahead log of a blob directory.
	LevelBlobWAL
	// LevelPagedSegments is for checkpoint segments of version 4.
	LevelPagedSegments
	// LevelJournals is for the journals of the Raft log and of embedded NATS.
	LevelJournals
	// LevelRetainedOutput is for checkpoints that contain the output of earlier ones.
	LevelRetainedOutput
	// LevelWorkflowRecovery is for workflows of ABI 1.6, jobgraph.RenumberedMembers and the options of ADR 171.
	LevelWorkflowRecovery
	// LevelResync is for resync requests, mirrors, on_data_lost = resync, sources that read a checkpoint, the pending rows of
	// ADR 175, and the options for widened columns.
	LevelResync
	// LevelViewApplications is for aligned view sources, indexes and freshness of views, persistent definitions and scoped tokens.
	LevelViewApplications
	// LevelNATSStreams is for tiered topics, the options for existing streams and buckets, remote functions over gRPC, and Kerberos.
	LevelNATSStreams
	// LevelDottedTopics is for topic names with dots, and for the option exact_numbers of topic sources.
	LevelDottedTopics

	afterHighest
)

// HighestLevel is the highest catalog level that this build supports.
const HighestLevel = afterHighest - 1

// brings describes for users the features that require each level.
var brings = [afterHighest]string{
	LevelReleased:   "the features of commit a1daa13",
	LevelJoin:       "workers that report their supported level when they join",
	LevelRelations:  "pipelines with expressions or SQL",
	LevelConnectors: "pipelines with connectors other than topics and files",
	LevelBroadcast:  "pipelines with broadcast inputs",
	LevelChanges:    "pipelines that store tables in topics, or read and write changelogs",
	LevelSleep:      "pipelines that sleep (scale to zero) while idle",
	LevelViews:      "pipelines with materialized views",
	LevelFormats:    "pipelines that read or write Avro, Parquet or Protobuf",
	LevelOnce:       "SQL pipelines over bounded input",
	LevelLate:       "dead-letter topics whose stream is created on first use",
	LevelTables:     "persistent SQL tables and views",
	LevelSuccessors: "backfills of materialized views",
	LevelWidth:      "pipelines with autoscaling",
	LevelBeginnings: "backfills of topics",
	LevelFolds:      "pipelines with stateful user-defined aggregate functions",
	LevelRevisions:  "revision history and hot swaps",
	LevelBuckets:    "pipelines that use object storage or watch directories",
	LevelReach:      "limits on the hosts and directories that connectors can access",
	LevelUnborn:     "pipelines that start asleep",
	LevelCanary:     "canary deployments",
	LevelBehind:     "savepoints of pipelines that have not run their latest revision",

	LevelPlanVersion2:  "SQL pipelines with plan version 2",
	LevelWorkerStorage: "spilled output, compaction on workers and on-demand checkpoints",

	LevelScheduledSavepoints: "scheduled savepoints",
	LevelViewSources:         "pipelines that read materialized views",

	LevelMemoryLimits: "memory limits of namespaces, pipelines and queries",

	LevelEndpoints: "functions that await endpoints, and ML_PREDICT",

	LevelCheckpointLog: "on-demand checkpoints with state in a bucket",
	LevelTopicStreams:  "topics that span several streams",
	LevelSharedLogs:    "pipelines whose CDC sources share a connection",
	LevelWorkflows:     "workflows",
	LevelBucketCopies:  "recovery of idle and stopped pipelines without the checkpoint log",

	LevelStoreOwnership:   "claims on the object store",
	LevelAcceptedLoss:     "resuming pipelines with --accept-data-loss",
	LevelTopicQuotas:      "quotas for topic storage, and limits on the requests of read tokens",
	LevelAccessOptions:    "OAuth, TLS options of the http connector, and encryption options of buckets",
	LevelPlanVersion3:     "SQL pipelines with plan version 3",
	LevelSegmentFilters:   "Bloom filters in checkpoint segments",
	LevelBlobWAL:          "the write-ahead log for checkpoints in the data directory",
	LevelPagedSegments:    "checkpoint segments with pages",
	LevelJournals:         "journals for the Raft log and for topics",
	LevelRetainedOutput:   "sink output that is kept in later checkpoints",
	LevelWorkflowRecovery: "workflows that pause when they fail, moved struct members in state, and wait_for_checkpoint on sinks and remote functions",
	LevelResync:           "resyncs, mirrors, and backfills of failed CDC pipelines",
	LevelViewApplications: "views on views, indexes, materialized tables, persistent definitions and scoped tokens",
	LevelNATSStreams:      "tiered topics, options for existing NATS streams and buckets, remote functions over gRPC, and Kerberos",
	LevelDottedTopics:     "topic names with dots, and exact_numbers for topics",
}

// LevelFeatures describes the features that a level enables.
func LevelFeatures(level int) string {
	if level < 0 || level > HighestLevel {
		return "features that were added in a later version"
	}
	return brings[level]
}

// Needs returns the lowest level at which a command may be written to the Raft log. Fields with the tag `level` raise it
// if they are set.
func Needs(c Command) int {
	level := max(LevelReleased, commandLevels()[reflect.TypeOf(c)], levelOf(reflect.ValueOf(c)))
	if v, ok := c.(valueLeveler); ok {
		return max(level, v.valueLevel())
	}
	return level
}

// valueLeveler is a command with an existing field that accepts more values at a higher level.
type valueLeveler interface{ valueLevel() int }

var commandLevels = sync.OnceValue(func() map[reflect.Type]int {
	levels := make(map[reflect.Type]int, len(commands))
	for i := range commands {
		levels[reflect.TypeOf(commands[i].make())] = commands[i].level
	}
	return levels
})

func levelOf(v reflect.Value) int {
	need := LevelReleased
	switch v.Kind() {
	case reflect.Pointer:
		return levelOf(v.Elem())
	case reflect.Slice:
		if k := v.Type().Elem().Kind(); k == reflect.Struct || k == reflect.Pointer {
			for i := range v.Len() {
				need = max(need, levelOf(v.Index(i)))
			}
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Field(i).IsZero() {
				continue
			}
			if tag, ok := v.Type().Field(i).Tag.Lookup("level"); ok {
				level, _ := strconv.Atoi(tag) // a test parses all tags
				need = max(need, level)
			}
			need = max(need, levelOf(v.Field(i)))
		}
	}
	return need
}

// RaiseLevel raises the catalog's level. The proposer first checks every process in the cluster, because a node that does
// not support the level stops at this command.
type RaiseLevel struct {
	At    int64 `json:"at"`
	Level int   `json:"level"`
	// Worker is the newest registration at the time when the processes were checked. A later registration has not been checked.
	Worker uint64 `json:"worker,omitempty"`
}

func (c *RaiseLevel) apply(tx *txn) error {
	if c.Level <= tx.Settings.Level {
		return nil
	}
	for w := range tx.Workers() {
		if w.Epoch > c.Worker {
			return refuse(ErrStale, "cannot raise the catalog level to %d: worker %s joined after the compatibility check; retry", c.Level, w.ID)
		}
	}
	tx.Settings.Level = c.Level
	tx.changed(KindSettings, tx.Settings.ClusterID)
	return nil
}

// known rejects a level that only a later version supports, because this build cannot interpret such a catalog.
func known(level int) error {
	if level > HighestLevel {
		return refuse(ErrNewer, "the catalog level is %d, but this build supports only levels up to %d; upgrade this node", level, HighestLevel)
	}
	return nil
}
