package kinesis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsmiddleware "github.com/aws/aws-sdk-go-v2/aws/middleware"
	sdk "github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"
	"github.com/aws/smithy-go"
	smithyendpoints "github.com/aws/smithy-go/endpoints"
	"github.com/aws/smithy-go/middleware"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/record/connector"
)

// client makes the requests for one stream. It does not retry.
type client struct {
	api    *sdk.Client
	target target
}

// regionalEndpoints sends every request to the region's endpoint, which namespaces list in their allowed hosts,
// instead of to a host name that is derived from the account.
type regionalEndpoints struct{}

// ResolveEndpoint implements sdk.EndpointResolverV2.
func (regionalEndpoints) ResolveEndpoint(ctx context.Context, p sdk.EndpointParameters) (smithyendpoints.Endpoint, error) {
	return sdk.NewDefaultEndpointResolverV2().ResolveEndpoint(ctx, sdk.EndpointParameters{Region: p.Region, Endpoint: p.Endpoint, UseFIPS: p.UseFIPS, UseDualStack: p.UseDualStack})
}

// Error codes of Kinesis.
const (
	throughputExceeded = "ProvisionedThroughputExceededException"
	limitExceeded      = "LimitExceededException"
	expiredIterator    = "ExpiredIteratorException"
	invalidArgument    = "InvalidArgumentException"
)

// hasCode reports whether err is an error response with one of the codes.
func hasCode(err error, codes ...string) bool {
	api, ok := errors.AsType[smithy.APIError](err)
	return ok && slices.Contains(codes, api.ErrorCode())
}

// clockSkew matches the messages for a signature with a wrong time, which shares its code with a wrong secret key.
var clockSkew = lazyregexp.New(`Signature (expired|not yet current)`)

// explain adds a hint to an error and marks it as permanent if retrying cannot help.
func (c *client) explain(err error) error {
	switch {
	case hasCode(err, "ResourceNotFoundException"):
		err = fmt.Errorf("stream %s not found: %w", c.target, err)
	case hasCode(err, "AccessDeniedException", "AccessDenied"):
		err = fmt.Errorf("access to stream %s was denied: %w", c.target, err)
	case hasCode(err, "InvalidSignatureException") && clockSkew.MatchString(err.Error()):
		return fmt.Errorf("the clock of this machine is wrong: %w", err)
	case hasCode(err, "UnrecognizedClientException", "InvalidSignatureException", "InvalidClientTokenId", "IncompleteSignatureException"):
		err = fmt.Errorf("authentication failed: check access_key and secret_key: %w", err)
	case !hasCode(err, "MissingAuthenticationTokenException", "ValidationException", "KMSAccessDeniedException", "KMSNotFoundException", "KMSDisabledException"):
		return err
	}
	return fmt.Errorf("%w: %w", connector.ErrPermanent, err)
}

// serverTime returns the time of a response on the server's clock, in whole seconds.
func serverTime(m middleware.Metadata) time.Time {
	if at, ok := awsmiddleware.GetServerTime(m); ok && !at.IsZero() {
		return at
	}
	return time.Now()
}

// optional returns nil for an empty string, which omits a request parameter.
func optional(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

// streamLimits are the settings of a stream that affect its clients.
type streamLimits struct {
	retention   time.Duration
	recordBytes int // including the partition key
}

// defaultLimits are the lowest settings that a stream can have.
var defaultLimits = streamLimits{retention: 24 * time.Hour, recordBytes: 1 << 20}

// limits returns the stream's settings. The permission to describe the stream is optional: without it, and on
// compatible servers that lack the operation, the defaults apply.
func (c *client) limits(ctx context.Context) (streamLimits, error) {
	l := defaultLimits
	out, err := c.api.DescribeStreamSummary(ctx, &sdk.DescribeStreamSummaryInput{StreamName: optional(c.target.StreamName), StreamARN: optional(c.target.StreamARN)})
	if err != nil {
		var response interface{ HTTPStatusCode() int }
		if !errors.As(err, &response) || response.HTTPStatusCode() == 0 || connector.TransientStatus(response.HTTPStatusCode()) || hasCode(err, limitExceeded) {
			return l, c.explain(err)
		}
	} else if s := out.StreamDescriptionSummary; s != nil {
		l.retention = max(l.retention, time.Duration(aws.ToInt32(s.RetentionPeriodHours))*time.Hour)
		l.recordBytes = max(l.recordBytes, int(aws.ToInt32(s.MaxRecordSizeInKiB))<<10)
	}
	return l, nil
}

// shardInfo describes a shard.
type shardInfo struct {
	ID       string
	Parent   string
	Adjacent string // the second parent of a merged shard
	Closed   bool   // it was split or merged
}

// listing holds the shards of a stream that are within its retention period.
type listing struct {
	shards []shardInfo
	at     time.Time // on the server's clock
}

func (c *client) shards(ctx context.Context) (l listing, err error) {
	for in := (&sdk.ListShardsInput{StreamName: optional(c.target.StreamName), StreamARN: optional(c.target.StreamARN)}); ; {
		page, err := c.api.ListShards(ctx, in)
		if err != nil {
			return l, c.explain(err)
		}
		if l.at.IsZero() {
			l.at = serverTime(page.ResultMetadata)
		}
		for _, s := range page.Shards {
			l.shards = append(l.shards, shardInfo{
				ID: aws.ToString(s.ShardId), Parent: aws.ToString(s.ParentShardId), Adjacent: aws.ToString(s.AdjacentParentShardId),
				Closed: s.SequenceNumberRange != nil && aws.ToString(s.SequenceNumberRange.EndingSequenceNumber) != "",
			})
		}
		if aws.ToString(page.NextToken) == "" {
			return l, nil
		}
		in = &sdk.ListShardsInput{NextToken: page.NextToken, StreamARN: in.StreamARN}
	}
}

// iterator returns a shard iterator. If the position names a record, the iterator starts at that record, so that the
// caller can tell whether it has expired.
func (c *client) iterator(ctx context.Context, shard string, from place) (string, error) {
	in := &sdk.GetShardIteratorInput{
		StreamName: optional(c.target.StreamName), StreamARN: optional(c.target.StreamARN), ShardId: &shard, ShardIteratorType: types.ShardIteratorTypeTrimHorizon,
	}
	switch {
	case from.latest:
		in.ShardIteratorType = types.ShardIteratorTypeLatest
	case from.After != "":
		in.ShardIteratorType, in.StartingSequenceNumber = types.ShardIteratorTypeAtSequenceNumber, &from.After
	case from.Millis != 0:
		in.ShardIteratorType, in.Timestamp = types.ShardIteratorTypeAtTimestamp, new(time.UnixMilli(from.Millis))
	}
	out, err := c.api.GetShardIterator(ctx, in)
	if err != nil {
		return "", c.explain(err)
	}
	return aws.ToString(out.ShardIterator), nil
}

// record is a Kinesis record.
type record struct {
	SequenceNumber string
	ArrivalMillis  int64
	Data           []byte
	PartitionKey   string
}

// page is a response to GetRecords.
type page struct {
	records []record
	next    string    // empty at the end of a closed shard
	behind  bool      // the shard has more records
	at      time.Time // on the server's clock
}

// maxRecords is the most that GetRecords returns.
const maxRecords = 10_000

func (c *client) records(ctx context.Context, iterator string, limit int) (page, error) {
	out, err := c.api.GetRecords(ctx, &sdk.GetRecordsInput{ShardIterator: &iterator, Limit: aws.Int32(int32(limit)), StreamARN: optional(c.target.StreamARN)})
	if err != nil {
		return page{}, c.explain(err)
	}
	p := page{records: make([]record, len(out.Records)), next: aws.ToString(out.NextShardIterator), at: serverTime(out.ResultMetadata)}
	p.behind = p.next != "" && (aws.ToInt64(out.MillisBehindLatest) > 0 || len(out.Records) >= limit)
	for i := range out.Records {
		r := &out.Records[i]
		arrival := aws.ToTime(r.ApproximateArrivalTimestamp).Round(time.Millisecond)
		p.records[i] = record{aws.ToString(r.SequenceNumber), arrival.UnixMilli(), r.Data, aws.ToString(r.PartitionKey)}
	}
	return p, nil
}

// entry is a record to be written.
type entry struct {
	Data         []byte
	PartitionKey string
}

// put writes records. For each record it returns the reason for its rejection, or an empty string.
func (c *client) put(ctx context.Context, all []entry) (failed []string, err error) {
	in := &sdk.PutRecordsInput{StreamName: optional(c.target.StreamName), StreamARN: optional(c.target.StreamARN), Records: make([]types.PutRecordsRequestEntry, len(all))}
	for i := range all {
		in.Records[i] = types.PutRecordsRequestEntry{Data: all[i].Data, PartitionKey: &all[i].PartitionKey}
		if all[i].Data == nil { // the SDK treats nil as a missing parameter
			in.Records[i].Data = []byte{}
		}
	}
	out, err := c.api.PutRecords(ctx, in)
	if err != nil {
		return nil, c.explain(err)
	}
	if len(out.Records) != len(all) {
		return nil, fmt.Errorf("the PutRecords response contains %d results, but %d records were sent", len(out.Records), len(all))
	}
	failed = make([]string, len(all))
	for i, r := range out.Records {
		if code := aws.ToString(r.ErrorCode); code != "" {
			failed[i] = code + ": " + aws.ToString(r.ErrorMessage)
		}
	}
	return failed, nil
}
