package auth

import (
	"fmt"
	"strings"

	"github.com/weirstream/weir/raftmeta/catalog"
)

// Scope says how a call is held against the namespace of a token.
type Scope uint8

// The scopes.
const (
	// InNamespace is a call about the namespace that its request names; none means the default one.
	InNamespace Scope = iota + 1
	// InNamespaces is the same, but none means all of them.
	InNamespaces
	// Everywhere is a call about the whole cluster: a token of one namespace may not make it.
	Everywhere
	// Filtered is a call whose handler shows each caller what it may see.
	Filtered
)

// Access is what a method needs.
type Access struct {
	// Roles are those that may call it; none means that no token is needed.
	Roles []catalog.Role
	Scope Scope
}

// Open tells that anybody may call.
func (a Access) Open() bool { return len(a.Roles) == 0 }

// The roles that may do what needs at least one of them. An admin may everything.
var (
	nobody  []catalog.Role // in particular: no token at all is needed
	anyRole = []catalog.Role{catalog.RoleRead, catalog.RoleDeploy, catalog.RoleWorker, catalog.RoleAdmin}
	readers = []catalog.Role{catalog.RoleRead, catalog.RoleDeploy, catalog.RoleAdmin}
	deploys = []catalog.Role{catalog.RoleDeploy, catalog.RoleAdmin}
	admins  = []catalog.Role{catalog.RoleAdmin}
	workers = []catalog.Role{catalog.RoleWorker, catalog.RoleAdmin}
)

// methods is who may call what, by service and method. A test at the root holds
// that every method of the API is here.
var methods = map[string]map[string]Access{
	"weir.v1.TopicService": {
		"CreateTopic":   {deploys, InNamespace},
		"GetTopic":      {readers, InNamespace},
		"ListTopics":    {readers, InNamespace},
		"UpdateTopic":   {deploys, InNamespace},
		"DeleteTopic":   {deploys, InNamespace},
		"Publish":       {deploys, InNamespace},
		"PublishFrames": {deploys, InNamespace},
		"Read":          {readers, InNamespace},
		"Search":        {readers, InNamespace},
	},
	"weir.v1.ModuleService": {
		"PushModule":   {deploys, InNamespace},
		"GetModule":    {readers, InNamespace},
		"ListModules":  {readers, InNamespace},
		"DeleteModule": {deploys, InNamespace},
	},
	"weir.v1.PipelineService": {
		"ValidatePipeline":  {readers, InNamespace},
		"DiffPipeline":      {readers, InNamespace},
		"ApplyPipeline":     {deploys, InNamespace},
		"ListPipelines":     {readers, InNamespace},
		"GetPipeline":       {readers, InNamespace},
		"ExplainPipeline":   {readers, InNamespace},
		"WatchPipeline":     {readers, InNamespace},
		"StopPipeline":      {deploys, InNamespace},
		"ResumePipeline":    {deploys, InNamespace},
		"ResyncPipeline":    {deploys, InNamespace},
		"RescalePipeline":   {deploys, InNamespace},
		"ListRevisions":     {readers, InNamespace},
		"RollbackPipeline":  {deploys, InNamespace},
		"DeletePipeline":    {deploys, InNamespace},
		"Logs":              {readers, InNamespace},
		"ListCheckpoints":   {readers, InNamespace},
		"ListDeadLetters":   {readers, InNamespace},
		"ReplayDeadLetters": {deploys, InNamespace},
		"DeleteDeadLetters": {deploys, InNamespace},

		"AcknowledgeIncomplete": {deploys, InNamespace},
	},
	"weir.v1.ChangeSetService": {
		"PlanChangeSet":    {deploys, InNamespace},
		"PreviewChangeSet": {deploys, InNamespace},
		"ApplyChangeSet":   {deploys, InNamespace},
		"ListChangeSets":   {readers, InNamespace},
		"GetChangeSet":     {readers, InNamespace},
		"ListDependencies": {readers, InNamespace},
		"CancelChangeSet":  {deploys, InNamespace},
	},
	"weir.v1.ObserveService": {
		"ListStandings": {readers, InNamespace},
		"GetHistory":    {readers, InNamespace},
		"ListTasks":     {readers, InNamespace},
	},
	"weir.v1.SystemService": {
		"GetVersion":      {anyRole, Filtered},
		"Doctor":          {readers, Everywhere},
		"CreateNamespace": {admins, Everywhere},
		"ListNamespaces":  {readers, Filtered},
		"DeleteNamespace": {admins, Everywhere},

		"SetNamespaceLimits": {admins, Everywhere},
	},
	"weir.v1.StoreService": {
		"ClaimStore": {admins, Everywhere},
		"CleanStore": {admins, Everywhere},
	},
	"weir.v1.SavepointService": {
		"CreateSavepoint": {deploys, InNamespace},
		"ListSavepoints":  {readers, InNamespace},
		"GetSavepoint":    {readers, InNamespace},
		"ExportSavepoint": {deploys, InNamespace},
		"ImportSavepoint": {deploys, InNamespace},
		"DeleteSavepoint": {deploys, InNamespace},
		"RestorePipeline": {deploys, InNamespace},
	},
	"weir.v1.BackupService": {
		"CreateBackup":  {admins, Everywhere},
		"RestoreBackup": {admins, Everywhere},
	},
	"weir.v1.QueryService": {
		"Run":           {readers, InNamespace},
		"DefineTables":  {deploys, InNamespace},
		"ListViews":     {readers, InNamespace},
		"LookupView":    {readers, InNamespace},
		"SubscribeView": {readers, InNamespace},
	},
	"weir.v1.ConnectorService": {
		"TryConnectors":  {deploys, InNamespace},
		"DescribeSource": {deploys, InNamespace},
	},
	"weir.v1.VerifyService": {
		"VerifyPipeline": {deploys, InNamespace},
		"RepairPipeline": {deploys, InNamespace},
	},
	"weir.v1.ShadowService": {
		"StartShadowRun":  {deploys, InNamespace},
		"GetShadowRun":    {readers, InNamespace},
		"ListShadowRuns":  {readers, InNamespace},
		"CancelShadowRun": {deploys, InNamespace},
	},
	"weir.v1.UsageService": {
		"ListUsage": {readers, InNamespaces},
	},
	"weir.v1.StateService": {
		"GetState":  {readers, InNamespace},
		"DumpState": {readers, InNamespace},

		"RecordCalls":      {readers, InNamespace},
		"ProfileFunctions": {readers, InNamespace},
	},
	// Who may send or call may make a function do what it can: that is deploying's role, as publishing to a topic is.
	"weir.v1.FunctionService": {
		"Send":              {deploys, InNamespace},
		"Call":              {deploys, InNamespace},
		"GetFunctionState":  {readers, InNamespace},
		"WatchFunction":     {readers, InNamespace},
		"ListFunctions":     {readers, InNamespace},
		"GetFunction":       {readers, InNamespace},
		"ListQuarantine":    {readers, InNamespace},
		"ControlQuarantine": {deploys, InNamespace},
		"ListWorkflows":     {readers, InNamespace},
		"GetWorkflow":       {readers, InNamespace},
		"StartWorkflow":     {deploys, InNamespace},
		"SignalWorkflow":    {deploys, InNamespace},
		"RetryWorkflow":     {deploys, InNamespace},
		"CancelWorkflow":    {deploys, InNamespace},
	},
	"weir.v1.TokenService": {
		"CreateToken": {admins, InNamespaces},
		"ListTokens":  {admins, Filtered},
		"RevokeToken": {admins, Filtered},
	},
	"weir.v1.AuditService": {
		"ReadAudit": {admins, Filtered},
	},
	"weir.v1.SecretService": {
		"SetSecret":    {deploys, InNamespace},
		"ListSecrets":  {readers, InNamespace},
		"DeleteSecret": {deploys, InNamespace},
		"OpenSecret":   {[]catalog.Role{catalog.RoleWorker}, InNamespace}, // no admin's: a value never comes back to a person
	},
	"weir.v1.WorkerService": {
		"ListWorkers":      {readers, Everywhere},
		"ReadWorkerLog":    {readers, Everywhere},
		"DrainWorker":      {admins, Everywhere},
		"ListControllers":  {readers, Everywhere},
		"AddController":    {admins, Everywhere},
		"RemoveController": {admins, Everywhere},
	},
	"weir.v1.ClusterService": {
		"About":      {workers, Everywhere},
		"Join":       {workers, Everywhere},
		"Follow":     {workers, Everywhere},
		"Report":     {workers, Everywhere},
		"Drain":      {workers, Everywhere},
		"Leave":      {workers, Everywhere},
		"FindTopic":  {workers, InNamespace},
		"FindReach":  {workers, InNamespace},
		"FollowView": {workers, InNamespace},
		"HoldViews":  {workers, InNamespace},
		"Announce":   {workers, Everywhere},
	},
	"grpc.health.v1.Health": {
		"Check": {nobody, Filtered},
		"Watch": {nobody, Filtered},
	},
	"grpc.reflection.v1.ServerReflection":      {"ServerReflectionInfo": {anyRole, Filtered}},
	"grpc.reflection.v1alpha.ServerReflection": {"ServerReflectionInfo": {anyRole, Filtered}},
}

// paths is who may get what over plain HTTP.
var paths = map[string]Access{
	"/healthz": {nobody, Filtered},
	"/metrics": {readers, Everywhere},

	MetricsAccessPath: {readers, Everywhere},

	OpenAPIPath: {nobody, Filtered},
	SQLPath:     {readers, InNamespace},
	ViewsPath:   {readers, InNamespace},

	SessionsPath: {[]catalog.Role{catalog.RoleApp}, InNamespace},
}

// MetricsAccessPath says nothing but whether the caller may read metrics: workers,
// which have no catalog, ask there on behalf of those who want theirs.
const MetricsAccessPath = "/metrics/access"

// InternalPath begins the paths of what the processes of a cluster say to each
// other beside the API: the log's tunnel, exchange, objects.
const InternalPath = "/weir.internal/"

// ProfilePath is the prefix of Go's runtime profiles, which require the admin role.
const ProfilePath = "/debug/pprof/"

// FunctionsPath begins the paths of messages to functions over plain HTTP.
const FunctionsPath = "/v1/functions/"

// TopicsPath begins the paths of records for topics over plain HTTP.
const TopicsPath = "/v1/topics/"

// Paths of the plain HTTP API.
const (
	OpenAPIPath = "/v1/openapi.json"
	SQLPath     = "/v1/sql"
	ViewsPath   = "/v1/views"
	// SessionsPath creates session tokens.
	SessionsPath = "/v1/sessions"
	// OIDCSessionsPath and WebhooksPath are followed by a token ID. Their handlers verify a signature instead of a token.
	OIDCSessionsPath = SessionsPath + "/oidc/"
	WebhooksPath     = "/v1/webhooks/"
	// WorkflowsPath starts routes that each check the role of their procedure.
	WorkflowsPath = "/v1/workflows/"
	// RecordsSuffix follows TopicsPath and a topic name in the path that reads the topic.
	RecordsSuffix = "/records"
)

// readsData reports whether a path of the plain HTTP API reads a topic or a view.
func readsData(path string) bool {
	topic, ok := strings.CutPrefix(path, TopicsPath)
	return ok && strings.HasSuffix(topic, RecordsSuffix) || strings.HasPrefix(path, ViewsPath+"/")
}

// SignInPath begins the paths where people come who have no token yet.
const SignInPath = "/login"

// ConsolePath begins the paths of the web console, which holds nothing of anybody's:
// it asks for a token before it asks for more.
const ConsolePath = "/console/"

// AccessTo says what a path of the HTTP port needs: a procedure of the API, or a
// page. What is in no table is an admin's.
func AccessTo(path string) Access {
	if a, ok := paths[path]; ok {
		return a
	}
	if path == "/" || strings.HasPrefix(path, ConsolePath) || path == SignInPath || strings.HasPrefix(path, SignInPath+"/") {
		return Access{nobody, Filtered}
	}
	if strings.HasPrefix(path, OIDCSessionsPath) || strings.HasPrefix(path, WebhooksPath) {
		return Access{nobody, Filtered}
	}
	if strings.HasPrefix(path, InternalPath) {
		return Access{workers, Everywhere}
	}
	if readsData(path) || strings.HasPrefix(path, WorkflowsPath) {
		return Access{readers, InNamespace}
	}
	if strings.HasPrefix(path, FunctionsPath) || strings.HasPrefix(path, TopicsPath) {
		return Access{deploys, InNamespace}
	}
	if service, method, ok := strings.Cut(strings.TrimPrefix(path, "/"), "/"); ok {
		if a, ok := Method(service, method); ok {
			return a
		}
	}
	return Access{admins, Everywhere}
}

// Method says what a method of the API needs.
func Method(service, method string) (Access, bool) {
	a, ok := methods[service][method]
	return a, ok
}

// Admit refuses a caller whose role or namespace is not enough for a call, as far as the path tells.
func (a Access) Admit(p Principal, path string) error {
	if a.Open() {
		return nil
	}
	if p.IsApplication() { // the routes for applications call Principal.Permit instead
		return p.OutOfScope(fmt.Sprintf("use %.200q", path))
	}
	if path == SessionsPath {
		return &Refusal{ErrDenied, "only an application token can create a session", "start the server with --auth on, and use a token from: weir token create --role app --read VIEW"}
	}
	name := path[strings.LastIndexByte(path, '/')+1:]
	if strings.HasPrefix(path, FunctionsPath) {
		name = "sending a message to a function"
	}
	if strings.HasPrefix(path, TopicsPath) {
		name = "publishing to a topic"
	}
	if readsData(path) {
		name = "reading a topic or view"
	}
	for _, r := range a.Roles {
		if r != p.Role {
			continue
		}
		if a.Scope == Everywhere && p.Namespace != "" {
			return &Refusal{ErrDenied, fmt.Sprintf("token %s is restricted to namespace %s, but %s applies to the whole cluster", p.ID, p.Namespace, name),
				"use a token that was created without --namespace"}
		}
		return nil
	}
	return &Refusal{ErrDenied, fmt.Sprintf("token %s has the role %s, but %s requires %s", p.ID, p.Role, name, a.Roles[0]),
		"use a token with that role: weir token create --role " + string(a.Roles[0])}
}

// AdmitNamespace refuses a call about a namespace that is not the caller's.
func (a Access) AdmitNamespace(p Principal, namespace string) error {
	if p.Namespace == "" || a.Open() || a.Scope == Everywhere || a.Scope == Filtered {
		return nil
	}
	about := "namespace " + namespace
	switch {
	case namespace == "" && a.Scope == InNamespaces:
		about = "all namespaces"
	case namespace == "":
		namespace = catalog.DefaultNamespace
		about = "namespace " + namespace
	}
	if namespace == p.Namespace {
		return nil
	}
	return &Refusal{ErrDenied, fmt.Sprintf("token %s is restricted to namespace %s, but the request is for %s", p.ID, p.Namespace, about),
		fmt.Sprintf("pass --namespace %s or set WEIR_NAMESPACE (in a PostgreSQL client, the database name), or use another token", p.Namespace)}
}
