package catalog

import (
	"errors"
	"math"
	"testing"
)

func TestTheTopicQuotaCoversTheSizeLimits(t *testing.T) {
	create := func(name, system string, size int64) Command {
		return &CreateTopic{Namespace: DefaultNamespace, Name: name, Partitions: 1, Layout: LayoutFrames, System: system, Retention: Retention{MaxBytes: size}}
	}
	resize := func(name string, size int64) Command {
		return &SetTopicRetention{Namespace: DefaultNamespace, Name: name, Retention: Retention{MaxBytes: size}}
	}
	quota := func(size int64) Command {
		return &SetLimits{Namespace: DefaultNamespace, Limits: LimitChange{TopicBytes: &size}}
	}
	s := New()
	for i, step := range []struct {
		command Command
		err     error
		total   int64
	}{
		{create("a", "", 0), nil, 0},
		{quota(100), ErrInUse, 0},
		{resize("a", 60), nil, 60},
		{quota(100), nil, 60},
		{create("b", "", 0), ErrLimit, 60},
		{create("b", "", 41), ErrLimit, 60},
		{create("b", "", math.MaxInt64), ErrLimit, 60},
		{create("b", "", 40), nil, 100},
		{resize("a", 61), ErrLimit, 100},
		{resize("a", 0), ErrLimit, 100},
		{create("letters", "dead_letter", 30), nil, 130},
		{resize("letters", 31), ErrLimit, 130},
		{resize("a", 50), nil, 120},
		{&DeleteTopic{Namespace: DefaultNamespace, Name: "b"}, nil, 80},
		{resize("a", 70), nil, 100},
		{quota(0), nil, 100},
		{create("c", "", 0), nil, 100},
	} {
		next, _, err := s.Apply(step.command)
		if err == nil {
			s = next
		}
		if total := s.TopicBytes(DefaultNamespace); !errors.Is(err, step.err) || total != step.total {
			t.Fatalf("step %d: got %v and a total of %d, expected %v and %d", i, err, total, step.err, step.total)
		}
	}
}

func TestReadTokensSendRequestsOnlyIfTheNamespaceAllowsThem(t *testing.T) {
	for _, value := range []string{"", RequestsAllowed, RequestsDenied} {
		s, _, err := New().Apply(&SetLimits{Namespace: DefaultNamespace, Limits: LimitChange{ReadTokenRequests: &value}})
		if err != nil || s.ReadTokenRequests(DefaultNamespace) != (value == RequestsAllowed) {
			t.Errorf("the limit %q has the wrong effect: %v", value, err)
		}
	}
}
