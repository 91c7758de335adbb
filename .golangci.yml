# golangci-lint starts from all linters; each one that is off has its reason.
version: "2"
linters:
  default: all
  disable:
    - cyclop # counts branches; a table of cases is easy to read and has many
    - depguard # arch_test.go holds the arrows between packages, with reasons
    - dogsled # a call may be made for its error alone
    - dupl # looks for equal shapes; similar tests are meant
    - err113 # a sentence for a user is made where the facts are; sentinels exist where callers branch
    - exhaustive # a switch over a few of many kinds has a default
    - exhaustruct # zero values mean the default by design
    - protogetter # fields of messages that we made or checked are read directly
    - forbidigo # fmt.Print is what commands do
    - funcorder # files read top-down by use, not by kind
    - funlen # tables and protocols are long and flat
    - gochecknoglobals # tables of the field are globals that nobody changes
    - gocognit # see cyclop
    - goconst # a word that stands twice is not yet a constant
    - gocyclo # see cyclop
    - godoclint # its rules on links and headings do not fit ours
    - gomoddirectives # examples replace the SDK by the one beside them
    - gosec # flags every conversion and every file that a flag names
    - inamedparam # interfaces name parameters where the type does not say enough
    - interfacebloat # a backend has as many methods as state has operations
    - ireturn # factories of operators and connectors return their contracts
    - lll # 160 columns are fine, tables may be longer
    - maintidx # see cyclop
    - mnd # numbers of formats stand beside their byte diagrams
    - nestif # see cyclop
    - nilnil # "no manifest before" is not an error
    - nlreturn # blank lines part thoughts, not statements
    - noinlineerr # if err := f(); err != nil is the language's idiom
    - nonamedreturns # names document results that have one type
    - paralleltest # most tests measure or own a port, a clock or a folder
    - prealloc # measured where it matters
    - recvcheck # values read, pointers write
    - tagliatelle # JSON names are snake_case, short in the catalog
    - testpackage # tests of cores see inside
    - tparallel # see paralleltest
    - unqueryvet # is for programs that ask a database; here SELECT * is a query to be tested
    - unparam # signatures follow contracts
    - varnamelen # short names for short scopes
    - wastedassign # shadows staticcheck
    - whitespace # gofmt decides
    - wrapcheck # wrapped once, where the thing has a name
    - wsl # see nlreturn
    - wsl_v5 # see nlreturn
    - noctx # tests and local tools call without deadlines on purpose
    - contextcheck # background work outlives the call that starts it
    - embeddedstructfieldcheck # order of fields follows reading order
    - godot # comments of one clause need no full stop
    - revive # its naming rules contradict the field's words (state.State, batch.Batch)
    - gocritic # style preferences beyond gofmt
    - perfsprint # outside hot paths fmt is clearer
    - predeclared # min, max, len as local names are avoided by review
    - usestdlibvars # false alarms on literal "GET" patterns of ServeMux
    - intrange # loops over a moving bound
    - thelper # helpers that only read need no t.Helper
    - nakedret # short functions
    - promlinter # names are held by a test of the exposition
    - dupword # tables repeat words
    - forcetypeassert # one-line assertions on values that we put there
    - errchkjson # what we encode are structs of our own, which always can be
    - errname # types of errors end in Error, sentinels begin with Err
    - modernize # taken over by gofix from time to time
    - testifylint # testify is not used
    - musttag # wire structs of tests
    - gosmopolitan # times are UTC where they are stored; local where they are shown
    - containedctx # a chain and a guest keep the context of their task's life; see their comments
    - fatcontext # see containedctx
    - spancheck # no tracing yet
    - iface # small contracts may be equal in shape
    - errorlint # %v is meant where a cause must not be matched
    - bodyclose # streams of the Connect client are closed by their owner
    - copyloopvar # Go 1.22
    - nilerr # an error that is an answer is said in its place
    - gomodguard # its successor gomodguard_v2 is on
    - goprintffuncname # problem(), refuse() read better
    - canonicalheader # NATS headers are case-sensitive
    - makezero # append after make is meant in encoders
    - arangolint # no ArangoDB
    - asasalint # variadic any is passed on
    - nolintlint # reasons are sentences
    - gochecknoinits # none are used; arch and review hold it
    - grouper # grouping by idea
    - decorder # order by idea
    - importas # aliases by idea
    - goheader # no headers
    - godox # tested by grep in CI
  settings:
    misspell:
      ignore-rules: [mosquitto, ect] # a broker and a time zone
    errcheck:
      exclude-functions:
        - (io.Closer).Close # what was read is known; writers check Close
        - (*os.File).Close
        - (net.Conn).Close
        - (net.Listener).Close
        - os.RemoveAll # of temporary folders
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    staticcheck:
      checks: [all, -QF1001, -QF1002, -QF1008, -QF1010, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022]
  exclusions:
    rules:
      - path: platform/store/(blob/blobtest/suite|snapshot/write)\.go
        linters: [errcheck] # a listing that is broken off; a pipe that is closed with a cause
      - text: 'Error return value of `.*[Cc]lose` is not checked' # of what was only read
        linters: [errcheck]
      - path: _test\.go
        linters: [errcheck, usetesting, mirror, misspell]
    generated: strict
    paths: [platform/api, testdata]
formatters:
  enable: [gofmt]
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
