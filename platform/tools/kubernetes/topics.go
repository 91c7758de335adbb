package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/lazyregexp"
)

type topicSpec struct {
	Name       string `json:"name,omitempty"`
	Partitions uint32 `json:"partitions,omitempty"`
	Layout     string `json:"layout,omitempty"`
	Replicas   uint32 `json:"replicas,omitempty"`
	Streams    uint32 `json:"streams,omitempty"`
	MaxAge     string `json:"maxAge,omitempty"`
	MaxBytes   string `json:"maxBytes,omitempty"`

	Tiering *tieringSpec `json:"tiering,omitempty"`
}

var (
	layouts   = map[string]weirv1.Layout{"frames": weirv1.Layout_LAYOUT_FRAMES, "records": weirv1.Layout_LAYOUT_RECORDS}
	ageUnits  = map[string]uint64{"s": 1000, "m": 60_000, "h": 3_600_000, "d": 86_400_000} // in milliseconds
	sizeUnits = map[string]uint64{"": 1, "Ki": 1 << 10, "Mi": 1 << 20, "Gi": 1 << 30, "Ti": 1 << 40}
	quantity  = lazyregexp.New(`^([0-9]+)([A-Za-z]*)$`)
)

// parseQuantity parses an integer with a unit. An empty text is 0.
func parseQuantity(field, text string, units map[string]uint64, example string) (uint64, error) {
	if text == "" {
		return 0, nil
	}
	if parts := quantity.FindStringSubmatch(text); parts != nil {
		n, err := strconv.ParseUint(parts[1], 10, 64)
		if unit := units[parts[2]]; err == nil && unit != 0 && n <= math.MaxInt64/unit {
			return n * unit, nil
		}
	}
	return 0, rejection("invalid spec.%s %q: expected a value such as %s", field, text, example)
}

// topicRequest converts the spec of a Topic resource.
func topicRequest(t *task) (*weirv1.CreateTopicRequest, error) {
	s := t.Spec.topicSpec
	age, invalidAge := parseQuantity("maxAge", s.MaxAge, ageUnits, "12h or 7d")
	size, invalidSize := parseQuantity("maxBytes", s.MaxBytes, sizeUnits, "500Mi or 10Gi")
	tiering, invalidTiering := s.Tiering.request()
	return &weirv1.CreateTopicRequest{
		Namespace: t.namespace, Name: t.name, Partitions: s.Partitions, Layout: layouts[s.Layout], Replicas: s.Replicas, Streams: s.Streams, MaxAgeMs: age, MaxBytes: size,
		Tiering: tiering,
	}, cmp.Or(invalidAge, invalidSize, invalidTiering)
}

// checkImmutable returns an error if the request specifies another value for a setting that cannot change.
func checkImmutable(want *weirv1.CreateTopicRequest, have *weirv1.Topic) error {
	for _, f := range []struct {
		name       string
		want, have any
		set        bool
	}{
		{"partitions", want.GetPartitions(), have.GetPartitions(), want.GetPartitions() != 0},
		{"streams", want.GetStreams(), have.GetStreams(), want.GetStreams() != 0},
		{"layout", want.GetLayout(), have.GetLayout(), want.GetLayout() != weirv1.Layout_LAYOUT_UNSPECIFIED},
	} {
		if f.set && f.want != f.have {
			return rejection("cannot change the %s of topic %s from %v to %v; create another topic", f.name, have.GetName(), f.have, f.want)
		}
	}
	return nil
}

// topicKind reconciles Topic resources.
type topicKind struct {
	api    weirv1connect.TopicServiceClient
	listed map[string][]*weirv1.Topic // by namespace
}

func (*topicKind) plural() string { return "topics" }

// timeout is short, because a NATS cluster that is electing its leader drops requests.
func (*topicKind) timeout() time.Duration { return 15 * time.Second }

func (*topicKind) target(t *task) (namespace, name string) {
	return cmp.Or(t.Spec.Namespace, defaultNamespace), cmp.Or(t.Spec.Name, t.Metadata.Name)
}

// topicUID adds the time of creation to the incarnation, which is unique only within one cluster.
func topicUID(t *weirv1.Topic) string {
	return fmt.Sprintf("t%d-%x", t.GetIncarnation(), t.GetCreated().AsTime().UnixMicro())
}

func (k *topicKind) find(ctx context.Context, t *task, fresh bool) (*object, error) {
	all, ok := k.listed[t.namespace]
	if fresh || !ok {
		list, err := k.api.ListTopics(ctx, connect.NewRequest(&weirv1.ListTopicsRequest{Namespace: t.namespace}))
		if err != nil {
			return nil, fmt.Errorf("list topics: %w", err)
		}
		if k.listed == nil {
			k.listed = map[string][]*weirv1.Topic{}
		}
		all = list.Msg.GetTopics()
		k.listed[t.namespace] = all
	}
	i := slices.IndexFunc(all, func(one *weirv1.Topic) bool { return one.GetName() == t.name })
	if i < 0 {
		return nil, nil
	}
	return &object{uid: topicUID(all[i]), topic: all[i]}, nil
}

func (*topicKind) matches(_ context.Context, t *task) (bool, error) {
	want, err := topicRequest(t)
	have := t.object.topic
	return err == nil && checkImmutable(want, have) == nil && want.GetMaxAgeMs() == have.GetMaxAgeMs() && want.GetMaxBytes() == have.GetMaxBytes() &&
		tieringMatches(want.GetTiering(), have.GetTiering()), nil
}

// inherit reports false, because Topic resources have always had ownership records.
func (*topicKind) inherit(context.Context, *task) (bool, error) { return false, nil }

func (*topicKind) validate(_ context.Context, t *task) error {
	want, err := topicRequest(t)
	if err != nil || t.object == nil {
		return err
	}
	return checkImmutable(want, t.object.topic)
}

func (k *topicKind) apply(ctx context.Context, t *task) error {
	want, err := topicRequest(t)
	if err != nil {
		return err
	}
	if t.object != nil {
		_, err := k.api.UpdateTopic(ctx, connect.NewRequest(&weirv1.UpdateTopicRequest{Namespace: t.namespace, Name: t.name, MaxAgeMs: &want.MaxAgeMs, MaxBytes: &want.MaxBytes, Tiering: want.GetTiering()}))
		return err
	}
	created, err := k.api.CreateTopic(ctx, connect.NewRequest(want))
	if err == nil {
		t.own.UID = topicUID(created.Msg.GetTopic())
	}
	return err
}

// control does nothing, because a topic cannot be stopped.
func (*topicKind) control(context.Context, *task) error { return nil }

func (*topicKind) describe(context.Context, *task) (outcome, error) {
	return outcome{state: "ready", ready: true}, nil
}

// remove keeps a topic that any pipeline uses. Weir itself protects only the topics of running pipelines.
func (k *topicKind) remove(ctx context.Context, t *task) (done bool, err error) {
	if t.Spec.DeletionPolicy != policyDelete {
		return true, nil
	}
	info, err := k.api.GetTopic(ctx, connect.NewRequest(&weirv1.GetTopicRequest{Namespace: t.namespace, Name: t.name}))
	if err != nil {
		return false, err
	}
	if users := slices.Concat(info.Msg.GetReadBy(), info.Msg.GetWrittenBy()); len(users) > 0 {
		return false, rejection("topic %s is used by pipeline %s; delete the pipeline, or set spec.deletionPolicy to Retain", t.name, strings.Join(users, ", "))
	}
	_, err = k.api.DeleteTopic(ctx, connect.NewRequest(&weirv1.DeleteTopicRequest{Namespace: t.namespace, Name: t.name}))
	delete(k.listed, t.namespace)
	return err == nil, err
}
