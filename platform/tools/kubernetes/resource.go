package kubernetes

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"
)

// These names must match the Helm chart's custom resource definitions.
const (
	group = "weirstream.github.io"
	// finalizer makes Kubernetes keep a resource until its pipeline or topic has been handled.
	finalizer = group + "/pipeline"

	policyDelete  = "Delete"
	policyRetain  = "Retain"
	policyDiscard = "Discard" // deletes a pipeline with its unfinished work
)

// resource is a Pipeline or Topic resource.
type resource struct {
	Metadata metadata `json:"metadata"`
	Spec     spec     `json:"spec"`
	Status   status   `json:"status"`

	plural string // of its kind
}

type metadata struct {
	Namespace         string            `json:"namespace"`
	Name              string            `json:"name"`
	UID               string            `json:"uid"`
	Generation        int64             `json:"generation"`
	ResourceVersion   string            `json:"resourceVersion"`
	CreationTimestamp time.Time         `json:"creationTimestamp"`
	DeletionTimestamp *time.Time        `json:"deletionTimestamp"`
	Finalizers        []string          `json:"finalizers"`
	Annotations       map[string]string `json:"annotations"`
}

// spec has the fields of both kinds. Every field must be omitempty, so that adding one does not change digests.
type spec struct {
	Namespace      string `json:"namespace,omitempty"` // of Weir
	DeletionPolicy string `json:"deletionPolicy,omitempty"`
	pipelineSpec
	topicSpec
}

// digest identifies the settings that are applied to Weir.
func (s spec) digest() string {
	s.DeletionPolicy = ""
	text, _ := json.Marshal(s) // plain fields always encode
	return fmt.Sprintf("%.12x", sha256.Sum256(text))
}

func listPath(plural string) string { return "/apis/" + group + "/v1/" + plural }

func (r *resource) path() string {
	return fmt.Sprintf("/apis/%s/v1/namespaces/%s/%s/%s", group, r.Metadata.Namespace, r.plural, r.Metadata.Name)
}

func (r *resource) String() string {
	return r.plural + "/" + r.Metadata.Name + " in namespace " + r.Metadata.Namespace
}

func (r *resource) deleted() bool { return r.Metadata.DeletionTimestamp != nil }

// changed reports whether the operator has yet to act on the resource's latest edit.
func (r *resource) changed() bool { return r.Status.ObservedGeneration != r.Metadata.Generation }

// patchMetadata updates the metadata of a resource, unless the resource has been deleted and created again.
func (a *API) patchMetadata(ctx context.Context, r *resource, fields map[string]any) error {
	fields["uid"] = r.Metadata.UID
	var now resource
	if err := a.do(ctx, http.MethodPatch, r.path(), mergePatch, map[string]any{"metadata": fields}, &now); err != nil {
		return err
	}
	r.Metadata.Annotations, r.Metadata.Finalizers = now.Metadata.Annotations, now.Metadata.Finalizers
	if now.Metadata.Generation == r.Metadata.Generation {
		r.Metadata.ResourceVersion = now.Metadata.ResourceVersion
	}
	return nil
}

// release removes the finalizer, which lets Kubernetes remove a deleted resource.
func (a *API) release(ctx context.Context, r *resource) error {
	if !slices.Contains(r.Metadata.Finalizers, finalizer) {
		return nil
	}
	left := slices.DeleteFunc(slices.Clone(r.Metadata.Finalizers), func(f string) bool { return f == finalizer })
	err := a.patchMetadata(ctx, r, map[string]any{"finalizers": left, "resourceVersion": r.Metadata.ResourceVersion})
	if isStatus(err, http.StatusNotFound) {
		return nil
	}
	return err
}
