openapi: 3.1.0
info:
  title: Flamestore HTTP API
  version: "1"
  license: { name: Apache 2.0, identifier: Apache-2.0 }
  description: |
    The API of Grafana Pyroscope, with the additions that api-extensions.md describes.

    Paths of the form `/package.Service/Method` are RPC methods, shown here as Connect calls with JSON. They also accept
    binary Connect, gRPC and gRPC-web; methods without side effects accept Connect's GET. The files in `proto/` describe
    their fields. Times are Unix milliseconds. Responses omit default values and have 64-bit integers as strings.

    `RecordingRulesService` exists only with `tenant_settings.recording_rules.enabled`.

    With `auth.file`, requests need a credential. security.md has the role of each route.

    `x-aliases` lists other paths with the same operations.

    ### Headers of query responses

    A partial response has these headers, and a complete one has none of them:

    | header, or gRPC metadata | content |
    |---|---|
    | `X-Flamestore-Partial: true` | the response is incomplete |
    | `X-Flamestore-Missing` | what is missing, for people, such as `a block; ingester NAME`. After eight names, it has the number of the others |
    | `X-Flamestore-Missing-Kinds` | the kinds of these, for programs, such as `block, process` |

    A response that lacks data also has a mark in its body, or gets 503 if its format cannot show one (api-extensions.md),
    unless `Accept` has the parameter `reads-partial-headers=true`.

    `X-Flamestore-Query-Stats` has these counts:

    | name | number of |
    |---|---|
    | `blocks` | blocks that were queried; a response that consists of several queries counts them for each |
    | `cached-blocks` | of these, blocks whose partial result was cached |
    | `tables`, `cached-tables` | footers, series lists and symbols of blocks that were needed; of these, those in memory |
    | `pages`, `cached-pages` | pages that were looked up in the disk cache; of these, valid ones that it had |
    | `requests` | read requests to the bucket, or reads in a directory |
    | `bytes` | bytes that these requests returned |

    If two queries need the same data at the same time, it is read once and counted for the first one.
servers:
  - url: http://localhost:4040
security: [{}, { tenant: [] }, { token: [] }, { password: [] }, { certificate: [] }, { session: [] }]
tags:
  - { name: push, description: Ingestion. Served by distributors. }
  - { name: query, description: Queries. Served by query-frontends. }
  - { name: settings, description: Settings and files of user interfaces. Served by query-frontends. }
  - { name: debuginfo, description: Debug information of native code. Served by distributors and query-frontends. }
  - { name: blocks, description: "Blocks, retention and deletion." }
  - { name: process, description: State of the process that receives the request. }
  - { name: unsupported, description: Present so that clients can detect that the feature is disabled. }
  - { name: ui, description: The web UI. }

paths:
  /ingest:
    x-aliases: [/ingest/, /pyroscope/ingest, /pyroscope/ingest/]
    post:
      operationId: ingest
      tags: [push]
      summary: Push a profile in one of the formats of formats.md
      parameters:
        - { name: name, in: query, required: true, schema: { type: string }, example: checkout.cpu, description: "Service, type and labels, as in app.cpu{key=value}." }
        - { name: format, in: query, schema: { type: string, examples: [pprof, folded, lines, jfr, speedscope, trie, tree, perf, cpuprofile, heapprofile, heap] }, example: folded, description: "Detected from the body by default." }
        - { name: from, in: query, schema: { type: string }, example: now-1m, description: "Start of the profile; the default is until." }
        - { $ref: "#/components/parameters/until" }
        - { name: sampleRate, in: query, schema: { type: number, default: 100 }, description: "Samples per second." }
        - { name: units, in: query, schema: { type: string }, description: "What is counted, if the name has no type." }
        - { name: markAssumed, in: query, schema: { type: boolean, default: false }, description: "Marks a guessed rate, duration or clock also if the upload has both from and until." }
        - { name: ignoreSuffix, in: query, schema: { type: boolean, default: false }, description: "Ignores the last part of the name, so that a service with dots needs no type, as in `shop.example.cpu`." }
        - { name: spyName, in: query, schema: { type: string }, description: "Name of the profiler." }
        - { $ref: "#/components/parameters/idempotencyKey" }
      requestBody:
        required: true
        content:
          text/plain: { example: "main;work 30" }
          application/octet-stream: {}
          multipart/form-data: { schema: { type: object, properties: { profile: {}, sample_type_config: {}, jfr: {}, labels: {} } } }
      responses:
        "200": { $ref: "#/components/responses/Stored" }
        default: { $ref: "#/components/responses/Error" }
  /profiling/v1/input:
    x-aliases: [/api/v2/profile]
    post:
      operationId: ingestDatadog
      tags: [push]
      summary: Push the upload of one of Datadog's profilers
      requestBody:
        required: true
        content:
          multipart/form-data: { schema: { type: object, properties: { event: {} } } }
      responses:
        "200": { $ref: "#/components/responses/Stored" }
        "422": { $ref: "#/components/responses/Error" }
        default: { $ref: "#/components/responses/Error" }
  /v1development/profiles:
    x-aliases: [/v1development/profiles/, /opentelemetry.proto.collector.profiles.v1development.ProfilesService/Export]
    post:
      operationId: exportOtlp
      tags: [push]
      summary: Push an OTLP ExportProfilesServiceRequest
      parameters:
        - { $ref: "#/components/parameters/idempotencyKey" }
      requestBody:
        required: true
        content:
          application/json: { example: { resourceProfiles: [] } }
          application/x-protobuf: {}
      responses:
        "200":
          description: An ExportProfilesServiceResponse; `partial_success` reports rejected profiles.
          content: { application/json: {}, application/x-protobuf: {} }
        default: { $ref: "#/components/responses/OtlpError" }
  /api/v1/import:
    post:
      operationId: import
      tags: [push]
      summary: Store profiles of any age that another server has stored
      description: >-
        For `flamectl import`. Rate limits, quotas, sampling, relabeling and the limit of series do not apply. Profiles with the same
        labels and `id` count once for 30 minutes.
      requestBody:
        description: A `push.v1.PushRequest`.
        content: { application/proto: { example: "" } }
      responses:
        "200": { description: "X-Flamestore-Profiles counts the stored profiles, X-Flamestore-Duplicates those of them that were known, and X-Flamestore-Left-Out names the refused ones." }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/import/times:
    get:
      operationId: importTimes
      tags: [query]
      summary: List the exact times of the profiles of a service
      description: For `flamectl import`. Without `service`, it returns only the tenant and the start of its retention. It fails if the answer would be partial.
      parameters:
        - { name: service, in: query, schema: { type: string } }
        - { name: type, in: query, description: The id of a profile type., schema: { type: string } }
        - { name: from, in: query, schema: { type: string } }
        - { name: until, in: query, schema: { type: string } }
      responses:
        "200":
          description: "`tenant`, `keptFromNanos`, and `series` with `labels`, `liveNanos` and `importedNanos`."
          content: { application/json: { schema: { type: object } } }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/query:
    get:
      operationId: query
      tags: [query]
      summary: Query one selection, or compare two with `vs`
      parameters:
        - { $ref: "#/components/parameters/query" }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
        - { $ref: "#/components/parameters/maxNodes" }
        - { $ref: "#/components/parameters/format" }
        - { $ref: "#/components/parameters/aggregation" }
      responses:
        "200":
          description: The flame graph as JSON or as a page, a call graph in DOT, collapsed stacks, a gzipped pprof, or all samples as an Arrow stream.
          content: { application/json: { schema: { $ref: "#/components/schemas/Rendered" } }, text/html: {}, text/plain: {}, application/octet-stream: {}, application/vnd.apache.arrow.stream: {} }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/export:
    post:
      operationId: export
      tags: [query]
      summary: Download the stacks of a selection, with the values of the web UI
      description: |
        `selection` is a `SelectMergeStacktracesRequest`, and `format` is `pprof`, `collapsed` or `dot`.
        [api-extensions.md](api-extensions.md#files-of-a-page-post-apiv1export) describes the values.
      requestBody:
        required: true
        content:
          application/json:
            example:
              selection: { profileTypeID: cpu, labelSelector: '{service_name="checkout"}', start: 1700000000000, end: 1700003600000, weighted: true }
              format: collapsed
      responses:
        "200":
          description: A gzipped pprof, collapsed stacks or a call graph. It is empty if no sample matches.
          content: { application/octet-stream: {}, text/plain: {} }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/query/parse:
    get:
      operationId: parseQuery
      tags: [query]
      summary: Resolve a query text to profile types, selectors and offsets
      description: |
        It returns one or two `sides`. Each has its `profileType`, `selector` and
        `offsetMs`, and `namesType`, which is false if the type is only the default. If the side adds up stored types, it also has their ids as
        `profileTypes`. If it has those or `leftOut`, it has the word as `shortType`. Send that word as `profileTypeID` to get the same selection from other calls.
      parameters:
        - { $ref: "#/components/parameters/query" }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
      responses:
        "200":
          description: One side, or two for a text with `vs`.
          content: { application/json: {} }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/advice:
    get:
      operationId: advice
      tags: [query]
      summary: List well-known waste of CPU time, for one service or for all
      description: |
        For a large fleet, the ends of the range are [estimated as for costs](storage.md#estimates-for-large-fleets). Of a long range, the server reads the stacks of only
        some slices, which [`advice.rs`](../../crates/query/analysis/src/advice.rs) chooses.
      parameters:
        - { name: query, in: query, schema: { type: string }, example: "{}", description: "By default, all services." }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 10000, default: 100 } }
        - { name: whole, in: query, schema: { type: boolean, default: false }, description: "Judges the profiles of a service together, however few they are, as for a file. Work of its start then counts too." }
      responses:
        "200":
          description: The items, the most expensive first.
          content: { application/json: { schema: { $ref: "#/components/schemas/AdviceReport" } } }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/growth:
    get:
      operationId: growth
      tags: [query]
      summary: Measure the growth of a gauge within processes, by function
      description: |
        The type is `inuse_space`, or any other gauge that `query` names.
      parameters:
        - { name: query, in: query, required: true, schema: { type: string }, example: checkout }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 10000, default: 100 } }
      responses:
        "200":
          description: The functions of one service, the largest growth first.
          content: { application/json: { schema: { $ref: "#/components/schemas/GrowthReport" } } }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/endpoints:
    get:
      operationId: endpoints
      tags: [query]
      summary: List each span name with its cost, its change and its most expensive spans
      parameters:
        - { name: query, in: query, schema: { type: string }, example: "cpu{}" }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
        - { name: compare, in: query, schema: { type: string }, example: 7d, description: "The distance to the earlier range. By default, that range is the one just before." }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 10000, default: 100 } }
      responses:
        "200":
          description: One row for each service and span name, the most expensive first.
          content: { application/json: { schema: { $ref: "#/components/schemas/EndpointReport" } } }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/spans:
    get:
      operationId: spans
      tags: [query]
      summary: List the most expensive spans, or find a trace, span or profile
      parameters:
        - { name: query, in: query, schema: { type: string }, example: "cpu{}", description: "By default, all services. The default type is CPU time, or every type if `id` is given." }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
        - { name: id, in: query, schema: { type: string }, description: "16 hex digits for a span, 32 for a trace, or the UUID of a profile. A trace id may lack its leading zeros." }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 10000, default: 100 } }
      responses:
        "200":
          description: The rows of each profile type, the most expensive first.
          content: { application/json: { schema: { $ref: "#/components/schemas/SpanReport" } } }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/compare:
    post:
      operationId: compare
      tags: [query]
      summary: Compare two selections, and name the functions that explain their difference
      description: |
        The request has these fields:

        | field | meaning |
        |---|---|
        | `left`, `right` | the baseline and the other side, as the sides of `Diff`, with the same profile type or [short type](api-extensions.md#short-profile-types). `end` is excluded |
        | `baseline` | `left` (the default), or `earlier`: if the sides differ only in time, the earlier one is the baseline. The response then has it as `left`, and `swapped` is `true` |
        | `limit` | the number of rows; 100 by default, at most 10,000 |
        | `search` | only functions whose name contains this text or matches it as a regular expression, ignoring case |
        | `functions` | only functions with these exact names, at most 1,000 |
        | `graph` | with `{"maxNodes": N}` or `{}`, the response also has the flame graph of the compared profiles, in the form of `Diff`, and the origins of its names |
        | `conditions` | up to 20 [conditions](findings.md#conditions-and-doubts), such as `regression>5%`. They raise `limit` to at least 500, and cannot be combined with `search` or `functions` |
        | `files` | if the sides were loaded from two files: `left` and `right`, each with `run`, a value of [`profile_run`](findings.md#runs), and optionally `iterationNanos`, the time of an iteration of up to 10,000 benchmarks, with 512 KiB of names |

        `search` and `functions` apply before `limit`, and also find folded functions. An unknown field or an invalid condition gets 400.
      requestBody:
        required: true
        content:
          application/json:
            example:
              left: { profileTypeID: "process_cpu:cpu:nanoseconds:cpu:nanoseconds", labelSelector: '{version="1.4"}', start: 1700000000000, end: 1700003600000 }
              right: { profileTypeID: "process_cpu:cpu:nanoseconds:cpu:nanoseconds", labelSelector: '{version="1.5"}', start: 1700000000000, end: 1700003600000 }
              conditions: ["regression>5%"]
      responses:
        "200":
          description: Both sides, the ranked functions, the result in words, and the results of the conditions.
          content: { application/json: { schema: { $ref: "#/components/schemas/ComparisonReport" } } }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/costs:
    get:
      operationId: costs
      tags: [query]
      summary: List the most expensive functions, libraries, services or label values
      description: |
        Without `from` and `until`, the range is the last hour, and the costs of a short run are means over its own time.

        If summaries answer all of a question, its result is cached until its profiles change. That needs the summary of the hour after the range too,
        and a range within the retention.
        If the retention cuts the earlier range of a comparison and leaves a week or more, that range starts at the next midnight in UTC that is over an hour later.
      parameters:
        - { name: query, in: query, schema: { type: string }, example: "cpu{}", description: "By default, the CPU time of all services." }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
        - { name: by, in: query, schema: { type: string, default: function }, example: library, description: "`function`, `library`, `service` or a label." }
        - { name: function, in: query, schema: { type: string }, description: "Counts only the frames of this function." }
        - { name: library, in: query, schema: { type: string }, description: "Counts only the frames of this library." }
        - { name: file, in: query, schema: { type: string }, description: "With `function`, the file that tells it from its namesakes." }
        - { name: compare, in: query, schema: { type: string }, example: 7d, description: "Also reads the range that is this much earlier." }
        - { name: round, in: query, schema: { type: boolean, default: false }, description: "Allows [an estimate for the ends of the range](storage.md#estimates-for-large-fleets)." }
        - { name: sort, in: query, schema: { type: string, enum: [self, total], default: self } }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 10000, default: 100 } }
      responses:
        "200":
          description: >-
            The rows, the most expensive first.
          content: { application/json: { schema: { $ref: "#/components/schemas/CostReport" } } }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/lines:
    get:
      operationId: lines
      tags: [query]
      summary: List the cost of each source line of a function
      parameters:
        - { $ref: "#/components/parameters/query" }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
        - { name: function, in: query, required: true, schema: { type: string }, example: main, description: "The complete name." }
      responses:
        "200":
          description: The files and lines of each build, with links to the repository.
          content: { application/json: { schema: { $ref: "#/components/schemas/LineReport" } } }
        default: { $ref: "#/components/responses/Error" }
    post:
      operationId: linesOfSelection
      tags: [query]
      summary: List the cost of each source line of a function, with filters for stacks, profiles and spans
      description: |
        The selection is a side of `/api/v1/compare`, so its range excludes the end. With `"onlyLargest": true`, only the version in which the function costs
        most has its lines, which is quicker over many days. The others are in `unreadVersions`, unless some builds have no version of their own.
      requestBody:
        required: true
        content:
          application/json:
            example:
              selection: { profileTypeID: "process_cpu:cpu:nanoseconds:cpu:nanoseconds", labelSelector: '{service_name="checkout"}', start: 1700000000000, end: 1700003600000 }
              function: main
      responses:
        "200":
          description: The files and lines of each build, with links to the repository.
          content: { application/json: { schema: { $ref: "#/components/schemas/LineReport" } } }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/source:
    get:
      operationId: source
      tags: [query]
      summary: Get the text of a profiled file at the profiled revision
      description: |
        The parameters are fields of a response of `/api/v1/lines`. [The guide](source.md#if-there-is-no-text) explains each `reason`.
      parameters:
        - { name: file, in: query, required: true, schema: { type: string }, example: /app/cart/cart.go, description: "As the profile names it." }
        - { name: repository, in: query, schema: { type: string }, example: git.example.org/acme/shop }
        - { name: gitRef, in: query, schema: { type: string }, example: v1.5.0, description: "A commit or a tag." }
        - { name: rootPath, in: query, schema: { type: string } }
        - { name: buildId, in: query, schema: { type: string }, description: "For debuginfod." }
        - { name: function, in: query, schema: { type: string }, example: cart.Add, description: "Selects a mapping, and confirms a doubtful file." }
        - { name: line, in: query, schema: { type: integer }, example: 22, description: "The last line with a cost. A shorter file is refused, unless it is Kotlin. So is a file that has this line outside the function." }
      responses:
        "200":
          description: The text, or the reason why there is none.
          content: { application/json: { schema: { $ref: "#/components/schemas/SourceAnswer" } } }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/commits:
    get:
      operationId: commits
      tags: [query]
      summary: Get the link to the commits between two selections
      description: |
        The revision of a side is its value of `service_git_ref`, and both must be in the same repository. The host is not asked.
      parameters:
        - { name: leftQuery, in: query, schema: { type: string }, example: '{service_name="checkout", version="1.4"}' }
        - { name: leftFrom, in: query, schema: { type: string } }
        - { name: leftUntil, in: query, schema: { type: string } }
        - { name: rightQuery, in: query, schema: { type: string }, example: '{service_name="checkout", version="1.5"}' }
        - { name: rightFrom, in: query, schema: { type: string } }
        - { name: rightUntil, in: query, schema: { type: string } }
        - { name: query, in: query, schema: { type: string }, description: "For a side without its own query." }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
      responses:
        "200":
          description: The two revisions and the link, if there is one.
          content: { application/json: { schema: { $ref: "#/components/schemas/CommitReport" } } }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/debuginfo/missing:
    get:
      operationId: missingNames
      tags: [query]
      summary: List the binaries whose frames have no names
      parameters:
        - { $ref: "#/components/parameters/query" }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
      responses:
        "200":
          description: The value of the frames without names, and their binaries by cost.
          content: { application/json: { schema: { $ref: "#/components/schemas/MissingNames" } } }
        default: { $ref: "#/components/responses/Error" }
    post:
      operationId: missingNamesOfSelection
      tags: [query]
      summary: List the binaries whose frames have no names, with filters for stacks, profiles and spans
      requestBody:
        required: true
        content:
          application/json:
            example:
              selection: { profileTypeID: "process_cpu:cpu:nanoseconds:cpu:nanoseconds", labelSelector: '{service_name="checkout"}', start: 1700000000000, end: 1700003600000 }
      responses:
        "200":
          description: The value of the frames without names, and their binaries by cost.
          content: { application/json: { schema: { $ref: "#/components/schemas/MissingNames" } } }
        default: { $ref: "#/components/responses/Error" }
  /mcp:
    x-aliases: [/mcp/]
    post:
      operationId: mcp
      tags: [query]
      summary: Call the tools for coding agents, in the Model Context Protocol
      description: "[analyses.md](analyses.md#tools-for-agents) lists the tools."
      requestBody:
        required: true
        content:
          application/json:
            example: { jsonrpc: "2.0", id: 1, method: tools/list }
      responses:
        "200":
          description: The JSON-RPC response.
          content: { application/json: {} }
        "202":
          description: A notification was accepted.
        default: { $ref: "#/components/responses/Error" }
  /api/v1/regressions:
    get:
      operationId: regressions
      tags: [query]
      summary: List the functions that got slower in a time range
      description: |
        A condition on the version selects only the findings of that version; the other versions are still read as its baseline.

        The server computes the response from the stored profiles, so it also covers profiles that were just pushed with an old time. It reads the 26 hours
        before `from` as the baseline. A regression that began in those hours and lasts into the range is listed too. Each regression has the state that it had
        at `until`.

        When a request has used 80 % of `querier.timeout`, its remaining services are `skipped`. Select fewer services then, or read the findings of the
        [continuous evaluation](findings.md#continuous-evaluation).
      parameters:
        - { $ref: "#/components/parameters/services" }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
        - { name: version, in: query, schema: { type: string }, description: "Only the findings that this version, tag or digest brought. With `gate`, its deploy must be in the range. An empty value matches no version." }
        - { name: minShare, in: query, schema: { type: number, minimum: 0, maximum: 1 }, description: "Only functions whose share grew by at least this fraction of the whole. Leaks and waiting are always listed." }
        - { name: gate, in: query, schema: { type: boolean, default: false }, example: true, description: "Also says whether [a rollout](findings.md#rollouts) may go on." }
        - { name: minDuration, in: query, schema: { type: string, default: 15m }, description: "With `gate`, a version or restart that has run for less time cannot pass." }
        - { name: failOnLocks, in: query, schema: { type: boolean, default: false }, description: "With `gate`, `lockRegressions` fail too." }
        - { name: failOnNotices, in: query, schema: { type: boolean, default: false }, description: "With `gate`, `notices` fail too." }
      responses:
        "200":
          description: The regressions by cost, the examined services, and their deploys.
          content: { application/json: { schema: { $ref: "#/components/schemas/RegressionReport" } } }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/regressions/current:
    get:
      operationId: currentRegressions
      tags: [query]
      summary: List the findings of the continuous evaluation
      description: |
        It reads no profiles.
      responses:
        "200":
          description: Open, accepted and resolved findings, each by cost.
          content: { application/json: { schema: { $ref: "#/components/schemas/CurrentReport" } } }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/regressions/accept:
    post:
      operationId: acceptRegressions
      tags: [settings]
      summary: Accept findings as the new normal
      description: |
        It accepts stored findings, and those that `/api/v1/regressions` lists for `query`, `from` and `until`. It repeats that search for the service, or
        for all services if only the id of a finding that is not stored is given. [findings.md](findings.md#acceptance) has the rules.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              description: Selects the findings with all given values. It needs `id` or `service`. Without `function`, `profileType` and `version`, it also selects the other causes of their incidents.
              properties:
                id: { type: string }
                service: { type: string }
                version: { type: string, description: A finding that has ended is selected only by its version or its id. }
                profileType: { type: string }
                function: { type: string }
                query: { type: string, description: The selector with which the findings were listed. }
                from: { type: string, default: now-1h }
                until: { type: string, default: now }
                reason: { type: string, maxLength: 500, description: One line of text. }
                author: { type: string, maxLength: 100, description: "It is added to the name of the credential, as in `ci for alice`." }
                end: { type: string, description: "A duration such as `7d`, or a future time. The findings then open again if they still hold." }
                undo: { type: boolean, description: Opens accepted findings again. }
            example: { service: checkout, function: xml.Encode, reason: TLS for all calls, end: 30d }
      responses:
        "200":
          description: The selected findings.
          content: { application/json: { schema: { $ref: "#/components/schemas/AcceptanceReport" } } }
        "404": { $ref: "#/components/responses/Error" }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/demo:
    get:
      operationId: demo
      tags: [ui]
      summary: Show whether the tenant has the demo of the web UI
      responses:
        "200": { $ref: "#/components/responses/Demo" }
        default: { $ref: "#/components/responses/Error" }
    post:
      operationId: startDemo
      tags: [ui]
      summary: Start or continue the load of the demo
      description: |
        If the tenant has a demo, this returns it, unless that is unfinished and ended 40 minutes or more before `until`. The web UI then pushes the profiles that are missing, with the id as the label `flamestore_demo`.
      parameters:
        - { name: until, in: query, required: true, description: The end of a new demo in Unix milliseconds. A future time counts as now., schema: { type: integer }, example: 1700000000000 }
      responses:
        "200": { $ref: "#/components/responses/Demo" }
        default: { $ref: "#/components/responses/Error" }
    delete:
      operationId: forgetDemo
      tags: [ui]
      summary: Remove the findings of the demo, and allow a new one
      description: |
        It deletes no profiles. Once those are deleted, the next evaluation does the same.
      responses:
        "200": { $ref: "#/components/responses/Demo" }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/demo/findings:
    post:
      operationId: finishDemo
      tags: [ui]
      summary: End the load of the demo, and store its findings
      responses:
        "200": { $ref: "#/components/responses/Demo" }
        "404": { $ref: "#/components/responses/Error" }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/deploys:
    get:
      operationId: deploys
      tags: [query]
      summary: List the starts of versions in a time range
      description: |
        It reads no stacks.
      parameters:
        - { $ref: "#/components/parameters/services" }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
      responses:
        "200":
          description: The deploys and rollbacks, by time.
          content: { application/json: { schema: { $ref: "#/components/schemas/DeployReport" } } }
        default: { $ref: "#/components/responses/Error" }
  /pyroscope/render:
    x-aliases: [/render]
    get:
      operationId: render
      tags: [query]
      summary: Get a flame graph and its timeline
      parameters:
        - { $ref: "#/components/parameters/query" }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
        - { $ref: "#/components/parameters/maxNodes" }
        - { $ref: "#/components/parameters/format" }
        - { name: name, in: query, schema: { type: string }, description: "The name of query in Pyroscope before 1.0." }
        - { name: groupBy, in: query, schema: { type: string }, example: service_name, description: "A label; adds a timeline for each of its values." }
        - { $ref: "#/components/parameters/aggregation" }
      responses:
        "200":
          description: The flame graph as JSON or as a page, a call graph in DOT, collapsed stacks, a gzipped pprof, or all samples as an Arrow stream.
          content: { application/json: { schema: { $ref: "#/components/schemas/Rendered" } }, text/html: {}, text/plain: {}, application/octet-stream: {}, application/vnd.apache.arrow.stream: {} }
        default: { $ref: "#/components/responses/Error" }
  /pyroscope/render-diff:
    x-aliases: [/render-diff]
    get:
      operationId: renderDiff
      tags: [query]
      summary: Compare two flame graphs
      parameters:
        - { name: leftQuery, in: query, schema: { type: string }, example: checkout, description: "Overrides query for the left side." }
        - { name: leftFrom, in: query, schema: { type: string }, example: now-1h, description: "Overrides from for the left side." }
        - { name: leftUntil, in: query, schema: { type: string }, example: now, description: "Overrides until for the left side." }
        - { name: rightQuery, in: query, schema: { type: string }, example: checkout, description: "Overrides query for the right side." }
        - { name: rightFrom, in: query, schema: { type: string }, example: now-1h, description: "Overrides from for the right side." }
        - { name: rightUntil, in: query, schema: { type: string }, example: now, description: "Overrides until for the right side." }
        - { name: query, in: query, schema: { type: string }, description: "Query of both sides." }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
        - { $ref: "#/components/parameters/maxNodes" }
        - { $ref: "#/components/parameters/aggregation" }
      responses:
        "200":
          description: The difference, with the baseline on the left.
          content: { application/json: { schema: { $ref: "#/components/schemas/Rendered" } } }
        default: { $ref: "#/components/responses/Error" }
  /pyroscope/labels:
    x-aliases: [/labels]
    get:
      operationId: labels
      tags: [query]
      summary: List label names
      parameters:
        - { $ref: "#/components/parameters/selector" }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
      responses:
        "200":
          description: The names.
          content: { application/json: { schema: { type: array, items: { type: string } } } }
        default: { $ref: "#/components/responses/Error" }
  /pyroscope/label-values:
    x-aliases: [/label-values]
    get:
      operationId: labelValues
      tags: [query]
      summary: List the values of a label
      parameters:
        - { name: label, in: query, required: true, schema: { type: string }, example: service_name, description: "The label; __name__ lists profile types." }
        - { $ref: "#/components/parameters/selector" }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
      responses:
        "200":
          description: The values.
          content: { application/json: { schema: { type: array, items: { type: string } } } }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/blocks:
    get:
      operationId: listBlocks
      tags: [blocks]
      summary: List live and lost blocks
      description: |
        Without `limit`, the server reads the `meta.json` of every block of a large tenant.
      parameters:
        - { name: limit, in: query, schema: { type: integer, minimum: 0 }, example: 50, description: "Return only this many live blocks, the newest first." }
      responses:
        "200":
          description: The blocks of the tenant.
          content: { application/json: { schema: { $ref: "#/components/schemas/Blocks" } } }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/blocks/{id}/release:
    post:
      operationId: releaseBlock
      tags: [blocks]
      summary: Release a repaired block from quarantine
      description: |
        A block that is not quarantined gets 404.
      parameters:
        - { $ref: "#/components/parameters/id" }
      responses:
        "200":
          description: Compaction reads the block again.
          content: { application/json: { schema: { type: object, properties: { released: { type: string } } } } }
        "404": { $ref: "#/components/responses/Error" }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/losses:
    get:
      operationId: listLosses
      tags: [blocks]
      summary: List the times of lost blocks and logs, of deletions for space, and of holes in summaries
      description: Queries that overlap a loss are partial.
      responses:
        "200":
          description: The losses of the tenant.
          content: { application/json: { schema: { $ref: "#/components/schemas/Losses" } } }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/losses/accept:
    post:
      operationId: acceptLosses
      tags: [blocks]
      summary: Accept all losses of the tenant
      description: Queries over their times are then no longer partial. This cannot be undone. Any parameter gets 400.
      responses:
        "200":
          description: The losses that this request has accepted.
          content: { application/json: { schema: { $ref: "#/components/schemas/Losses" } } }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/retention/plan:
    get:
      operationId: retentionPlan
      tags: [blocks]
      summary: Show which blocks are deleted next
      responses:
        "200":
          description: The plan.
          content: { application/json: { schema: { $ref: "#/components/schemas/RetentionPlan" } } }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/delete:
    get:
      operationId: listDeletions
      tags: [blocks]
      summary: List the deletion receipts of the last 30 days
      responses:
        "200":
          description: The receipts.
          content: { application/json: { schema: { type: object, properties: { deletions: { type: array, items: { $ref: "#/components/schemas/Receipt" } } } } } }
        default: { $ref: "#/components/responses/Error" }
    post:
      operationId: deleteProfiles
      tags: [blocks]
      summary: Delete profiles
      description: |
        Other parameters get 400. [storage.md](storage.md#deletion) states what a deletion covers.
      parameters:
        - { name: query, in: query, required: true, schema: { type: string }, example: obsolete, description: "A service, or a selector with at least one matcher." }
        - { name: from, in: query, required: true, schema: { type: string }, example: now-1h, description: "Start, inclusive." }
        - { name: until, in: query, required: true, schema: { type: string }, example: now, description: "End, inclusive." }
      responses:
        "202":
          description: Queries no longer return the profiles.
          content: { application/json: { schema: { $ref: "#/components/schemas/Receipt" } } }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/delete/plan:
    post:
      operationId: planDeletion
      tags: [blocks]
      summary: Show what a deletion would take
      parameters:
        - { name: query, in: query, required: true, schema: { type: string }, example: obsolete, description: "A service, or a selector with at least one matcher." }
        - { name: from, in: query, required: true, schema: { type: string }, example: now-1h, description: "Start, inclusive." }
        - { name: until, in: query, required: true, schema: { type: string }, example: now, description: "End, inclusive." }
      responses:
        "200":
          description: The tenant is flushed, and nothing is deleted.
          content: { application/json: { schema: { $ref: "#/components/schemas/DeletionPlan" } } }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/delete/{id}:
    get:
      operationId: getDeletion
      tags: [blocks]
      summary: Show the progress of a deletion
      parameters:
        - { $ref: "#/components/parameters/id" }
      responses:
        "200":
          description: The receipt.
          content: { application/json: { schema: { $ref: "#/components/schemas/Receipt" } } }
        "404": { $ref: "#/components/responses/Error" }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/tenants/{tenant}/remove:
    post:
      operationId: removeTenant
      tags: [blocks]
      summary: Remove a tenant with all its data
      description: |
        Another name than the tenant of the request, or any parameter, gets 400. A tenant that never had data gets 404.
      parameters:
        - { name: tenant, in: path, required: true, schema: { type: string }, example: anonymous, description: "The tenant of the request, again." }
      responses:
        "202":
          description: The tenant is like a new one.
          content: { application/json: { schema: { $ref: "#/components/schemas/Receipt" } } }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/adhoc/{id}:
    delete:
      operationId: deleteAdHocProfile
      tags: [settings]
      summary: Delete an ad hoc profile
      parameters:
        - { $ref: "#/components/parameters/id" }
      responses:
        "204": { description: "Deleted." }
        "404": { $ref: "#/components/responses/Error" }
        default: { $ref: "#/components/responses/Error" }
  /ready:
    get:
      operationId: ready
      tags: [process]
      summary: Check readiness
      responses:
        "200":
          description: Ready.
          content: { text/plain: {} }
        "503":
          description: Not ready, with the reason.
          content: { text/plain: {} }
        default: { $ref: "#/components/responses/Error" }
  /metrics:
    get:
      operationId: metrics
      tags: [process]
      summary: Scrape metrics
      responses:
        "200":
          description: The metrics of metrics.md.
          content: { text/plain: {}, application/openmetrics-text: {}, application/vnd.google.protobuf: {} }
        default: { $ref: "#/components/responses/Error" }
  /version:
    get:
      operationId: version
      tags: [process]
      summary: Get the version
      responses:
        "200":
          description: One line.
          content: { text/plain: {} }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/status/buildinfo:
    get:
      operationId: buildInfo
      tags: [process]
      summary: Get build information
      responses:
        "200":
          description: The same fields as in Prometheus, and `optimized`, which is false for a build of `cargo xtask run --dev`.
          content: { application/json: { schema: { type: object } } }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/status/config:
    x-aliases: [/config]
    get:
      operationId: config
      tags: [process]
      summary: Get the effective configuration
      responses:
        "200":
          description: YAML, with secrets masked.
          content: { text/plain: {} }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/status/config/diff:
    get:
      operationId: configDiff
      tags: [process]
      summary: Get the settings that differ from the defaults
      responses:
        "200":
          description: YAML, with secrets masked.
          content: { text/plain: {} }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/status/config/default:
    get:
      operationId: configDefault
      tags: [process]
      summary: Get the default configuration
      responses:
        "200":
          description: YAML.
          content: { text/plain: {} }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/status/routes:
    get:
      operationId: routes
      tags: [process]
      summary: List the routes of the process with the roles that they require
      responses:
        "200":
          description: The gRPC port has the routes of `http`. The other ports are listed even if they are disabled.
          content:
            application/json:
              schema:
                type: object
                properties:
                  routes:
                    type: array
                    items:
                      type: object
                      properties:
                        port: { enum: [http, otlp, admin] }
                        method: { enum: [GET, POST, DELETE, RPC] }
                        path: { type: string }
                        role: { type: string, description: "A role, `any` or `none`." }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/session:
    get:
      operationId: session
      tags: [ui]
      summary: Describe the caller; needs no credential
      responses:
        "200":
          description: The caller.
          content: { application/json: { schema: { $ref: "#/components/schemas/Session" } } }
        default: { $ref: "#/components/responses/Error" }
    post:
      operationId: logIn
      tags: [ui]
      summary: Log in with a name and a password, or with a token alone
      requestBody:
        required: true
        content:
          application/json:
            schema: { type: object, required: [secret], properties: { name: { type: string }, secret: { type: string } } }
            example: { name: alice, secret: her password }
      responses:
        "200":
          description: The caller. `Set-Cookie` has the session, which lasts 12 hours.
          content: { application/json: { schema: { $ref: "#/components/schemas/Session" } } }
        "400": { $ref: "#/components/responses/Error" }
        default: { $ref: "#/components/responses/Error" }
    delete:
      operationId: logOut
      tags: [ui]
      summary: Log out
      responses:
        "204": { description: "The session of the cookie, or of a token of `flamectl login`, has ended, and the cookie is deleted." }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/login:
    get:
      operationId: startLogin
      tags: [ui]
      summary: Send a browser to an identity provider; needs no credential
      description: "[teams.md](../operations/teams.md) describes the login."
      parameters:
        - { name: provider, in: query, schema: { type: string }, description: "As in `providers` of the session. Default: the first one." }
        - { name: account, in: query, schema: { enum: [another] }, description: "Asks the provider to offer another account." }
        - { name: next, in: query, schema: { type: string }, example: "explore?query=checkout", description: "The page of the UI after the login, at most 2000 bytes. Anything else leads to the first page." }
      responses:
        "303": { description: "To the provider, or back to the UI after a failure." }
        "400": { $ref: "#/components/responses/Error" }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/login/code:
    post:
      operationId: confirmLogin
      tags: [ui]
      summary: Get a code for `flamectl login`; needs the cookie of a session
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [challenge]
              properties:
                challenge: { type: string, description: "The SHA-256 of the verifier, in lower-case hexadecimal digits." }
                listener: { type: string, description: "A loopback IP address with a port." }
            example: { challenge: 88c9eae68eb300b2971a2bec9e5a26ff4179fd661d6b7d861e4c6557b9aaee14 }
      responses:
        "200":
          description: The code, which lasts 5 minutes. With a listener, the URL that takes the code there.
          content: { application/json: { schema: { type: object, properties: { code: { type: string }, redirect: { type: string } } } } }
        "400": { $ref: "#/components/responses/Error" }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/login/token:
    post:
      operationId: redeemCode
      tags: [ui]
      summary: Exchange a code for a bearer token, once; needs no credential
      requestBody:
        required: true
        content:
          application/json:
            schema: { type: object, required: [code, verifier], properties: { code: { type: string }, verifier: { type: string } } }
            example: { code: the code, verifier: verifier }
      responses:
        "200":
          description: A token with the rights and the end of the session. Only a session from a provider has `endsAtMs`.
          content: { application/json: { schema: { type: object, properties: { token: { type: string }, name: { type: string }, endsAtMs: { type: integer } } } } }
        "400": { $ref: "#/components/responses/Error" }
        default: { $ref: "#/components/responses/Error" }
  /.well-known/oauth-protected-resource/mcp:
    get:
      operationId: resourceMetadata
      tags: [ui]
      summary: Get the metadata of RFC 9728 for `/mcp`; needs no credential
      responses:
        "200":
          description: "`authorization_servers` lists the issuers whose JWTs are accepted, and `scopes_supported` the scopes for the first one, if there are any."
          content: { application/json: { schema: { type: object } } }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/login/callback:
    get:
      operationId: finishLogin
      tags: [ui]
      summary: Take a browser back from an identity provider; needs no credential
      parameters:
        - { name: code, in: query, schema: { type: string } }
        - { name: state, in: query, schema: { type: string } }
        - { name: iss, in: query, schema: { type: string } }
        - { name: error, in: query, schema: { type: string } }
        - { name: error_description, in: query, schema: { type: string } }
      responses:
        "303": { description: "To the UI. `Set-Cookie` has the session, or the cause of a failure." }
        "400": { $ref: "#/components/responses/Error" }
        default: { $ref: "#/components/responses/Error" }
  /runtime_config:
    get:
      operationId: runtimeConfig
      tags: [process]
      summary: Get the overrides of the credential's tenants
      parameters:
        - { name: mode, in: query, schema: { enum: [diff] }, description: "Shows only differences from the defaults." }
      responses:
        "200":
          description: YAML.
          content: { text/plain: {} }
        "404": { $ref: "#/components/responses/Error" }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/status/targets:
    get:
      operationId: recordedTargets
      tags: [process]
      summary: Get the refused profiles, and the state of the targets of discovery and of `pyroscope.scrape_profiles`
      description: Any process lists the targets and the refusals of all distributors, for the tenants of the credential. Only `admin` gets `ignored`, `refused`, and the reasons in `problems`.
      responses:
        "200":
          description: The targets, and the parts of the setting that are ignored.
          content:
            application/json:
              schema:
                type: object
                required: [targets, ignored, problems, partial]
                properties:
                  targets:
                    type: array
                    items:
                      type: object
                      properties:
                        service: { type: string }
                        tenant: { type: string }
                        target: { type: string, description: "The name of the processes, the URL without credentials, or the address of the pod." }
                        pod: { type: string, description: "`NAMESPACE/NAME`, only for a pod." }
                        distributor: { type: string }
                        instances: { type: integer, description: "Processes that are being profiled, or 1 if the URL answers." }
                        pushed: { type: integer }
                        dropped: { type: integer }
                        problems:
                          type: array
                          items: { type: object, properties: { reason: { type: string }, message: { type: string } } }
                  ignored: { type: array, items: { type: string } }
                  problems: { type: array, items: { type: string }, description: "Reasons why targets may be missing, such as an outage of the API server." }
                  partial: { type: boolean, description: "A distributor did not answer." }
                  refused:
                    type: array
                    description: "The addresses that the distributors and this process have refused in the last day, the latest first; at most 1,000."
                    items:
                      type: object
                      properties:
                        address: { type: string }
                        reason: { type: string, description: "As in `flamestore_auth_refused_total`." }
                        message: { type: string, description: "The error of the first request." }
                        userAgent: { type: string }
                        requests: { type: integer }
                        lastMs: { type: integer }
                  refusals:
                    type: array
                    description: "The services and reasons with refused or dropped data in the last day, the latest first."
                    items:
                      type: object
                      properties:
                        tenant: { type: string, description: "Empty if the request had no valid credential or tenant. Only `admin` gets such rows." }
                        service: { type: string, description: "Empty if the request could not be read far enough." }
                        reason: { type: string, description: "An error id, or `dropped-types`, `dropped-samples` or `dropped-by-rules`." }
                        message: { type: string, description: "The latest error." }
                        remedy: { type: string }
                        profiles: { type: integer }
                        lastMs: { type: integer }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/tenant_limits:
    get:
      operationId: tenantLimits
      tags: [process]
      summary: Get the limits of the tenant
      responses:
        "200":
          description: The limits by their names in config.md.
          content: { application/json: { schema: { type: object } } }
        default: { $ref: "#/components/responses/Error" }
  /debug/pprof/profile:
    get:
      operationId: cpuProfile
      tags: [process]
      summary: Profile the server's CPU
      parameters:
        - { name: seconds, in: query, schema: { type: integer }, example: 1, description: "Duration of the profile." }
      responses:
        "200":
          description: A pprof.
          content: { application/octet-stream: {} }
        default: { $ref: "#/components/responses/Error" }
  /debug/pprof/heap:
    x-aliases: [/debug/pprof/allocs]
    get:
      operationId: heapProfile
      tags: [process]
      summary: Profile the server's heap; needs `_RJEM_MALLOC_CONF=prof:true`
      responses:
        "200":
          description: A pprof.
          content: { application/octet-stream: {} }
        default: { $ref: "#/components/responses/Error" }
  /memberlist:
    x-aliases: [/ring, /distributor/ring, /store-gateway/ring, /compactor/ring]
    get:
      operationId: listMembers
      tags: [process]
      summary: List the members; each alias lists one role, /ring the ingesters
      parameters:
        - { name: format, in: query, schema: { enum: [json] }, example: json, description: "JSON instead of HTML." }
      responses:
        "200":
          description: The members.
          content: { application/json: { schema: { $ref: "#/components/schemas/Members" } }, text/html: {} }
        default: { $ref: "#/components/responses/Error" }
    post:
      operationId: forgetMember
      tags: [process]
      summary: Forget a member that will not return
      parameters:
        - { name: format, in: query, schema: { enum: [json] }, example: json, description: "JSON instead of HTML." }
      requestBody:
        required: true
        content:
          application/x-www-form-urlencoded:
            schema: { type: object, properties: { forget: { type: string } }, required: [forget] }
            example: forget=ingester-2
      responses:
        "200":
          description: The remaining members.
          content: { application/json: { schema: { $ref: "#/components/schemas/Members" } } }
        "303": { description: "Redirect to the HTML page." }
        "404": { $ref: "#/components/responses/Error" }
        default: { $ref: "#/components/responses/Error" }
  /:
    x-aliases: [/explore, /compare, /diff, /regression, /request, /label-explorer, /adhoc, /status, /comparison, /comparison-diff, /tag-explorer]
    get:
      operationId: ui
      tags: [ui]
      summary: Open the web UI
      responses:
        "200":
          description: The page.
          content: { text/html: {} }
        default: { $ref: "#/components/responses/Error" }
  /ui:
    get:
      operationId: uiRedirect
      tags: [ui]
      summary: Redirect to the web UI
      responses:
        "303": { description: "Redirect to /." }
        default: { $ref: "#/components/responses/Error" }
  /icon.svg:
    get:
      operationId: icon
      tags: [ui]
      summary: Get the icon
      responses:
        "200":
          description: The icon.
          content: { image/svg+xml: {} }
        "404": { description: "The UI is not built in." }
        default: { $ref: "#/components/responses/Error" }
  /assets/{name}:
    get:
      operationId: asset
      tags: [ui]
      summary: Get a script or a style sheet
      parameters:
        - { name: name, in: path, required: true, schema: { type: string }, example: index.js, description: "File name." }
      responses:
        "200": { description: "The file." }
        "404": { description: "There is no such file." }
        default: { $ref: "#/components/responses/Error" }
  /debuginfo.v1alpha1.DebuginfoService/Upload/{gnu_build_id}:
    post:
      operationId: uploadDebuginfo
      tags: [debuginfo]
      summary: Upload an ELF file after ShouldInitiateUpload has asked for it
      parameters:
        - { name: gnu_build_id, in: path, required: true, schema: { type: string }, example: ab12, description: "2 to 128 hexadecimal digits." }
      requestBody:
        required: true
        content:
          application/octet-stream: {}
      responses:
        "200": { description: "The file is stored, or the stored one is as good. The header X-Flamestore-Quality has the stored quality." }
        "412":
          description: ShouldInitiateUpload has not asked for this build id.
          content: { text/plain: {} }
        default: { $ref: "#/components/responses/Error" }
  /push.v1.PusherService/Push:
    post:
      operationId: PusherService_Push
      tags: [push]
      summary: Push pprof profiles with their labels
      parameters:
        - { $ref: "#/components/parameters/idempotencyKey" }
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/push.v1.PushRequest" } }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/push.v1.PushResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /querier.v1.QuerierService/ProfileTypes:
    post:
      operationId: QuerierService_ProfileTypes
      tags: [query]
      summary: List profile types
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/querier.v1.ProfileTypesRequest" }
            example: { start: 1700000000000, end: 1700003600000 }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/querier.v1.ProfileTypesResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /querier.v1.QuerierService/LabelValues:
    post:
      operationId: QuerierService_LabelValues
      tags: [query]
      summary: List the values of a label
      description: |
        `LabelValues` returns only the values that start with `prefix`, and of these only the first `limit` in byte order. If there are more, the
        response has `truncated`.

        This shortens the response. To also read less, select a service in `matchers`.
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/types.v1.LabelValuesRequest" }
            example: { name: service_name, start: 1700000000000, end: 1700003600000 }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/types.v1.LabelValuesResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /querier.v1.QuerierService/LabelNames:
    post:
      operationId: QuerierService_LabelNames
      tags: [query]
      summary: List label names
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/types.v1.LabelNamesRequest" }
            example: { start: 1700000000000, end: 1700003600000 }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/types.v1.LabelNamesResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /querier.v1.QuerierService/Series:
    post:
      operationId: QuerierService_Series
      tags: [query]
      summary: List series
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/querier.v1.SeriesRequest" }
            example: { start: 1700000000000, end: 1700003600000 }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/querier.v1.SeriesResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /querier.v1.QuerierService/SelectMergeStacktraces:
    post:
      operationId: QuerierService_SelectMergeStacktraces
      tags: [query]
      summary: Merge profiles into a flame graph, a tree or a function table
      description: |
        With `"weighted": true`, `SelectMergeStacktraces` weights each profile by its amount in the range. The response then has `quantity`, with `kind`
        and `summary`. A value times `scale` is its mean, and times `scalePerInstance` its cost for each instance. The total is exact. `weightError` is
        the largest part of it that may be in wrong stacks. That is normally below 0.01, and more if the range is only a few profiles long.

        `groups` of a weighted request has `groupBy`, `step` and `limit`, as in `SelectQuantities`. The response then has those series in `quantity.groups`,
        from the same read as the weights. It lacks them if they do not fit into memory.

        ### Function tables

        To get a flame graph and its table from one merge, ask for the flame graph, and set `maxFunctions` to the number of rows. The response then has both
        `flamegraph` and `functions`.

        `maxNodes` limits the list to the functions with the largest totals. The default is that of flame graphs (`max_flamegraph_nodes_default`).
        The list is sorted by self value.

        ### Functions of one name

        With `"withFiles": true`, flame graphs, trees, function tables and sandwiches tell [functions of one name](frames.md#functions-of-one-name) apart, by labels such
        as `load (orders.py)`. In a side of `Diff` or of `/api/v1/compare`, it applies to both sides.

        ### Origins

        With `"origins": true` beside `maxFunctions`, the response lists the [library and the kind of code](frames.md) of each name in the graph and the table,
        the largest `total` first. If functions of several origins have one name, it is listed for each. `file` is set only for Python, Ruby and JavaScript.
        A request for callers and callees takes `origins` too, without `maxFunctions`.
        `isKindInferred` means that only the names and sizes of packages decide the kind. Select one service, because the response infers one main package.

        Origins need all symbols of the blocks, which a plain flame graph does not read. If these do not fit into memory, the response has no `origins`
        and is marked as partial.

        ### Callers and callees

        `PROFILE_FORMAT_SANDWICH` returns two halves, `callers` and `callees`.

        - `maxNodes` is the size of each half. A half has at most 90 levels; deeper frames are in `other`.
        - In the halves, a stack counts once for each call of the function. In `total` it counts once.
        - If the function does not occur, the halves have no value.
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/querier.v1.SelectMergeStacktracesRequest" }
            example: { profileTypeID: "process_cpu:cpu:nanoseconds:cpu:nanoseconds", labelSelector: "{}", start: 1700000000000, end: 1700003600000 }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/querier.v1.SelectMergeStacktracesResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /querier.v1.QuerierService/SelectMergeSpanProfile:
    post:
      operationId: QuerierService_SelectMergeSpanProfile
      tags: [query]
      summary: Merge the samples of spans
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/querier.v1.SelectMergeSpanProfileRequest" } }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/querier.v1.SelectMergeSpanProfileResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /querier.v1.QuerierService/SelectMergeProfile:
    post:
      operationId: QuerierService_SelectMergeProfile
      tags: [query]
      summary: Merge profiles into a pprof
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/querier.v1.SelectMergeProfileRequest" }
            example: { profileTypeID: "process_cpu:cpu:nanoseconds:cpu:nanoseconds", labelSelector: "{}", start: 1700000000000, end: 1700003600000 }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/google.v1.Profile" } } }
        default: { $ref: "#/components/responses/Error" }
  /querier.v1.QuerierService/SelectSeries:
    post:
      operationId: QuerierService_SelectSeries
      tags: [query]
      summary: Get totals as time series
      description: |
        A `groupBy` of only `function` groups by [the largest functions](grafana.md#series-by-function).

        | annotation | meaning | value |
        |---|---|---|
        | `pyroscope.ingest.sampled` | sampling kept a part of the profiles of a usage group | `{"body": {"source": {"usageGroup", "probability"}}}` |
        | `pyroscope.ingest.throttled` | some profiles were accepted although a quota was reached | `{"body": {"periodType", "periodLimitMb", "limitResetTime", "samplingPeriodSec", "samplingRequests", "usageGroup"}}` |
        | `flamestore.ingest.refused` | the server had just refused profiles of the service | `{}` |

        `usageGroup` is empty if the quota applies to the whole tenant. A point has each distinct annotation once, and at most 32.
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/querier.v1.SelectSeriesRequest" }
            example: { profileTypeID: "process_cpu:cpu:nanoseconds:cpu:nanoseconds", labelSelector: "{}", start: 1700000000000, end: 1700003600000, step: 60 }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/querier.v1.SelectSeriesResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /querier.v1.QuerierService/SelectQuantities:
    post:
      operationId: QuerierService_SelectQuantities
      tags: [query]
      summary: Get rates or gauges, as described in quantities.md
      description: |
        `step` allows at most 10,000 points. A point has the start of its step as `timestamp`, and the means `value` and `instances`. A step in which no
        instance ran has no point, and neither have the newest steps for which some instances have yet to send, or that look like a spike only
        because their idle time is not yet known. With `exemplars`, each point names the profile that contributes most to it.

        `QUANTITY_KIND_LEVEL` is a gauge. The field `summary` has the statistics of the whole range, in which `coveredSeconds` is the divisor of `mean`,
        and `profiledSeconds` that of `perInstance`.

        With `latest`, each series of a gauge has its [latest value](quantities.md#amounts-rates-and-gauges). With `outliers`, the response lists the
        [instances that stand out](quantities.md#outliers). With `trendBounds`, each series with points has the bounds of its [trend](quantities.md#trends).
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/querier.v1.SelectQuantitiesRequest" }
            example: { profileTypeID: "process_cpu:cpu:nanoseconds:cpu:nanoseconds", labelSelector: "{}", start: 1700000000000, end: 1700003600000, step: 60 }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/querier.v1.SelectQuantitiesResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /querier.v1.QuerierService/SelectHeatmap:
    post:
      operationId: QuerierService_SelectHeatmap
      tags: [query]
      summary: Get a heatmap of profiles or spans
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/querier.v1.SelectHeatmapRequest" } }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/querier.v1.SelectHeatmapResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /querier.v1.QuerierService/Diff:
    post:
      operationId: QuerierService_Diff
      tags: [query]
      summary: Compare two selections
      description: |
        `PROFILE_FORMAT_FUNCTIONS` joins both sides by function name.
        The functions with the largest share of either side are first. Set `format` and `maxNodes` beside `left` and `right`. If they are missing,
        the format of the left side and the larger `maxNodes` apply.

        With `PROFILE_FORMAT_SANDWICH`, the response has `sandwich: {left, right}`. Set `sandwichFunction` beside `left` and `right`, or in `left`.
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/querier.v1.DiffRequest" } }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/querier.v1.DiffResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /querier.v1.QuerierService/GetProfileStats:
    post:
      operationId: QuerierService_GetProfileStats
      tags: [query]
      summary: Get the times of the oldest and newest profile
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/types.v1.GetProfileStatsRequest" } }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/types.v1.GetProfileStatsResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /querier.v1.QuerierService/AnalyzeQuery:
    post:
      operationId: QuerierService_AnalyzeQuery
      tags: [query]
      summary: Estimate what a query reads
      description: |
        `AnalyzeQuery` estimates what a query reads, without running it. `query` is `type{selector}`, or `{selector}` for all profile types.

        | field of `queryScopes[]` | meaning |
        |---|---|
        | `componentType` | `Short term`: data in memory; `Long term`: data in blocks |
        | `componentCount` | number of processes |
        | `blockCount` | number of heads (one for each service) or blocks |
        | `seriesCount`, `profileCount`, `sampleCount` | matching rows; each sample type of a profile counts |
        | `indexBytes`, `profileBytes`, `symbolBytes` | bytes to read: in memory their size there, in blocks the compressed size in proportion to the rows |

        | field of `queryImpact` | meaning |
        |---|---|
        | `totalBytesInTimeRange` | sum of all bytes |
        | `totalQueriedSeries` | number of distinct series, with `limits.query_analysis_series_enabled` |
        | `deduplicationNeeded` | never set, because each profile is stored once |

        The values of blocks are estimated from their metadata: all data of each matching service counts. With
        `limits.query_analysis_series_enabled` they are exact. The response is `{}` for an invalid query, and with
        `limits.query_analysis_enabled: false`.
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/querier.v1.AnalyzeQueryRequest" } }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/querier.v1.AnalyzeQueryResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /adhocprofiles.v1.AdHocProfileService/Upload:
    post:
      operationId: AdHocProfileService_Upload
      tags: [settings]
      summary: Upload an ad hoc profile
      description: |
        It accepts a file of up to 32 MiB in base64:

        - any of the [upload formats](formats.md), determined by the content or the file name;
        - a rendered flame graph: the JSON of `/pyroscope/render`, or the `flamebearerProfile` of a response.

        `profileTypes` lists the profile types of the file. An unreadable file gets 400 with an explanation and is not stored. So does a comparison
        (`format: double`): upload both sides and compare them with `Diff`.

        The number and total size of a tenant's files are [limited](limits.md#stored-files-settings-and-requests).
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/adhocprofiles.v1.AdHocProfilesUploadRequest" } }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/adhocprofiles.v1.AdHocProfilesGetResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /adhocprofiles.v1.AdHocProfileService/Get:
    post:
      operationId: AdHocProfileService_Get
      tags: [settings]
      summary: Get an ad hoc profile
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/adhocprofiles.v1.AdHocProfilesGetRequest" } }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/adhocprofiles.v1.AdHocProfilesGetResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /adhocprofiles.v1.AdHocProfileService/List:
    post:
      operationId: AdHocProfileService_List
      tags: [settings]
      summary: List ad hoc profiles
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/adhocprofiles.v1.AdHocProfilesListRequest" } }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/adhocprofiles.v1.AdHocProfilesListResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /adhocprofiles.v1.AdHocProfileService/Diff:
    post:
      operationId: AdHocProfileService_Diff
      tags: [settings]
      summary: Compare two ad hoc profiles
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/adhocprofiles.v1.AdHocProfilesDiffRequest" } }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/adhocprofiles.v1.AdHocProfilesDiffResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /settings.v1.SettingsService/Get:
    post:
      operationId: SettingsService_Get
      tags: [settings]
      summary: List the settings of the tenant
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/settings.v1.GetSettingsRequest" } }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/settings.v1.GetSettingsResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /settings.v1.SettingsService/Set:
    post:
      operationId: SettingsService_Set
      tags: [settings]
      summary: Store a setting
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/settings.v1.SetSettingsRequest" } }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/settings.v1.SetSettingsResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /settings.v1.SettingsService/Delete:
    post:
      operationId: SettingsService_Delete
      tags: [settings]
      summary: Delete a setting
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/settings.v1.DeleteSettingsRequest" } }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/settings.v1.DeleteSettingsResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /settings.v1.RecordingRulesService/GetRecordingRule:
    post:
      operationId: RecordingRulesService_GetRecordingRule
      tags: [settings]
      summary: Get a recording rule
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/settings.v1.GetRecordingRuleRequest" } }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/settings.v1.GetRecordingRuleResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /settings.v1.RecordingRulesService/ListRecordingRules:
    post:
      operationId: RecordingRulesService_ListRecordingRules
      tags: [settings]
      summary: List recording rules
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/settings.v1.ListRecordingRulesRequest" } }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/settings.v1.ListRecordingRulesResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /settings.v1.RecordingRulesService/UpsertRecordingRule:
    post:
      operationId: RecordingRulesService_UpsertRecordingRule
      tags: [settings]
      summary: Create or update a recording rule
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/settings.v1.UpsertRecordingRuleRequest" } }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/settings.v1.UpsertRecordingRuleResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /settings.v1.RecordingRulesService/DeleteRecordingRule:
    post:
      operationId: RecordingRulesService_DeleteRecordingRule
      tags: [settings]
      summary: Delete a recording rule
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/settings.v1.DeleteRecordingRuleRequest" } }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/settings.v1.DeleteRecordingRuleResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /capabilities.v1.FeatureFlagsService/GetFeatureFlags:
    post:
      operationId: FeatureFlagsService_GetFeatureFlags
      tags: [settings]
      summary: List feature flags
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/capabilities.v1.GetFeatureFlagsRequest" } }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/capabilities.v1.GetFeatureFlagsResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /version.v1.Version/Version:
    post:
      operationId: Version_Version
      tags: [query]
      summary: Get the version of the query API
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/version.v1.VersionRequest" } }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/version.v1.VersionResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /debuginfo.v1alpha1.DebuginfoService/ShouldInitiateUpload:
    post:
      operationId: DebuginfoService_ShouldInitiateUpload
      tags: [debuginfo]
      summary: Ask whether the server wants a file, and reserve its build id
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/debuginfo.v1alpha1.ShouldInitiateUploadRequest" } }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/debuginfo.v1alpha1.ShouldInitiateUploadResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /debuginfo.v1alpha1.DebuginfoService/UploadFinished:
    post:
      operationId: DebuginfoService_UploadFinished
      tags: [debuginfo]
      summary: Check that a file is stored
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/debuginfo.v1alpha1.UploadFinishedRequest" } }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/debuginfo.v1alpha1.UploadFinishedResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /debuginfo.v1alpha1.DebuginfoService/ListDebuginfo:
    post:
      operationId: DebuginfoService_ListDebuginfo
      tags: [debuginfo]
      summary: List the stored files and the uploads in progress
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/debuginfo.v1alpha1.ListDebuginfoRequest" } }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/debuginfo.v1alpha1.ListDebuginfoResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /debuginfo.v1alpha1.DebuginfoService/DeleteDebuginfo:
    post:
      operationId: DebuginfoService_DeleteDebuginfo
      tags: [debuginfo]
      summary: Delete the debug information of a build id
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/debuginfo.v1alpha1.DeleteDebuginfoRequest" } }
      responses:
        "200":
          description: Success.
          content: { application/json: { schema: { $ref: "#/components/schemas/debuginfo.v1alpha1.DeleteDebuginfoResponse" } } }
        default: { $ref: "#/components/responses/Error" }
  /vcs.v1.VCSService/GithubApp:
    post:
      operationId: VCSService_GithubApp
      tags: [unsupported]
      summary: Source code is not available
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/vcs.v1.GithubAppRequest" } }
      responses:
        "501": { $ref: "#/components/responses/Error" }
        default: { $ref: "#/components/responses/Error" }
  /vcs.v1.VCSService/GithubLogin:
    post:
      operationId: VCSService_GithubLogin
      tags: [unsupported]
      summary: Source code is not available
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/vcs.v1.GithubLoginRequest" } }
      responses:
        "501": { $ref: "#/components/responses/Error" }
        default: { $ref: "#/components/responses/Error" }
  /vcs.v1.VCSService/GithubRefresh:
    post:
      operationId: VCSService_GithubRefresh
      tags: [unsupported]
      summary: Source code is not available
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/vcs.v1.GithubRefreshRequest" } }
      responses:
        "501": { $ref: "#/components/responses/Error" }
        default: { $ref: "#/components/responses/Error" }
  /vcs.v1.VCSService/GetFile:
    post:
      operationId: VCSService_GetFile
      tags: [unsupported]
      summary: Source code is not available
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/vcs.v1.GetFileRequest" } }
      responses:
        "501": { $ref: "#/components/responses/Error" }
        default: { $ref: "#/components/responses/Error" }
  /vcs.v1.VCSService/GetCommit:
    post:
      operationId: VCSService_GetCommit
      tags: [unsupported]
      summary: Source code is not available
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/vcs.v1.GetCommitRequest" } }
      responses:
        "501": { $ref: "#/components/responses/Error" }
        default: { $ref: "#/components/responses/Error" }
  /vcs.v1.VCSService/GetCommits:
    post:
      operationId: VCSService_GetCommits
      tags: [unsupported]
      summary: Source code is not available
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/vcs.v1.GetCommitsRequest" } }
      responses:
        "501": { $ref: "#/components/responses/Error" }
        default: { $ref: "#/components/responses/Error" }

components:
  securitySchemes:
    tenant:
      type: apiKey
      in: header
      name: X-Scope-OrgID
      description: The tenant, required with `multitenancy_enabled`. Queries accept `a|b`. It is not a credential, and a credential with one tenant does not need it.
    token: { type: http, scheme: bearer, description: A token or a JWT. }
    password: { type: http, scheme: basic, description: "The name of a credential, and its password or token." }
    certificate: { type: mutualTLS }
    session: { type: apiKey, in: cookie, name: flamestore_session }
  parameters:
    services: { name: query, in: query, description: "A selector, with or without a profile type. The default is all services.", schema: { type: string } }
    query: { name: query, in: query, required: true, schema: { type: string }, example: checkout, description: "Query text; see api-extensions.md." }
    selector: { name: query, in: query, schema: { type: string }, example: checkout, description: "Restricts the series; the default is all." }
    from: { name: from, in: query, schema: { type: string }, example: now-1h, description: "Unix time, RFC 3339 or a relative time. The default is an hour before until." }
    until: { name: until, in: query, schema: { type: string, default: now }, example: now, description: "Unix time, RFC 3339 or a relative time." }
    maxNodes: { name: max-nodes, in: query, schema: { type: integer }, example: 1024, description: "Smaller nodes are merged into other." }
    aggregation: { name: aggregation, in: query, schema: { enum: [sum, avg] }, description: "`sum` adds up the snapshots of a gauge, which otherwise has their mean. `avg` gives the mean profile of each step of the timeline." }
    format: { name: format, in: query, schema: { enum: [json, dot, pprof, collapsed, html, arrow], default: json }, example: json, description: "Format of the response. A comparison has only `json`." }
    id: { name: id, in: path, required: true, schema: { type: string }, example: 01KAJ939G0V1D0K20BV89T4VFT, description: "An id from the corresponding list." }
    idempotencyKey: { name: Idempotency-Key, in: header, schema: { type: string }, description: "Any text. A retry with the same key and content is stored once; see failures.md." }
  headers:
    ErrorId: { description: An id of errors.md., schema: { type: string } }
    RetryAfter: { description: Seconds; present if a retry can succeed., schema: { type: integer } }
  responses:
    Demo:
      description: The demo of the tenant. Without one, the object is empty.
      content:
        application/json:
          schema:
            type: object
            properties:
              demo:
                type: object
                required: [id, untilMs, isLoaded]
                properties:
                  id: { type: string }
                  untilMs: { type: integer, description: The end of its profiles. }
                  isLoaded: { type: boolean, description: "All profiles have arrived, and the findings are stored." }
    Stored:
      description: The profiles are synced to disk, and with an object store uploaded to the WAL archive. A retry gets the same response.
      headers:
        X-Flamestore-Profiles: { description: Number of stored profiles., schema: { type: integer } }
        X-Flamestore-Totals: { description: "From `/ingest`: the stored sum of each profile type, as `type=value,type=value`.", schema: { type: string } }
        X-Flamestore-Assumed: { description: "From `/ingest`: those of `duration`, a rate such as `rate=100`, and `clock` that the server has guessed. `events` if the numbers are too large for samples, and `cumulative` for a file of Go that counts from the start of its process. For an inexact file, also the ids of its marks, and the CPU load that its process has measured, as in `measured-millicores=1500`.", schema: { type: string } }
        X-Flamestore-Left-Out: { description: Parts of the upload that were dropped., schema: { type: string } }
    Error:
      description: >-
        An error. After 503 with the id `push-pending`, the profile may be stored: send the same request again. 503 with
        `partial-result` replaces an answer that lacks data if the tenant has `fail_partial_queries`, or if a failure or a
        loss has left a body empty that would get a mark.
      headers:
        X-Flamestore-Error: { $ref: "#/components/headers/ErrorId" }
        Retry-After: { $ref: "#/components/headers/RetryAfter" }
      content: { application/json: { schema: { $ref: "#/components/schemas/Error" } } }
    OtlpError:
      description: A google.rpc.Status in the encoding of the request.
      headers:
        X-Flamestore-Error: { $ref: "#/components/headers/ErrorId" }
        Retry-After: { $ref: "#/components/headers/RetryAfter" }
      content: { application/json: {}, application/x-protobuf: {} }
  schemas:
    Session:
      type: object
      properties:
        authEnabled: { type: boolean, description: "Whether the server has `auth.file`. Without it, every caller has all roles." }
        authenticated: { type: boolean }
        method: { enum: [session, header, certificate, null] }
        name: { type: [string, "null"] }
        roles: { type: array, items: { type: string }, description: "With the roles that they include." }
        tenants: { type: array, items: { type: string }, description: "Empty with `allTenants`." }
        allTenants: { type: boolean }
        multitenancy: { type: boolean }
        endsAtMs: { type: integer, description: "The end of a session from an identity provider." }
        providers:
          type: array
          description: The identity providers for a login. Omitted if there are none.
          items:
            type: object
            properties:
              name: { type: string }
              url: { type: string, description: "Starts the login. It is absolute, or relative to the root of the UI." }
    Error:
      type: object
      properties:
        code: { type: string }
        message: { type: string }
        details: { type: array, items: { type: object } }
    Rendered:
      type: object
      properties:
        version: { type: integer, format: int64 }
        flamebearer: { $ref: "#/components/schemas/Flamebearer" }
        metadata: { $ref: "#/components/schemas/Metadata" }
        timeline: { $ref: "#/components/schemas/Timeline" }
        groups: { type: [object, "null"], additionalProperties: { $ref: "#/components/schemas/Timeline" } }
        heatmap: { type: "null" }
        leftTicks: { type: integer, format: int64 }
        rightTicks: { type: integer, format: int64 }
        leftOut:
          description: The profile types that a short type in the query means, but that could not be added. Absent if there are none.
          type: array
          items:
            type: object
            properties:
              profileType: { type: string }
              services: { type: array, items: { type: string } }
    Flamebearer:
      type: object
      description: >-
        A level has four numbers per node: gap to the previous node, total, self, index in `names`. A comparison has
        seven: the first three for each side, then the index.
      properties:
        names: { type: array, items: { type: string } }
        levels: { type: array, items: { type: array, items: { type: integer, format: int64 } } }
        numTicks: { type: integer, format: int64 }
        maxSelf: { type: integer, format: int64 }
    Metadata:
      type: object
      properties:
        format: { enum: [single, double] }
        spyName: { type: string }
        sampleRate: { type: integer, format: int64 }
        units: { type: string }
        name: { type: string }
    Timeline:
      type: [object, "null"]
      description: Totals per step. Times are in seconds.
      properties:
        startTime: { type: integer, format: int64 }
        samples: { type: array, items: { type: integer, format: int64 } }
        durationDelta: { type: integer, format: int64 }
        watermarks: { type: "null" }
    Blocks:
      type: object
      properties:
        blocks: { type: array, items: { $ref: "#/components/schemas/Block" } }
        lost: { type: array, items: { $ref: "#/components/schemas/LostBlock" }, description: "Blocks whose objects are missing." }
        total:
          type: object
          description: The sums of all live blocks, also of those beyond `limit`.
          properties:
            blocks: { type: integer, format: int64 }
            profiles: { type: integer, format: int64 }
            bytes: { type: integer, format: int64 }
    Block:
      type: object
      properties:
        block: { type: string }
        version: { type: integer, format: int64, description: "The version of the block format." }
        level: { type: integer, format: int64, description: "The compaction level." }
        minTimeMs: { type: integer, format: int64 }
        maxTimeMs: { type: integer, format: int64 }
        services: { type: array, items: { type: string } }
        series: { type: integer, format: int64 }
        profiles: { type: integer, format: int64 }
        samples: { type: integer, format: int64 }
        bytes: { type: integer, format: int64 }
        sources: { type: array, items: { type: string } }
        quarantined: { type: string, description: "Why compaction excludes the block." }
    LostBlock:
      type: object
      properties:
        block: { type: string }
        lostAtMs: { type: integer, format: int64 }
        why: { type: string }
        level: { type: integer, format: int64 }
        minTimeMs: { type: integer, format: int64 }
        maxTimeMs: { type: integer, format: int64 }
        profiles: { type: integer, format: int64 }
        bytes: { type: integer, format: int64 }
    Losses:
      type: object
      required: [losses]
      properties:
        losses:
          type: array
          items:
            type: object
            required: [kind, name, fromMs, untilMs]
            properties:
              kind: { type: string, enum: [block, log, space, hole] }
              name: { type: string, description: "The ULID of the block, the name of the ingester, `disk` or `size` for a deletion for space, or the cause of the hole." }
              services: { type: array, items: { type: string }, description: "Absent if any service may be affected." }
              fromMs: { type: integer }
              untilMs: { type: integer }
      example: { losses: [{ kind: log, name: ingester-0-5f3a9c1e, fromMs: 1798890000000, untilMs: 1798891000000 }] }
    RetentionPlan:
      type: object
      properties:
        nowMs: { type: integer, format: int64 }
        enabled: { type: boolean }
        retentionSeconds: { type: integer, format: int64 }
        maxBytes: { type: integer, format: int64 }
        deletionDelaySeconds: { type: integer, format: int64 }
        cleanupIntervalSeconds: { type: integer, format: int64 }
        totalBytes: { type: integer, format: int64 }
        due: { type: array, items: { $ref: "#/components/schemas/ExpiringBlock" }, description: "The next cleanup marks them, unless they [wait for their summaries](../operations/retention.md#keep-summaries-longer-than-profiles)." }
        marked: { type: array, items: { $ref: "#/components/schemas/ExpiringBlock" }, description: "Queries skip them; their objects are not deleted yet." }
        next: { type: array, items: { $ref: "#/components/schemas/ExpiringBlock" }, description: "Those that follow, the oldest first, at most 100." }
    ExpiringBlock:
      type: object
      properties:
        block: { type: string }
        why: { enum: [compaction, retention, size, disk, deletion], description: "`compaction` means that a larger block has the profiles, and `retention` that they are too old." }
        bytes: { type: integer, format: int64 }
        maxTimeMs: { type: integer, format: int64 }
        hiddenAtMs: { type: integer, format: int64 }
        deletedAtMs: { type: integer, format: int64 }
    Receipt:
      type: object
      properties:
        id: { type: string }
        selector: { type: string }
        removesTenant: { type: boolean, description: "`true` for the removal of the tenant, otherwise absent." }
        fromMs: { type: integer, format: int64 }
        untilMs: { type: integer, format: int64 }
        askedAtMs: { type: integer, format: int64 }
        profiles: { type: integer, format: int64, description: "Number of matching profiles." }
        summaries: { $ref: "#/components/schemas/DeletedHistory" }
        state: { enum: [hidden, rewritten, done], description: "[`hidden`, `rewritten` or `done`](../operations/retention.md#delete-profiles-on-request)." }
        blocksToRewrite: { type: integer, format: int64 }
        blocksToDelete: { type: integer, format: int64 }
        bucketKeepsDeleted: { type: boolean, description: "Whether the bucket keeps [old versions or deleted objects](../operations/retention.md#versioning-and-soft-delete); absent if unknown." }
        promise: { type: string, description: "A sentence that says what happens to the bytes of the profiles." }
        remains: { type: array, items: { type: object, properties: { place: { type: string }, until: { type: string } } }, description: "The [places](../operations/retention.md#delete-profiles-on-request) that may have a part of the profiles after `done`: `place` and `until`, both as text." }
    DeletionPlan:
      type: object
      properties:
        selector: { type: string }
        fromMs: { type: integer, format: int64 }
        untilMs: { type: integer, format: int64 }
        profiles: { type: integer, format: int64 }
        summaries: { $ref: "#/components/schemas/DeletedHistory" }
    DeletedHistory:
      type: object
      description: What a deletion takes from summaries whose profiles are gone.
      properties:
        hours: { type: integer, format: int64 }
        inexactHours: { type: integer, format: int64, description: Hours that may also lose data that does not match. }
        services: { type: array, maxItems: 100, items: { type: string } }
        hasMoreServices: { type: boolean, description: "There are more than the 100 that `services` can list." }
    Members:
      type: object
      properties:
        now_ms: { type: integer, format: int64 }
        shards: { type: array, items: { $ref: "#/components/schemas/Member" } }
    Member:
      type: object
      properties:
        id: { type: string }
        state: { type: string }
        member_state: { type: string }
        healthy: { type: boolean }
        address: { type: string }
        http_address: { type: string }
        roles: { type: array, items: { type: string } }
        zone: { type: string }
        version: { type: string }
        started_ms: { type: integer, format: int64 }
        heartbeat_ms: { type: integer, format: int64 }
        clock_skew_ms: { type: integer, format: int64 }
        withdrawn: { type: boolean, description: "It is cut off, cannot call other members, or has a wrong certificate or clock." }
        lacks_bucket: { type: boolean, description: Its requests to the bucket fail or get no response. }
        copied_lsn: { type: [integer, "null"], description: The last record of an idle ingester whose WAL archive has its whole log. }
        share: { type: [number, "null"] }
    # The next schemas are generated from the types of crates/query/report by its test `schemas`.
    Absence:
      type: object
      description: "The reason why there is no text."
      required: [reason, message]
      properties:
        message: { type: string }
        reason: { $ref: "#/components/schemas/AbsenceReason" }
    AbsenceReason:
      type: string
      enum: [not-listed, invalid-path, not-found, ambiguous, too-large, binary, rate-limited, "off", no-label, unknown-revision, external, mismatch, denied, unavailable]
      description: "`off`: The tenant may read no source at all. `no-label`: A label that names the repository or the revision is missing. `unknown-revision`: The revision is no commit or tag of the repository. `external`: The file belongs to a standard library or a dependency. `mismatch`: The file does not have the profiled function or line, or is of another version. `denied`: The host refuses the token, or does not show the repository to it. `unavailable`: The host cannot be asked. Readers also take the reasons of later versions for this one."
    AcceptanceReport:
      type: object
      required: [regressions]
      properties:
        regressions: { type: array, items: { $ref: "#/components/schemas/TrackedRegression" }, description: "The selected findings." }
    Advice:
      type: object
      required: [service, rule, title, function, caller, otherCallers, cost, costWhileRunning, share, remedy, profileType, query, stacksWith, link]
      properties:
        caller: { type: [string, "null"], description: "The nearest own code that calls it. For garbage collection, the own code that allocates most." }
        cost: { type: number, description: "The cores of all instances, as a mean over the range, as in [costs](../using/advice.md#add-up-the-fleet)." }
        costWhileRunning: { type: number, description: "The mean of the cores over the time in which the service ran. The page of a service shows this one, like its flame graph." }
        function: { type: string, description: "The function that does the work." }
        functionPattern: { type: string, description: "A regular expression for the functions that do the work, if `function` is only the largest of several. `link` has it in place of `function`." }
        isEstimate: { type: boolean, description: "The profiles are [estimates](quantities.md#estimates), or only a part of the range was read." }
        link: { type: string, description: "The page of these stacks in the UI." }
        otherCallers: { type: integer, format: int64, description: "The number of further callers that `cost` includes. Each has too little for an item of its own." }
        profileType: { type: string }
        query: { type: string, description: "The query for the profiles of the service." }
        remedy: { type: string }
        rule: { type: string, description: "The id of the rule. `title` and `remedy` are its words." }
        service: { type: string }
        share: { type: number, description: "The part of the CPU time of the service." }
        stacksWith: { type: array, items: { type: string }, description: "The functions that its stacks contain." }
        title: { type: string }
    AdviceReport:
      type: object
      required: [advice, matched, fromMs, untilMs, services, judged, notJudged, skipped, withUnknownCode]
      properties:
        advice: { type: array, items: { $ref: "#/components/schemas/Advice" }, description: "The items, the most expensive first." }
        fromMs: { type: integer, format: int64, description: "The start of the range that was read." }
        judged: { type: integer, format: int64, description: "The number of services with CPU time that are in none of the lists. For them, no advice means no such waste." }
        matched: { type: integer, format: int64, description: "The number of items before `limit`." }
        notJudged: { type: array, items: { type: string }, description: "The services with too few profiles to tell waste from start-up work, and those that send no CPU time." }
        services: { type: integer, format: int64, description: "The number of services with CPU time." }
        skipped: { type: array, items: { type: string }, description: "The services that have the functions of a rule, but are too large to read or beyond the 30 with the most. A query that selects them gets their advice." }
        untilMs: { type: integer, format: int64 }
        withUnknownCode: { type: array, items: { type: string }, description: "The services with so much code of [unknown origin](frames.md#unknown-origin) that waste may be missed." }
    AllRequests:
      type: object
      description: "A growth of the cost of each request that no function explains."
      required: [change, verdict]
      properties:
        change: { type: number }
        verdict: { $ref: "#/components/schemas/RequestVerdict" }
    Amount:
      type: object
      required: [sum, cost, share]
      properties:
        cost: { type: number, description: "The rate or level of one instance." }
        share: { type: number }
        sum: { type: integer, format: int64 }
    Amounts:
      type: object
      required: [left, right]
      properties:
        left: { $ref: "#/components/schemas/Amount" }
        right: { $ref: "#/components/schemas/Amount" }
    Breakdown:
      type: object
      description: "A division of all stacks among the causes and the rest. The parts add up to `whole` in `before`, `after` and `difference`. The difference of a cause includes its part of a change of load. With less load, a `slower` function can therefore have a negative difference."
      required: [whole, causes, rest, isLoad]
      properties:
        causes: { type: array, items: { $ref: "#/components/schemas/CauseCost" }, description: "The first `limit` causes, including those that are `traffic`. `search` and `functions` do not apply." }
        isLoad: { type: boolean, description: "`common` is not 0, so the difference of `rest` is one of load, or of the speed of the machine." }
        otherCauses: { $ref: "#/components/schemas/CostChange", description: "The further causes together, if there are any." }
        rest: { $ref: "#/components/schemas/CostChange", description: "All other stacks." }
        whole: { $ref: "#/components/schemas/CostChange", description: "All stacks." }
    Build:
      type: object
      description: "The function in one build of a service."
      required: [buildIds, self, total, files, omittedLines]
      properties:
        buildIds: { type: array, items: { type: string }, description: "The list has one build id, or none." }
        files: { type: array, items: { $ref: "#/components/schemas/SourceFile" }, description: "The files by total." }
        gitRef: { type: string }
        omittedLines: { type: integer, format: int64 }
        repository: { type: string, description: "The repository as `host/owner/name`." }
        rootPath: { type: string }
        self: { type: integer, format: int64, description: "The value of the stacks that end here." }
        service: { type: string }
        total: { type: integer, format: int64, description: "The value of the stacks that pass through here. A stack counts once." }
        version: { type: string }
    Call:
      type: object
      description: "The stacks in which the function of a row has a certain caller or callee."
      required: [name, change, left, right]
      properties:
        change: { type: number }
        left: { $ref: "#/components/schemas/Amount" }
        name: { type: string }
        right: { $ref: "#/components/schemas/Amount" }
    CauseCost:
      type: object
      description: "The stacks that a cause explains. `before` includes the work that it has replaced."
      required: [name, kind, before, after, difference]
      properties:
        after: { type: number }
        before: { type: number }
        difference: { type: number }
        kind: { $ref: "#/components/schemas/RowKind" }
        name: { type: string }
    CaveatKind:
      type: string
      enum: [truncated, sides, method]
      description: "`truncated`: The rows lack some functions. `sides`: It is about these two sides. `method`: It holds for each comparison of this measure, or with such a result."
    CheckStatus:
      type: string
      enum: [examined, insufficient, partial, skipped]
      description: "`insufficient`: There is too little data for a statement, a change is too young, or requests cost more at another traffic. `partial`: Some data could not be read, or some profiles were refused. `skipped`: The time ran out, or a query failed."
    CommitReport:
      type: object
      required: [commits]
      properties:
        commits: { anyOf: [{ $ref: "#/components/schemas/Commits" }, { type: "null" }], description: "The commits are `null` unless each side has one revision, and the two differ." }
    Commits:
      type: object
      required: [repository, from, to, url]
      properties:
        from: { type: string }
        repository: { type: string }
        to: { type: string }
        url: { type: string }
    ComparedTime:
      type: object
      required: [fromMs, untilMs]
      properties:
        fromMs: { type: integer, format: int64 }
        untilMs: { type: integer, format: int64, description: "Excluded." }
    ComparisonAnswer:
      type: object
      description: "The result of a comparison for people. The texts can change between versions."
      required: [tone, conclusion, headline, kinds]
      properties:
        areRuns: { type: boolean, description: "The sides are [runs](findings.md#runs), or files of runs, such as their heaps." }
        caveats: { type: array, items: { $ref: "#/components/schemas/ComparisonCaveat" } }
        conclusion: { type: string, description: "Such as `1 function slower, 0 faster`." }
        doubts: { type: array, items: { type: string }, description: "The `doubts` of the report in words. A condition can hold in spite of one." }
        headline: { type: string, description: "`lead` and `conclusion` in one line. For runs, it is only `conclusion`." }
        kinds: { $ref: "#/components/schemas/KindWords" }
        lead: { $ref: "#/components/schemas/ComparisonFigure", description: "The [figure to show first](findings.md#the-answer). It is absent if a side is empty." }
        rest: { $ref: "#/components/schemas/ComparisonRest", description: "The name of `breakdown.rest`. It is absent if the rest would only repeat the whole." }
        second: { $ref: "#/components/schemas/ComparisonFigure", description: "The total if the cost of an instance leads, and the other way round. Runs and `concurrent` sides have only `lead`." }
        tone: { $ref: "#/components/schemas/ComparisonTone" }
        traffic: { type: array, items: { $ref: "#/components/schemas/TrafficLine" }, description: "`requests` in words." }
    ComparisonCaveat:
      type: object
      description: "A limit of a comparison."
      required: [kind, text]
      properties:
        kind: { $ref: "#/components/schemas/CaveatKind" }
        text: { type: string, description: "One or more sentences." }
    ComparisonFigure:
      type: object
      description: "A measured change of all functions together."
      required: [basis, before, after, change, text]
      properties:
        after: { type: number }
        basis: { $ref: "#/components/schemas/FigureBasis" }
        before: { type: number }
        change: { type: number, description: "The relative change." }
        text: { type: string, description: "Such as `total +98.0% (noise ±2.7%), 1.00 cores → 1.98 cores, 2 → 4 instances`, or `cost per instance +20.0% (noise ±2.7%)`." }
    ComparisonReport:
      type: object
      description: "Shares and changes are fractions: 0.2 means 20 %. A *cost* is the [rate or gauge](quantities.md) of one running instance, so the number of pods, the length of the ranges and missing data do not change it. [Idle time](quantities.md#instances-and-gaps) counts as zero."
      required: [profileType, unit, quantity, left, right, change, noise, common, concurrent, verdict, answer, warnings, functions, matched, rows]
      properties:
        answer: { $ref: "#/components/schemas/ComparisonAnswer" }
        areEndpoints: { type: boolean, description: "The sides have different conditions on `span_name`. A `moved` function then does the same work as one of the other side." }
        benchmarkAdvice: { type: string, description: "How to fix the iterations, if the sides are [runs that may have a fixed time](findings.md#runs). The rows then show only where that time went, and not whether an iteration is slower." }
        breakdown: { $ref: "#/components/schemas/Breakdown", description: "The amounts that add up. They are absent if a side is empty." }
        change: { type: [number, "null"], description: "The relative change of the cost. It is `null` if a side is empty." }
        common: { type: number, description: "The relative change that all functions share, as load causes it. It is 0 if it is within noise, or if most of the work did not move together." }
        concurrent: { type: boolean, description: "The sides share at least half of the shorter one's time, as a canary does." }
        conditions: { type: array, items: { $ref: "#/components/schemas/ConditionResult" }, description: "The results of the `conditions` of the request, in their order." }
        doubts: { type: array, items: { $ref: "#/components/schemas/Doubt" }, description: "The reasons why the rows may not support [a verdict](findings.md#conditions-and-doubts), also without `conditions`." }
        functions: { type: integer, format: int64, description: "The number of functions on both sides." }
        graph: { $ref: "#/components/schemas/DifferenceGraph", description: "Only if the request has `graph`." }
        hasMeans: { type: boolean, description: "The type is a gauge, of which Pyroscope's calls give [the mean](differences.md#gauges). `unequal-sides` does not concern them." }
        iterations: { type: array, items: { $ref: "#/components/schemas/IterationChange" }, description: "The time of an iteration of each benchmark in `files`, if it stands in for the time of such runs. The one that has grown most is first." }
        left: { $ref: "#/components/schemas/SideSummary" }
        matched: { type: integer, format: int64, description: "The number of rows before `limit`." }
        noise: { type: number, description: "A `change` up to this size is noise." }
        profileType: { type: string }
        quantity: { type: string, enum: [rate, level], description: "`rate` is the unit per second, and `level` is a gauge." }
        requests: { $ref: "#/components/schemas/TrafficChange", description: "Present if [counts of requests](findings.md#counts-of-requests) cover both sides." }
        right: { $ref: "#/components/schemas/SideSummary" }
        rows: { type: array, items: { $ref: "#/components/schemas/ComparisonRow" }, description: "The functions by kind: `slower` and `faster`, `traffic`, `moved`, `follows`, `noise`. Causes and moved functions are sorted by the size of `change`. Of those that follow, functions that could also be the cause come first, and the others by the change that it brings. Noise starts with near misses, and goes on by the size of `change`." }
        swapped: { type: boolean, description: "The right side of the request became the baseline, which is `left` here." }
        totalChange: { type: number, description: "The relative change of `value`, or of `sum` for runs. It is absent if the sides are `concurrent`, or one is empty." }
        totalNoise: { type: number, description: "A `totalChange` up to this size is noise. It is absent without that change, and for runs." }
        unit: { type: string }
        verdict: { $ref: "#/components/schemas/Conclusion" }
        warnings: { type: array, items: { $ref: "#/components/schemas/ComparisonWarning" } }
    ComparisonRest:
      type: object
      description: "The words for all stacks that no cause explains."
      required: [kind, title]
      properties:
        kind: { type: string, description: "`load` or `alike` if most of them changed by one factor, and otherwise empty." }
        reason: { type: string, description: "The evidence for the title, such as `most functions grew alike`." }
        title: { type: string, description: "Such as `more load, or a slower machine`, or `everything else`." }
    ComparisonRow:
      type: object
      description: "One [function](frames.md) with all its lines. `before`, `after` and `difference` are its measured costs with callees; a cause has only the stacks that it explains."
      required: [name, kind, related, change, noise, before, after, difference, total, self, folded, foldedCount, callers, callees]
      properties:
        after: { type: number }
        before: { type: number }
        call: { type: string, description: "The function of a library that the own function of a cause calls." }
        callees: { type: array, items: { $ref: "#/components/schemas/Call" }, description: "The five callees with the largest changes." }
        caller: { type: string, description: "The [own function](findings.md#the-cause) that calls a cause, unless that is own code itself." }
        callers: { type: array, items: { $ref: "#/components/schemas/Call" }, description: "The five callers with the largest changes." }
        change: { type: number, description: "The change of the function with its callees, without `common`, relative to the whole baseline. A value of 0.2 makes an instance 20 % more expensive at equal load. For a cause, it is the part that this cause explains. `--fail-if` uses it." }
        difference: { type: number }
        endpoint: { type: string, description: "The span name to which the growth of the first row is confined, or whose requests explain a row of `traffic`." }
        file: { type: string, description: "The end of the path that tells the function from its [namesakes](frames.md#functions-of-one-name). With `withFiles` in a side of the request, `name` and all other names of the response are labels that have it. Otherwise it is absent." }
        folded: { type: array, items: { type: string }, description: "Up to 20 of the callers and callees that changed by the same amount and have no row." }
        foldedCount: { type: integer, format: int64, description: "The number of all such callers and callees." }
        growthPerHour: { type: number, description: "The `difference` per hour. It is set for a gauge that is `slower` if the right side has the same instances at a later time." }
        instanceNames: { type: array, items: { type: string }, description: "The instances to which the growth of the first row is confined." }
        kind: { $ref: "#/components/schemas/RowKind" }
        name: { type: string }
        noise: { type: number, description: "A `change` up to this size is noise." }
        notes: { type: array, items: { $ref: "#/components/schemas/RowNote" }, description: "The size and the callers of a cause, or the reason why the function is none." }
        related: { type: [string, "null"], description: "The old name of a renamed cause, the other name or place of a moved function, or the cause that a function follows." }
        self: { $ref: "#/components/schemas/Amounts", description: "The stacks that end in the function." }
        source: { $ref: "#/components/schemas/SourcePosition", description: "The line that has most of the growth of the first row, if the sides are runs or its own function has no name." }
        total: { $ref: "#/components/schemas/Amounts", description: "The stacks that contain the function. Recursion counts once." }
    ComparisonTone:
      type: string
      enum: [grew, shrank, quiet]
      description: "Whether the leading figure shows a change of the code. `quiet`: The figure is noise, load or traffic, or there is a doubt."
    ComparisonWarning:
      type: string
      enum: [left-incomplete, right-incomplete, unequal-sides, truncated, warming-up, unsampled, unused-requests, unknown]
      description: "`left-incomplete`: The coverage of the left side is below 90 %. `right-incomplete`: The coverage of the right side is below 90 %. `unequal-sides`: The profiled times differ by more than 5 %, so sums mislead. `truncated`: Some frames [did not fit into memory](findings.md#limits-of-comparisons) and count as their callers. `warming-up`: The right side is shorter than 30 minutes and has more JIT compilation, which is then no cause. `unsampled`: A growth is no cause, because it is time [without a stack](recording.md#frames-in-brackets), or may have come from the start-up. `unused-requests`: The service has counts of requests, but they do not cover both sides, or lack a label that tells them apart. `unknown`: A warning of a later version."
    Conclusion:
      type: string
      enum: [unchanged, grew-alike, shrank-alike, changed, no-data]
      description: "`changed`: Some function is slower or faster. `no-data`: A side is empty."
    ConditionOutcome:
      type: string
      enum: [holds, passes, undecided]
      description: "`holds`: The condition is true, so a build should fail. `passes`: The condition is false. `undecided`: The profiles support neither answer."
    ConditionResult:
      type: object
      description: "The result of a [condition](findings.md#conditions-and-doubts)."
      required: [condition, outcome, text, found]
      properties:
        condition: { type: string }
        doubt: { $ref: "#/components/schemas/Doubt", description: "Present if the outcome is `undecided`." }
        found: { type: array, items: { type: string }, description: "The functions or benchmarks for which the condition is true, the largest change first. `total` means the whole profile." }
        outcome: { $ref: "#/components/schemas/ConditionOutcome" }
        text: { type: string, description: "The measurement, in words." }
    ConfiningLabel:
      type: object
      required: [name, value]
      properties:
        name: { type: string }
        value: { type: string }
    CostChange:
      type: object
      description: "The measured costs of one instance on both sides."
      required: [before, after, difference]
      properties:
        after: { type: number }
        before: { type: number }
        difference: { type: number }
    CostReport:
      type: object
      required: [unit, total, seconds, profileTypes, leftOut, matched, rows]
      properties:
        earlierEstimatedShare: { type: number, description: "The same share of `earlierTotal`." }
        earlierTotal: { type: number, description: "The cost of the whole selection in the earlier range." }
        estimatedShare: { type: number, description: "The share of `total` whose division among the rows is estimated from the time around it. It is absent if none is. A part of an hour whose profiles have expired is always estimated." }
        isShortRun: { type: boolean, description: "The selection is a [short run](quantities.md), so people should read its amount. A gauge never is one." }
        leftOut: { type: array, items: { $ref: "#/components/schemas/LeftOut" }, description: "The [types](api-extensions.md#short-profile-types) that measure the same, but were not added, or only for a part of the range." }
        marks: { type: array, items: { $ref: "#/components/schemas/Mark" } }
        matched: { type: integer, format: int64, description: "The number of rows before `limit`. Those of only the earlier range count if the others are fewer than `limit`." }
        measuredTotal: { type: number, description: "The measured part of `total`. It is absent if nothing is estimated." }
        price: { $ref: "#/components/schemas/Price" }
        profileTypes: { type: array, items: { type: string }, description: "The types that were added up." }
        profilesFromMs: { type: integer, format: int64, description: "Only [summaries](../operations/retention.md#keep-summaries-longer-than-profiles) remain before this time. It is absent if the range starts later." }
        rows: { type: array, items: { $ref: "#/components/schemas/CostRow" } }
        seconds: { type: number, description: "The length of time over which the costs are means. A cost times this is its amount." }
        total: { type: number, description: "The cost of the whole selection." }
        unit: { type: string }
    CostRow:
      type: object
      description: "A function, a library, a service or a value of a label."
      required: [name, self, total]
      properties:
        earlier: { $ref: "#/components/schemas/RowCost", description: "The costs in the earlier range." }
        file: { type: string, description: "The name of the file, for functions of Python and Ruby. Namesakes in different files have separate rows." }
        isEstimate: { type: boolean, description: "The cost includes an estimate." }
        isKindInferred: { type: boolean, description: "The frames may have no full paths, so [the sizes and names of packages](frames.md#own-code) have decided the kind." }
        isShortRun: { type: boolean, description: "The row is a [short run](quantities.md), so people should read its amount. A gauge never is one." }
        kind: { enum: [runtime, standard-library, dependency, own, null], description: "The kind of a function or a library, or `null` for [unknown origin](frames.md#unknown-origin). A library has one row for each kind." }
        library: { type: string, description: "The library of a function." }
        name: { type: string, description: "The name is empty for frames without a known library, and for series without the label." }
        runningSeconds: { type: number, description: "The time in which the value of a label had data, if that is less than 90 % of `seconds`. The cost while it ran is `total` times `seconds`, divided by this. It is absent for `span_name`, and if several services have the value and one has gaps." }
        self: { type: number, description: "The cost of the stacks that end in the code of the row." }
        total: { type: number, description: "The cost of the stacks that contain the code of the row. A stack counts once for each row." }
    CurrentReport:
      type: object
      description: "The findings of the continuous evaluation."
      required: [enabled, evaluatedAtMs, regressions]
      properties:
        advice: { $ref: "#/components/schemas/AdviceReport", description: "The [stored advice](analyses.md#stored-advice) of a recent hour, for a tenant with many services." }
        enabled: { type: boolean }
        evaluatedAtMs: { type: [integer, "null"], format: int64, description: "The time of the last evaluation. It is `null` before the first one, and for a tenant without recent profiles or findings." }
        notices: { type: array, items: { $ref: "#/components/schemas/TrackedRegression" }, description: "The findings that are only listed." }
        regressions: { type: array, items: { $ref: "#/components/schemas/TrackedRegression" }, description: "Open, accepted and resolved findings, each by cost." }
        services: { $ref: "#/components/schemas/WatchedServices" }
    DeployMark:
      type: object
      description: "The start of a version, or its return after a rollback."
      required: [service, version, versionLabel, timeMs, lastMs]
      properties:
        container: { type: string }
        deployment: { $ref: "#/components/schemas/Deployment" }
        imageTag: { type: string, description: "The tag or version of the image, if `version` is its digest." }
        lastMs: { type: integer, format: int64, description: "The end of the version's data that follows, within the range." }
        previousVersion: { type: string }
        service: { type: string }
        timeMs: { type: integer, format: int64 }
        version: { type: string }
        versionLabel: { type: string }
        workload: { type: string }
    DeployReport:
      type: object
      required: [deploys, partial]
      properties:
        deploys: { type: array, items: { $ref: "#/components/schemas/DeployMark" }, description: "The deploys and rollbacks, by time." }
        partial: { type: boolean, description: "Deploys may be missing, because data could not be read or the time ran out." }
    Deployment:
      type: object
      description: "One [deployment](findings.md#deployments) of a service. Each is examined alone."
      required: [labels]
      properties:
        labels: { type: object, additionalProperties: { type: string }, description: "The value of each group of `limits.deployment_labels`, such as `environment`. A value is empty if only other deployments of the service have one." }
        name: { type: string, description: "The values that tell it from the other deployments of the service, such as `production, eu-1`." }
        selector: { type: string, description: "Selects its profiles among those of the service. It is missing if there are no others." }
    DifferenceGraph:
      type: object
      description: "It has the stored sums of both sides, like the answer of `Diff`."
      required: [names, levels]
      properties:
        levels: { type: array, items: { type: array, items: { type: integer, format: int64 } }, description: "Seven numbers for each node: offset, total and self value of the left side, the same of the right side, and the index of its name." }
        names: { type: array, items: { type: string } }
        origins: { type: array, items: { $ref: "#/components/schemas/NameOrigin" }, description: "Those of the right side come first. Absent if some names lack theirs." }
    Doubt:
      type: object
      description: "A reason why the profiles may not support a verdict."
      required: [id, reason, remedy]
      properties:
        id: { type: string, description: "One of [these names](findings.md#conditions-and-doubts). Later versions can add others." }
        lacksProfiles: { type: boolean, description: "The right profiles are missing, so every condition is undecided, and plain sums mislead too." }
        reason: { type: string, description: "A clause, such as `the runs have too few samples`." }
        remedy: { type: string, description: "An instruction, without a period." }
    EndpointChange:
      type: object
      required: [name, change]
      properties:
        change: { type: number, description: "The change of its requests." }
        costOfEach: { type: number, description: "Absent unless the profiles have its name as a span name." }
        name: { type: string }
    EndpointReport:
      type: object
      required: [unit, profileType, seconds, compareMs, matched, omittedServices, rows]
      properties:
        compareMs: { type: integer, format: int64, description: "The distance to the earlier range." }
        marks: { type: array, items: { $ref: "#/components/schemas/Mark" } }
        matched: { type: integer, format: int64, description: "The number of rows before `limit`." }
        omittedServices: { type: integer, format: int64, description: "The number of services beyond the 50 most expensive ones. They are not read." }
        profileType: { type: string, description: "The type in whose unit the values of spans are." }
        rows: { type: array, items: { $ref: "#/components/schemas/EndpointRow" }, description: "The most expensive first." }
        seconds: { type: number, description: "The length of time over which the costs are means." }
        unit: { type: string, description: "The unit of the costs." }
    EndpointRow:
      type: object
      description: "The samples of one service that have one span name."
      required: [service, name, cost, spans, slowest]
      properties:
        cost: { type: number, description: "The [cost](../using/advice.md#add-up-the-fleet) in `unit`." }
        costOfEach: { type: number, description: "The mean cost of these requests, in the unit of `profileType`." }
        earlier: { type: number, description: "The cost in the earlier range. It is absent if the service ran then for less than 90 % of the time that it runs now." }
        isEstimate: { type: boolean, description: "The cost includes an estimate." }
        isUsualBelowSample: { type: boolean, description: "Most spans have a single sample. Spans without one are unknown, so the mean is too high." }
        name: { type: string }
        requests: { type: number, description: "The requests in a second, if [their counts](findings.md#counts-of-requests) have this span name." }
        service: { type: string }
        slowest: { type: array, items: { $ref: "#/components/schemas/SpanRow" }, description: "The three most expensive spans." }
        spans: { type: integer, format: int64, description: "The number of spans that have samples." }
        usual: { type: number, description: "The mean of these spans, in the unit of `profileType`." }
    FigureBasis:
      type: string
      enum: [total, instance, run]
      description: "`total`: The rate or level of all instances together. `instance`: The rate or level of one instance. `run`: The amount of a whole run."
    FindingAcceptance:
      type: object
      description: "The terms on which a user has accepted a finding."
      properties:
        author: { type: string, description: "The credential or the person that accepted it, and the name that the request stated." }
        endMs: { type: integer, format: int64, description: "The finding opens again at this time, if it still holds." }
        reason: { type: string }
    FindingSize:
      type: object
      description: "The one size of a finding, which every page, command and alert repeats."
      required: [text]
      properties:
        change: { type: number, description: "The increase that this cause alone brings at equal load, as a part of the baseline: of the cost of an affected instance, or of the waiting of the function. Missing for a leak, and if the baseline is near zero." }
        text: { type: string, description: "Such as `76 % more CPU`, `13 % more CPU per request`, `grows by 320 MiB an hour` or `waits 6 times as long`." }
    GrowthReport:
      type: object
      description: "Values are those of one instance, in the unit of the profile."
      required: [profileType, unit, processes, seconds, assumedRestarts, instances, unreadInstances, perHour, matched, rows]
      properties:
        assumedRestarts: { type: integer, format: int64, description: "The number of processes that start with [an assumed restart](findings.md#growth): a fall of the level. A cache that is emptied looks the same." }
        instances: { type: integer, format: int64, description: "The number of instances that were ranked by their totals." }
        matched: { type: integer, format: int64, description: "The number of rows before `limit`." }
        notJudged: { type: string, description: "The reason why the profiler cannot see a leak, if it cannot." }
        perHour: { type: number, description: "The change of the mean process in an hour, in `unit`. It is measured between the ends that each process has in the range." }
        processes: { type: integer, format: int64, description: "The number of processes that were read. A restart begins another process. 0 means too little data." }
        profileType: { type: string }
        rows: { type: array, items: { $ref: "#/components/schemas/GrowthRow" }, description: "Steady rows first, then those that may be load, and then the largest growth." }
        seconds: { type: number, description: "The time of these processes together." }
        unit: { type: string }
        unreadInstances: { type: integer, format: int64, description: "The number of these instances whose stacks were not searched." }
    GrowthRow:
      type: object
      description: "The stacks with the same innermost own function."
      required: [name, perHour, processes, level, isSteady]
      properties:
        caller: { type: string, description: "The nearest own code in these stacks, unless the function is own code itself." }
        callerFile: { type: string, description: "The same for `caller`." }
        file: { type: string, description: "The end of the path that tells `name` from its [namesakes](frames.md#functions-of-one-name)." }
        instanceNames: { type: array, items: { type: string }, description: "The instances, if a steady growth is confined to a few. Only the first five rows have them." }
        isSteady: { type: boolean, description: "The level grows throughout, beyond its scatter, and by at least 20 samples and 0.5 % of the value of a process." }
        level: { type: number, description: "The level at the end of the latest process." }
        mayBeLoad: { type: boolean, description: "The level grows in the same way, but has also fallen from about that level in a process of the range. `isSteady` is then false." }
        name: { type: string, description: "The own function, or its call of a library that has most of its growth. The own function is then the `caller`." }
        perHour: { type: number, description: "The growth in one process. Unless the row is steady or may be load, it is measured between the ends of the process." }
        processes: { type: integer, format: int64, description: "The number of processes that the growth is of: those that have the function, or those in which it grows steadily or like load." }
        source: { $ref: "#/components/schemas/SourcePosition", description: "The line that has most of a steady growth, if the own function has no name. Only the first five rows have it." }
    InstanceCount:
      type: object
      required: [affected, total]
      properties:
        affected: { type: integer, format: int64 }
        total: { type: integer, format: int64 }
    IterationChange:
      type: object
      description: "The time of an iteration of a benchmark on both sides, as its tool has printed it."
      required: [name, beforeNanos, afterNanos, text]
      properties:
        afterNanos: { type: number }
        beforeNanos: { type: number }
        name: { type: string }
        text: { type: string, description: "The name, the change and both times, in words." }
    KindWords:
      type: object
      description: "The word for each `kind` of a row. For example, `slower` is `grew` for a gauge, and `waited more` for a lock."
      required: [slower, faster, moved, follows, noise, traffic]
      properties:
        faster: { type: string }
        follows: { type: string }
        moved: { type: string }
        noise: { type: string }
        slower: { type: string }
        traffic: { type: string }
    LeftOut:
      type: object
      description: "A profile type that an answer lacks, with the services that have it."
      required: [profileType, services]
      properties:
        profileType: { type: string }
        services: { type: array, items: { type: string } }
    LineReport:
      type: object
      description: "The cost of each line of a function. Unknown texts and links are omitted."
      required: [function, unit, total, builds, omittedBuilds, hasLines, functionsOnly]
      properties:
        builds: { type: array, items: { $ref: "#/components/schemas/Build" }, description: "The builds by total. The list is empty if the function does not occur." }
        function: { type: string, description: "The name from the request." }
        functionsOnly: { type: boolean, description: "A merge [was too large](api-extensions.md#memory-limit-of-a-query) and lost its lines." }
        hasLines: { type: boolean, description: "A listed build has line numbers." }
        omittedBuilds: { type: integer, format: int64, description: "The number of cheaper builds that are not listed. Builds that were not read and differ only in their build ids count as one." }
        total: { type: integer, format: int64, description: "The value of the whole selection." }
        unit: { type: string, description: "The unit of all values, which are sums." }
        unreadVersions: { type: array, items: { $ref: "#/components/schemas/UnreadVersion" }, description: "With `onlyLargest`: the next versions by total, whose lines were not read." }
        versionLabel: { type: string, description: "The label whose values are in `version` of the builds." }
    Mark:
      type: object
      description: "A reason [why a figure is inexact](quantities.md#caveats)."
      required: [id, title, namesType, text]
      properties:
        id: { type: string }
        namesType: { type: boolean, description: "The title is a better name for the figure than that of its profile type." }
        text: { type: string }
        title: { type: string }
    MeasuredChange:
      type: object
      description: "Each figure is a part of the former cost of an instance. The four parts add up to `change`."
      required: [change, function, runtime, otherFunctions, rest]
      properties:
        atEqualLoad: { type: number, description: "The change of the whole cost at equal load, with the savings in other functions. It comes from counts of requests if the traffic is equal, and otherwise from the unchanged stacks. Missing if only some instances of a version have the cause. A finding about `(all functions)` has it only if its growth is spread over many functions, while others have kept their cost." }
        change: { type: number, description: "The change of the rate of an instance, or of the amount of a short run." }
        function: { type: number, description: "The growth of the function beyond the load." }
        isOfAllInstances: { type: boolean, description: "Another number of instances has the same load, so the figures are those of all instances together." }
        otherFunctions: { type: number, description: "The same for the other causes that began with it." }
        ranges: { type: array, items: { $ref: "#/components/schemas/MeasuredRange" }, maxItems: 2, minItems: 2, description: "The parts of `baseline` and `comparison` whose totals give `change`. They are next to the change, where the traffic differs least. Missing if the whole sides give it." }
        rest: { type: number, description: "The load, and changes that no cause explains. Profiles cannot tell these apart." }
        runtime: { type: number, description: "The growth of the runtime's work beyond the load, such as garbage collection and scheduling." }
    MeasuredRange:
      type: object
      required: [fromMs, untilMs, instances]
      properties:
        fromMs: { type: integer, format: int64 }
        instances: { type: number, description: "The mean number of instances." }
        untilMs: { type: integer, format: int64 }
    MissingNames:
      type: object
      required: [unit, total, unnamedSelf, unnamedTotal, uploadsEnabled, functionsOnly, binaries, omittedBinaries]
      properties:
        binaries: { type: array, items: { $ref: "#/components/schemas/UnnamedBinary" }, description: "At most 100 binaries, by `self` and then by `total`." }
        functionsOnly: { type: boolean, description: "A merge was too large, so binaries are missing from the list." }
        omittedBinaries: { type: integer, format: int64, description: "The number of the other binaries." }
        total: { type: integer, format: int64, description: "The value of the whole selection." }
        unit: { type: string, description: "The unit of all values." }
        unnamedSelf: { type: integer, format: int64, description: "The value of the stacks that end in a frame without a name." }
        unnamedTotal: { type: integer, format: int64, description: "The value of the stacks that have a frame without a name." }
        uploadsEnabled: { type: boolean, description: "The server accepts debug information." }
    NameOrigin:
      type: object
      description: "A name of the graph with one of its [origins](frames.md), on one side."
      required: [name, library, file, isKindInferred, total]
      properties:
        file: { type: string }
        isKindInferred: { type: boolean }
        kind: { enum: [runtime, standard-library, dependency, own, null], description: "`null` for [unknown origin](frames.md#unknown-origin)." }
        library: { type: string }
        name: { type: string }
        total: { type: integer, format: int64, description: "The sum of the stacks with this name and origin." }
    ObservedChange:
      type: object
      description: "A difference between the sides of a finding. It came at the same time, and need not be the cause."
      required: [kind, name, before, after]
      properties:
        after: { type: string, description: "It is empty if the label was removed." }
        before: { type: string, description: "The version or value in the baseline. It is empty if the baseline lacks the label." }
        kind: { $ref: "#/components/schemas/ObservedChangeKind" }
        name: { type: string, description: "The name of the library, the runtime or the label." }
    ObservedChangeKind:
      type: string
      enum: [library, runtime, label, revision]
      description: "`library`: The version in the paths of a library that the own code of the finding calls. `runtime`: The version of the language's runtime, from a label or from paths. `label`: Another label that all instances share. `revision`: The commit or tag of the service, from a label such as `service_git_ref`."
    Price:
      type: object
      description: "The [price](../using/advice.md#prices) of one core or one byte."
      required: [perMonth, currency]
      properties:
        currency: { type: string }
        perMonth: { type: number }
    QueryWindow:
      type: object
      description: "A side of a comparison."
      required: [query, fromMs, untilMs]
      properties:
        fromMs: { type: integer, format: int64 }
        query: { type: string, description: "A profile type and a selector." }
        untilMs: { type: integer, format: int64 }
    Regression:
      type: object
      required: [id, group, kind, service, profileType, function, sinceMs, state, before, after, cost, costUnit, instances, summary, baseline, comparison, link]
      properties:
        acceptance: { $ref: "#/components/schemas/FindingAcceptance", description: "Present if a user has accepted the finding, also if it has ended since." }
        after: { $ref: "#/components/schemas/ShareEstimate" }
        alertLabels: { type: object, additionalProperties: { type: string }, description: "The groups of `limits.deployment_labels` and the labels of `limits.alert_labels` that have one value in its profiles." }
        allocations: { type: number, description: "The part that `function` adds to the allocated bytes, if that explains `runtimeWork`." }
        baseline: { $ref: "#/components/schemas/QueryWindow", description: "`baseline` and `comparison` are the two sides for `/api/v1/compare`." }
        before: { $ref: "#/components/schemas/ShareEstimate", description: "The share in the baseline. It includes the work that the function has replaced. If a larger cause would hide its rise, both shares are those of the service without that cause." }
        call: { type: string, description: "The function of a library that the own code calls, if it has most of the change." }
        caller: { type: string, description: "The nearest own code that calls the function, unless that is own code itself." }
        callerFile: { type: string, description: "The same for `caller`." }
        cause: { type: string, description: "The own code and its work, such as `main.save spends the extra time in xml.Encode`." }
        changed: { type: string, description: "`changes` in words, such as `go-yaml 1.9.2 → 1.9.5, revision v1 → v2`." }
        changes: { type: array, items: { $ref: "#/components/schemas/ObservedChange" }, description: "The libraries, runtimes, labels and revisions that [differ](findings.md#listed-changes) between its sides." }
        comparison: { $ref: "#/components/schemas/QueryWindow" }
        container: { type: string, description: "The container, if the service has several. Each is examined alone." }
        cost: { type: number, description: "The increase of this cause alone, in all affected instances together." }
        costUnit: { type: string, description: "`cores`, `bytes`, or a unit such as `bytes/s`." }
        deployment: { $ref: "#/components/schemas/Deployment" }
        effects: { type: array, items: { $ref: "#/components/schemas/RuntimeEffect" }, description: "Work of the runtime, such as garbage collection, that grew together with the function. `cost` does not include it." }
        endedMs: { type: integer, format: int64 }
        endpoint: { type: string, description: "The span name to which the change is confined." }
        file: { type: string, description: "The end of the path that tells `function` from its [namesakes](frames.md#functions-of-one-name)." }
        function: { type: string }
        group: { type: string, description: "A hash of `service`, `workload`, `container` and `version`. It is the same for all causes of one version in all deployments, and for the changes of a service without a deploy." }
        growthPerHour: { type: number, description: "The growth of memory in one instance, in `costUnit`." }
        hasGrownAsWhole: { type: boolean, description: "The own function has grown with all its callees alike, as it does with more calls." }
        headline: { type: string, description: "The service and the size, such as `catalog needs 76 % more CPU since 1.1`." }
        id: { type: string, description: "A hash of `service`, `workload`, `container`, `deployment`, `profileType`, `function` and `version`. A further step of a function adds its start." }
        instanceNames: { type: array, items: { type: string }, description: "The instances, if the change is confined to a few, or if only a few run its version." }
        instances: { $ref: "#/components/schemas/InstanceCount" }
        isGradual: { type: boolean, description: "The change took days, so `sinceMs` is only the end of its baseline." }
        isNotice: { type: boolean, description: "The finding is in the list `notices`, and alerts or fails a gate only on request. It is about another measure than CPU time, the live heap and locks, or it is too small, young, short, gradual or uncertain for a regression." }
        isOwnCodeInferred: { type: boolean, description: "Only the names and sizes of packages make the named code [own code](frames.md#own-code). `remedy` says so too." }
        isRestart: { type: boolean, description: "The regression came with the replacement of all instances, without a new version. Its `kind` is `deploy`." }
        isStored: { type: boolean, description: "The search for a gate has missed the finding, but the continuous evaluation has it open." }
        kind: { $ref: "#/components/schemas/RegressionKind" }
        label: { $ref: "#/components/schemas/ConfiningLabel", description: "The value of another label, such as a tenant, to which the change is confined." }
        library: { type: string, description: "The library that has the change, if no own code has it. It is `profiling` for the work of a profiler." }
        link: { type: string, description: "The page in the UI: a path, or a URL that starts with `api.external-url`." }
        measured: { $ref: "#/components/schemas/MeasuredChange", description: "The measured change of an affected instance, and its parts. It is missing for leaks and waiting, and if a version up to 0.6 has made the finding." }
        noticeReason: { type: string, description: "The reason why a cause that was found is [not worth an alert](findings.md#which-findings-alert), as a clause that follows \"because\"." }
        partOf: { type: string, description: "The id of the finding that leads its [incident](findings.md#incidents), if this is a further cause." }
        parts: { type: string, description: "The parts of the measured change in words, those of a request if `size` is. An example is `+61 % in main.save, +9 % for the runtime, +6 % load or unexplained`." }
        previousVersion: { type: string, description: "The version before it, if a deploy brought the regression." }
        profileType: { type: string }
        remedy: { type: string, description: "The remedy of a rule of advice, if its work has most of the change." }
        requests: { $ref: "#/components/schemas/TrafficChange", description: "Present if [counts of requests](findings.md#counts-of-requests) cover `baseline` and `comparison`." }
        runtimeWork: { type: string, enum: [garbage-collection, preemption, compilation], description: "The work of the runtime, if only that takes more time. The shares and the cost are then those of this work. `function` is the function that allocates more if the allocation profiles explain the work, and else the one that does it." }
        service: { type: string }
        sinceMs: { type: integer, format: int64 }
        size: { $ref: "#/components/schemas/FindingSize" }
        source: { $ref: "#/components/schemas/SourcePosition", description: "The line of own code that has most of the change." }
        state: { $ref: "#/components/schemas/RegressionState" }
        summary: { type: string, description: "One sentence for people, with the headline, the cause, the cost and the time." }
        topic: { $ref: "#/components/schemas/Topic", description: "`topic`, `size`, `headline` and `cause` are missing if a version up to 0.5 has made the finding." }
        traffic: { type: array, items: { $ref: "#/components/schemas/TrafficLine" }, description: "`requests` in words." }
        version: { type: string, description: "The version that brought the regression. It is absent if no new version did." }
        versionLabel: { type: string, description: "The label that names the versions of the service." }
        waiting: { $ref: "#/components/schemas/Waiting", description: "The waiting in `costUnit`, for a finding about waiting, whose shares say little." }
        workload: { type: string, description: "The label `workload`, without endings such as `-canary`." }
    RegressionKind:
      type: string
      enum: [deploy, change, growth]
      description: "`deploy`: A version needs more than the one before it, or the instances after a restart more than those before. `change`: A function needs more since some time, without a deploy. `growth`: The live heap keeps growing."
    RegressionReport:
      type: object
      required: [fromMs, untilMs, regressions, services, deploys, partial]
      properties:
        deploys: { type: array, items: { $ref: "#/components/schemas/DeployMark" }, description: "The versions, with the first and last time of their data. A rollback is a deploy too." }
        fromMs: { type: integer, format: int64 }
        gate: { $ref: "#/components/schemas/RolloutResult", description: "Present if the request has `gate=true`." }
        lockRegressions: { type: array, items: { $ref: "#/components/schemas/Regression" }, description: "The findings about locks. They are in `regressions` instead if no other type was examined." }
        lockServices: { type: array, items: { $ref: "#/components/schemas/ServiceCheck" }, description: "The entries of `services` for `lockRegressions`." }
        noticeServices: { type: array, items: { $ref: "#/components/schemas/ServiceCheck" }, description: "The entries of `services` for the further measures, which can only have notices. Another measure has an entry if its search for notices has failed." }
        notices: { type: array, items: { $ref: "#/components/schemas/Regression" }, description: "The findings that are only listed: those about further measures, and small, young, short or gradual changes." }
        partial: { type: boolean, description: "Regressions may be missing, because a service is `partial` or `skipped`. A skipped entry of `lockServices` or `noticeServices` does not count." }
        partialReason: { type: string, description: "A sentence that says why the answer is `partial`." }
        regressions: { type: array, items: { $ref: "#/components/schemas/Regression" }, description: "The findings, the most expensive first. Costs in cores come before costs in bytes." }
        services: { type: array, items: { $ref: "#/components/schemas/ServiceCheck" }, description: "One entry for each service and profile type that was to be examined." }
        unexaminedTypes: { type: array, items: { $ref: "#/components/schemas/UnexaminedType" }, description: "The measures that services send, and for which there is no search." }
        untilMs: { type: integer, format: int64 }
        warnings: { type: array, items: { type: string }, description: "Sentences about parameters that may not have the intended effect, such as a `version` that is a moved tag." }
    RegressionState:
      type: string
      enum: [open, resolved, accepted]
      description: "`accepted`: A user has accepted the regression as the new normal."
    RequestVerdict:
      type: string
      enum: [cost-more, other-traffic, less-traffic, warm-up, inexact-clock]
      description: "`cost-more`: The traffic is equal, so this is a regression. `other-traffic`: The traffic differs, but is no likely reason. A gate is undecided. `less-traffic`: An instance has fewer requests, which can be the reason. `warm-up`: The new processes are too young, or their later minutes lack the growth. `inexact-clock`: The profiler also counts the waiting for a core."
    RolloutOutcome:
      type: string
      enum: [passes, fails, partial, too-little-data]
      description: "`passes`: There is enough data, and no regression in it. `fails`: There is a regression. `partial`: Regressions may be missing. A later request can have a result. `too-little-data`: There is too little data to tell. A later request can have a result."
    RolloutResult:
      type: object
      description: "The answer whether [a rollout](findings.md#rollouts) may go on."
      required: [outcome, text]
      properties:
        outcome: { $ref: "#/components/schemas/RolloutOutcome" }
        text: { type: string, description: "The reason for the outcome, in words." }
    RowCost:
      type: object
      required: [self, total]
      properties:
        self: { type: number, description: "The cost of the stacks that end in the code of the row." }
        total: { type: number, description: "The cost of the stacks that contain the code of the row. A stack counts once for each row." }
    RowKind:
      type: string
      enum: [slower, faster, moved, follows, noise, traffic]
      description: "`slower`: The function is a cause: it grew beyond noise, and no other function explains that. `faster`: The function is a cause of a saving. That also needs a lower measured cost. `moved`: The function was renamed or inlined, or another caller does its work. `follows`: The function changed because of a cause. `noise`: The function changed within noise, or not at all. `traffic`: The function changed with the requests of `endpoint`, at about the same cost of each."
    RowNote:
      type: object
      description: "A remark on one row, for people. Its words can change between versions."
      required: [words]
      properties:
        functions: { type: array, items: { type: string }, description: "The functions that follow the words." }
        words: { type: string, description: "Such as `3× as much`, `called by` or `moved from`." }
    RuntimeEffect:
      type: object
      required: [work, cost]
      properties:
        cost: { type: number }
        work: { type: string, enum: [garbage-collection, preemption, compilation] }
    ServiceCheck:
      type: object
      description: "The outcome of the search in one profile type of a service."
      required: [service, profileType, status]
      properties:
        container: { type: string }
        cost: { type: number, description: "The cost of one of several deployments in the last minutes of the range, in the unit of the cost of a finding." }
        deployAgeMs: { type: integer, format: int64, description: "The time for which the latest deploy or restart has run, if it still does and is no rollback." }
        deployment: { $ref: "#/components/schemas/Deployment" }
        profileType: { type: string }
        reason: { type: string, description: "The reason for the status. With `examined`, it is a limit of the search, if there is one." }
        service: { type: string }
        status: { $ref: "#/components/schemas/CheckStatus" }
        sufficiency: { $ref: "#/components/schemas/Sufficiency", description: "The data that is lacking, if the status is `insufficient` for that reason." }
        traffic: { type: string, description: "The changes that [counts of requests](findings.md#counts-of-requests) show to be traffic, in words." }
        workload: { type: string }
    ShareEstimate:
      type: object
      description: "The part of a service's total that a function has with its callees, from 0 to 1."
      required: [share, error]
      properties:
        error: { type: number, description: "Half the width of the 95 % confidence interval." }
        share: { type: number }
    SideSummary:
      type: object
      required: [sum, value, cost, instances, coverage]
      properties:
        cost: { type: number, description: "The rate or level of one instance." }
        coverage: { type: number }
        estimated: { type: boolean, description: "The side includes an [estimate](quantities.md#estimates)." }
        instances: { type: number }
        marks: { type: array, items: { $ref: "#/components/schemas/Mark" } }
        runSeconds: { type: number, description: "The length of the run, if the sides are [runs that end](findings.md#runs). A cost times this is its amount. `common`, `verdict`, and the `kind` and `change` of rows are then about amounts." }
        sparse: { type: boolean, description: "The side has [too little data](quantities.md#trends) to be a baseline." }
        sum: { type: integer, format: int64, description: "The plain sum of the samples." }
        time: { $ref: "#/components/schemas/ComparedTime", description: "Present if only [a part of the range](findings.md#the-compared-time) is compared. All figures of the report are then of that time, except `coverage`, `marks` and the warnings about them." }
        value: { type: number, description: "The rate or level of all instances together." }
    SourceAnswer:
      oneOf: [{ type: object, additionalProperties: false, required: [source], properties: { source: { $ref: "#/components/schemas/SourceText" } } }, { type: object, additionalProperties: false, required: [absent], properties: { absent: { $ref: "#/components/schemas/Absence" } } }]
    SourceFile:
      type: object
      description: "The function in one file."
      required: [external, self, total, lines]
      properties:
        external: { type: boolean, description: "The file is known to belong to a standard library or a dependency." }
        file: { type: string, description: "The path in the profile." }
        lines: { type: array, items: { $ref: "#/components/schemas/SourceLine" }, description: "The lines by number." }
        path: { type: string, description: "The path in the repository." }
        self: { type: integer, format: int64, description: "The value of the stacks that end here." }
        startLine: { type: integer, format: int64 }
        total: { type: integer, format: int64, description: "The value of the stacks that pass through here. A stack counts once." }
        url: { type: string }
    SourceLine:
      type: object
      description: "One line of the function. With recursion, the totals of the lines add up to more than that of their function."
      required: [line, self, total]
      properties:
        line: { type: integer, format: int64, description: "The number, or 0 if it is unknown." }
        self: { type: integer, format: int64, description: "The value of the stacks that end here." }
        total: { type: integer, format: int64, description: "The value of the stacks that pass through here. A stack counts once." }
        url: { type: string }
    SourcePosition:
      type: object
      required: [file, line]
      properties:
        file: { type: string, description: "The path in the profiles." }
        line: { type: integer, format: int64 }
    SourceText:
      type: object
      required: [path, text]
      properties:
        commit: { type: string }
        path: { type: string, description: "The path in the repository, or in the build for a file from debuginfod." }
        repository: { type: string, description: "A file from debuginfod has no `repository`, `commit` and `url`. A local file has only its folder here." }
        text: { type: string }
        url: { type: string, description: "The page of the file. `#L` and a number select a line." }
    SpanName:
      type: object
      description: "The spans of one service that have one name."
      required: [name, service, spans, total]
      properties:
        isUsualBelowSample: { type: boolean, description: "Most spans have a single sample. Spans without one are unknown, so the mean is too high." }
        name: { type: string }
        service: { type: string }
        spans: { type: integer, format: int64, description: "The number of spans that have samples." }
        total: { type: integer, format: int64, description: "The sum of their values." }
    SpanReport:
      type: object
      required: [matched, rows, names]
      properties:
        kind: { type: string, description: "`trace`, `span` or `profile`, if an id was given and found." }
        matched: { type: integer, format: int64, description: "The number of rows before `limit`." }
        names: { type: array, items: { $ref: "#/components/schemas/SpanName" }, description: "One entry for each service and value of the label `span_name`, the largest total first. The list is empty if an id was given." }
        rows: { type: array, items: { $ref: "#/components/schemas/SpanRow" } }
    SpanRow:
      type: object
      description: "One span, one profile, or those samples of a trace that belong to no span, in one profile type."
      required: [profileType, profileId, labels, startMs, lastMs, value]
      properties:
        labels: { type: object, additionalProperties: { type: string }, description: "The labels that all its samples share." }
        lastMs: { type: integer, format: int64, description: "The start of the last profile." }
        profileId: { type: string, description: "The first profile with such samples." }
        profileType: { type: string }
        spanId: { type: string }
        startMs: { type: integer, format: int64, description: "The start of the first profile. Samples have no times of their own." }
        traceId: { type: string }
        value: { type: integer, format: int64, description: "The plain sum of the samples." }
    Sufficiency:
      type: string
      enum: [enough, no-data, too-few-samples, too-short, young-deploy, idle-deploy]
      description: "Whether the absence of regressions means something. `too-short`: There is no baseline yet. `young-deploy`: The instances of the latest deploy or restart have not run long enough. `idle-deploy`: They have run long enough, but have too few samples."
    Topic:
      type: string
      enum: [slower, leak, lock, waiting, allocations]
    TrackedRegression:
      type: object
      description: "A finding of the continuous evaluation."
      required: [id, group, kind, service, profileType, function, sinceMs, state, before, after, cost, costUnit, instances, summary, baseline, comparison, link, openedAtMs, confirmedAtMs]
      properties:
        acceptance: { $ref: "#/components/schemas/FindingAcceptance", description: "Present if a user has accepted the finding, also if it has ended since." }
        acceptedAtMs: { type: integer, format: int64 }
        acceptedBy: { type: string, description: "The same as `acceptance.author`." }
        after: { $ref: "#/components/schemas/ShareEstimate" }
        alertLabels: { type: object, additionalProperties: { type: string }, description: "The groups of `limits.deployment_labels` and the labels of `limits.alert_labels` that have one value in its profiles." }
        allocations: { type: number, description: "The part that `function` adds to the allocated bytes, if that explains `runtimeWork`." }
        baseline: { $ref: "#/components/schemas/QueryWindow", description: "`baseline` and `comparison` are the two sides for `/api/v1/compare`." }
        before: { $ref: "#/components/schemas/ShareEstimate", description: "The share in the baseline. It includes the work that the function has replaced. If a larger cause would hide its rise, both shares are those of the service without that cause." }
        call: { type: string, description: "The function of a library that the own code calls, if it has most of the change." }
        caller: { type: string, description: "The nearest own code that calls the function, unless that is own code itself." }
        callerFile: { type: string, description: "The same for `caller`." }
        cause: { type: string, description: "The own code and its work, such as `main.save spends the extra time in xml.Encode`." }
        changed: { type: string, description: "`changes` in words, such as `go-yaml 1.9.2 → 1.9.5, revision v1 → v2`." }
        changes: { type: array, items: { $ref: "#/components/schemas/ObservedChange" }, description: "The libraries, runtimes, labels and revisions that [differ](findings.md#listed-changes) between its sides." }
        comparison: { $ref: "#/components/schemas/QueryWindow" }
        confirmedAtMs: { type: integer, format: int64, description: "The last time at which profiles showed the regression." }
        container: { type: string, description: "The container, if the service has several. Each is examined alone." }
        cost: { type: number, description: "The increase of this cause alone, in all affected instances together." }
        costUnit: { type: string, description: "`cores`, `bytes`, or a unit such as `bytes/s`." }
        deployment: { $ref: "#/components/schemas/Deployment" }
        effects: { type: array, items: { $ref: "#/components/schemas/RuntimeEffect" }, description: "Work of the runtime, such as garbage collection, that grew together with the function. `cost` does not include it." }
        endedMs: { type: integer, format: int64 }
        endpoint: { type: string, description: "The span name to which the change is confined." }
        file: { type: string, description: "The end of the path that tells `function` from its [namesakes](frames.md#functions-of-one-name)." }
        formerFunctions: { type: array, items: { type: string }, description: "The functions that earlier analyses named for this cause. Its alert and older links can have one of them." }
        function: { type: string }
        group: { type: string, description: "A hash of `service`, `workload`, `container` and `version`. It is the same for all causes of one version in all deployments, and for the changes of a service without a deploy." }
        growthPerHour: { type: number, description: "The growth of memory in one instance, in `costUnit`." }
        hasGrownAsWhole: { type: boolean, description: "The own function has grown with all its callees alike, as it does with more calls." }
        headline: { type: string, description: "The service and the size, such as `catalog needs 76 % more CPU since 1.1`." }
        id: { type: string, description: "A hash of `service`, `workload`, `container`, `deployment`, `profileType`, `function` and `version`. A further step of a function adds its start." }
        instanceNames: { type: array, items: { type: string }, description: "The instances, if the change is confined to a few, or if only a few run its version." }
        instances: { $ref: "#/components/schemas/InstanceCount" }
        isGradual: { type: boolean, description: "The change took days, so `sinceMs` is only the end of its baseline." }
        isNotice: { type: boolean, description: "The finding is in the list `notices`, and alerts or fails a gate only on request. It is about another measure than CPU time, the live heap and locks, or it is too small, young, short, gradual or uncertain for a regression." }
        isOwnCodeInferred: { type: boolean, description: "Only the names and sizes of packages make the named code [own code](frames.md#own-code). `remedy` says so too." }
        isRestart: { type: boolean, description: "The regression came with the replacement of all instances, without a new version. Its `kind` is `deploy`." }
        isStored: { type: boolean, description: "The search for a gate has missed the finding, but the continuous evaluation has it open." }
        kind: { $ref: "#/components/schemas/RegressionKind" }
        label: { $ref: "#/components/schemas/ConfiningLabel", description: "The value of another label, such as a tenant, to which the change is confined." }
        library: { type: string, description: "The library that has the change, if no own code has it. It is `profiling` for the work of a profiler." }
        link: { type: string, description: "The page in the UI: a path, or a URL that starts with `api.external-url`." }
        measured: { $ref: "#/components/schemas/MeasuredChange", description: "The measured change of an affected instance, and its parts. It is missing for leaks and waiting, and if a version up to 0.6 has made the finding." }
        noticeReason: { type: string, description: "The reason why a cause that was found is [not worth an alert](findings.md#which-findings-alert), as a clause that follows \"because\"." }
        openedAtMs: { type: integer, format: int64 }
        partOf: { type: string, description: "The id of the finding that leads its [incident](findings.md#incidents), if this is a further cause." }
        parts: { type: string, description: "The parts of the measured change in words, those of a request if `size` is. An example is `+61 % in main.save, +9 % for the runtime, +6 % load or unexplained`." }
        previousVersion: { type: string, description: "The version before it, if a deploy brought the regression." }
        profileType: { type: string }
        remedy: { type: string, description: "The remedy of a rule of advice, if its work has most of the change." }
        requests: { $ref: "#/components/schemas/TrafficChange", description: "Present if [counts of requests](findings.md#counts-of-requests) cover `baseline` and `comparison`." }
        resolvedAtMs: { type: integer, format: int64 }
        runtimeWork: { type: string, enum: [garbage-collection, preemption, compilation], description: "The work of the runtime, if only that takes more time. The shares and the cost are then those of this work. `function` is the function that allocates more if the allocation profiles explain the work, and else the one that does it." }
        service: { type: string }
        sinceMs: { type: integer, format: int64 }
        size: { $ref: "#/components/schemas/FindingSize" }
        source: { $ref: "#/components/schemas/SourcePosition", description: "The line of own code that has most of the change." }
        state: { $ref: "#/components/schemas/RegressionState" }
        summary: { type: string, description: "One sentence for people, with the headline, the cause, the cost and the time." }
        topic: { $ref: "#/components/schemas/Topic", description: "`topic`, `size`, `headline` and `cause` are missing if a version up to 0.5 has made the finding." }
        traffic: { type: array, items: { $ref: "#/components/schemas/TrafficLine" }, description: "`requests` in words." }
        version: { type: string, description: "The version that brought the regression. It is absent if no new version did." }
        versionLabel: { type: string, description: "The label that names the versions of the service." }
        waiting: { $ref: "#/components/schemas/Waiting", description: "The waiting in `costUnit`, for a finding about waiting, whose shares say little." }
        workload: { type: string, description: "The label `workload`, without endings such as `-canary`." }
    TrafficChange:
      type: object
      description: "The change of the [requests](findings.md#counts-of-requests) of a service, and of the cost of each. Changes are fractions."
      required: [before, after, change, knowsEndpoints]
      properties:
        after: { type: number }
        allRequests: { $ref: "#/components/schemas/AllRequests", description: "Set if each request costs at least 20 % more than the causes explain." }
        before: { type: number, description: "The requests of all instances in a second, or those of a whole run. A finding has those of all versions." }
        change: { type: number }
        changePerInstance: { type: number, description: "The change of the requests of one instance, if that differs from `change`." }
        costOfEach: { type: number, description: "The change of the cost of all functions, divided by the requests. Gauges, waiting and wall time have none." }
        endpoints: { type: array, items: { $ref: "#/components/schemas/EndpointChange" }, description: "Up to three large endpoints whose requests have changed unlike the others. If `allRequests` is set, also those whose cost has." }
        knowsEndpoints: { type: boolean, description: "The counts have the span names of the profiles. Otherwise a busier endpoint can look slower." }
        leftOutMinutes: { type: integer, format: int64, description: "The figures lack this many minutes of both sides, in which the counts do not fit the profiles." }
    TrafficLine:
      type: object
      description: "A statement about the requests, such as `requests +1 %; cost of each +49 %`."
      required: [text]
      properties:
        endpoint: { type: string, description: "The subject of the statement, if it is about an endpoint. `text` then follows it, as in `has 40 % more requests`." }
        text: { type: string }
    UnexaminedType:
      type: object
      required: [service, profileType]
      properties:
        profileType: { type: string }
        service: { type: string }
    UnnamedBinary:
      type: object
      description: "The frames of one binary that have no names."
      required: [self, total]
      properties:
        buildId: { type: string, description: "The build id, if it is a GNU build id." }
        name: { type: string }
        self: { type: integer, format: int64, description: "The value of the stacks that end here." }
        stored: { type: string, description: "The [quality](debug-info.md#upload-files) of a stored file that lacks the addresses." }
        total: { type: integer, format: int64, description: "The value of the stacks that pass through here. A stack counts once." }
    UnreadVersion:
      type: object
      description: "The function in a version whose lines need a request of their own."
      required: [version, total]
      properties:
        total: { type: integer, format: int64, description: "The value of the stacks that have the function." }
        version: { type: string, description: "A value of `versionLabel`." }
    Waiting:
      type: object
      description: "The mean number of threads that wait in a function, in all affected instances together."
      required: [before, after]
      properties:
        after: { type: number }
        before: { type: number }
    WatchedServices:
      type: object
      description: "The numbers of services, which tell \"no regressions\" from \"not judged yet\"."
      required: [judged, notJudged, notJudgedNames]
      properties:
        furtherDeployments: { type: integer, format: int64, description: "The number of deployments beyond the first of each service." }
        judged: { type: integer, format: int64 }
        notJudged: { type: integer, format: int64 }
        notJudgedNames: { type: array, items: { type: string }, description: "Up to 20 of the services that are not judged." }
    # The rest of this file is generated from proto/ by tests/docs/messages.rs.
    adhocprofiles.v1.AdHocProfilesDiffRequest:
      type: object
      properties:
        leftId: { type: string }
        rightId: { type: string }
        profileType: { type: string }
        maxNodes: { type: [string, integer], format: int64 }
        maxFunctions: { type: [string, integer], format: int64 }
        origins: { type: boolean }
        withFiles: { type: boolean }
    adhocprofiles.v1.AdHocProfilesDiffResponse:
      type: object
      properties:
        profileTypes: { type: array, items: { type: string } }
        flamebearerProfile: { type: string }
        functions: { $ref: "#/components/schemas/querier.v1.FunctionTableDiff" }
        origins: { type: array, items: { $ref: "#/components/schemas/querier.v1.FunctionOrigin" } }
    adhocprofiles.v1.AdHocProfilesGetRequest:
      type: object
      properties:
        id: { type: string }
        profileType: { type: string }
        maxNodes: { type: [string, integer], format: int64 }
        maxFunctions: { type: [string, integer], format: int64 }
        origins: { type: boolean }
        linesOf: { type: string }
        withFiles: { type: boolean }
    adhocprofiles.v1.AdHocProfilesGetResponse:
      type: object
      properties:
        id: { type: string }
        name: { type: string }
        uploadedAt: { type: [string, integer], format: int64 }
        profileType: { type: string }
        profileTypes: { type: array, items: { type: string } }
        flamebearerProfile: { type: string }
        functions: { $ref: "#/components/schemas/querier.v1.FunctionTable" }
        origins: { type: array, items: { $ref: "#/components/schemas/querier.v1.FunctionOrigin" } }
        lines: { type: string }
    adhocprofiles.v1.AdHocProfilesListRequest:
      type: object
    adhocprofiles.v1.AdHocProfilesListResponse:
      type: object
      properties:
        profiles: { type: array, items: { $ref: "#/components/schemas/adhocprofiles.v1.AdHocProfilesProfileMetadata" } }
    adhocprofiles.v1.AdHocProfilesProfileMetadata:
      type: object
      properties:
        id: { type: string }
        name: { type: string }
        uploadedAt: { type: [string, integer], format: int64 }
    adhocprofiles.v1.AdHocProfilesUploadRequest:
      type: object
      properties:
        name: { type: string }
        profile: { type: string }
        maxNodes: { type: [string, integer], format: int64 }
    capabilities.v1.FeatureFlag:
      type: object
      properties:
        name: { type: string }
        enabled: { type: boolean }
        description: { type: string }
        documentationUrl: { type: string }
    capabilities.v1.GetFeatureFlagsRequest:
      type: object
    capabilities.v1.GetFeatureFlagsResponse:
      type: object
      properties:
        featureFlags: { type: array, items: { $ref: "#/components/schemas/capabilities.v1.FeatureFlag" } }
    debuginfo.v1alpha1.DeleteDebuginfoRequest:
      type: object
      properties:
        gnuBuildId: { type: string }
    debuginfo.v1alpha1.DeleteDebuginfoResponse:
      type: object
    debuginfo.v1alpha1.FileMetadata:
      type: object
      properties:
        gnuBuildId: { type: string }
        goBuildId: { type: string }
        otelFileId: { type: string }
        name: { type: string }
        type: { enum: [TYPE_UNSPECIFIED, TYPE_EXECUTABLE_FULL, TYPE_EXECUTABLE_NO_TEXT] }
    debuginfo.v1alpha1.ListDebuginfoRequest:
      type: object
    debuginfo.v1alpha1.ListDebuginfoResponse:
      type: object
      properties:
        object: { type: array, items: { $ref: "#/components/schemas/debuginfo.v1alpha1.ObjectMetadata" } }
    debuginfo.v1alpha1.ObjectMetadata:
      type: object
      properties:
        file: { $ref: "#/components/schemas/debuginfo.v1alpha1.FileMetadata" }
        state: { enum: [STATE_UPLOADING, STATE_UPLOADED] }
        startedAt: { type: string, format: date-time }
        finishedAt: { type: string, format: date-time }
        sizeBytes: { type: [string, integer], format: int64 }
        quality: { type: string }
        usedAt: { type: string, format: date-time }
        tableBytes: { type: [string, integer], format: int64 }
    debuginfo.v1alpha1.ShouldInitiateUploadRequest:
      type: object
      properties:
        file: { $ref: "#/components/schemas/debuginfo.v1alpha1.FileMetadata" }
        quality: { type: string }
        force: { type: boolean }
    debuginfo.v1alpha1.ShouldInitiateUploadResponse:
      type: object
      properties:
        shouldInitiateUpload: { type: boolean }
        reason: { type: string }
    debuginfo.v1alpha1.UploadFinishedRequest:
      type: object
      properties:
        gnuBuildId: { type: string }
    debuginfo.v1alpha1.UploadFinishedResponse:
      type: object
    google.v1.Function:
      type: object
      properties:
        id: { type: [string, integer], format: uint64 }
        name: { type: [string, integer], format: int64 }
        systemName: { type: [string, integer], format: int64 }
        filename: { type: [string, integer], format: int64 }
        startLine: { type: [string, integer], format: int64 }
    google.v1.Label:
      type: object
      properties:
        key: { type: [string, integer], format: int64 }
        str: { type: [string, integer], format: int64 }
        num: { type: [string, integer], format: int64 }
        numUnit: { type: [string, integer], format: int64 }
    google.v1.Line:
      type: object
      properties:
        functionId: { type: [string, integer], format: uint64 }
        line: { type: [string, integer], format: int64 }
    google.v1.Location:
      type: object
      properties:
        id: { type: [string, integer], format: uint64 }
        mappingId: { type: [string, integer], format: uint64 }
        address: { type: [string, integer], format: uint64 }
        line: { type: array, items: { $ref: "#/components/schemas/google.v1.Line" } }
        isFolded: { type: boolean }
    google.v1.Mapping:
      type: object
      properties:
        id: { type: [string, integer], format: uint64 }
        memoryStart: { type: [string, integer], format: uint64 }
        memoryLimit: { type: [string, integer], format: uint64 }
        fileOffset: { type: [string, integer], format: uint64 }
        filename: { type: [string, integer], format: int64 }
        buildId: { type: [string, integer], format: int64 }
        hasFunctions: { type: boolean }
        hasFilenames: { type: boolean }
        hasLineNumbers: { type: boolean }
        hasInlineFrames: { type: boolean }
    google.v1.Profile:
      type: object
      properties:
        sampleType: { type: array, items: { $ref: "#/components/schemas/google.v1.ValueType" } }
        sample: { type: array, items: { $ref: "#/components/schemas/google.v1.Sample" } }
        mapping: { type: array, items: { $ref: "#/components/schemas/google.v1.Mapping" } }
        location: { type: array, items: { $ref: "#/components/schemas/google.v1.Location" } }
        function: { type: array, items: { $ref: "#/components/schemas/google.v1.Function" } }
        stringTable: { type: array, items: { type: string } }
        dropFrames: { type: [string, integer], format: int64 }
        keepFrames: { type: [string, integer], format: int64 }
        timeNanos: { type: [string, integer], format: int64 }
        durationNanos: { type: [string, integer], format: int64 }
        periodType: { $ref: "#/components/schemas/google.v1.ValueType" }
        period: { type: [string, integer], format: int64 }
        comment: { type: array, items: { type: [string, integer], format: int64 } }
        defaultSampleType: { type: [string, integer], format: int64 }
    google.v1.Sample:
      type: object
      properties:
        locationId: { type: array, items: { type: [string, integer], format: uint64 } }
        value: { type: array, items: { type: [string, integer], format: int64 } }
        label: { type: array, items: { $ref: "#/components/schemas/google.v1.Label" } }
    google.v1.ValueType:
      type: object
      properties:
        type: { type: [string, integer], format: int64 }
        unit: { type: [string, integer], format: int64 }
    push.v1.PushRequest:
      type: object
      properties:
        series: { type: array, items: { $ref: "#/components/schemas/push.v1.RawProfileSeries" } }
    push.v1.PushResponse:
      type: object
    push.v1.RawProfileSeries:
      type: object
      properties:
        labels: { type: array, items: { $ref: "#/components/schemas/types.v1.LabelPair" } }
        samples: { type: array, items: { $ref: "#/components/schemas/push.v1.RawSample" } }
        annotations: { type: array, items: { $ref: "#/components/schemas/types.v1.ProfileAnnotation" } }
    push.v1.RawSample:
      type: object
      properties:
        rawProfile: { type: string, contentEncoding: base64 }
        ID: { type: string }
    querier.v1.AnalyzeQueryRequest:
      type: object
      properties:
        start: { type: [string, integer], format: int64 }
        end: { type: [string, integer], format: int64 }
        query: { type: string }
    querier.v1.AnalyzeQueryResponse:
      type: object
      properties:
        queryScopes: { type: array, items: { $ref: "#/components/schemas/querier.v1.QueryScope" } }
        queryImpact: { $ref: "#/components/schemas/querier.v1.QueryImpact" }
    querier.v1.AsyncQueryRequest:
      type: object
      properties:
        requestId: { type: string }
        type: { enum: [ASYNC_QUERY_TYPE_DISABLED, ASYNC_QUERY_TYPE_FORCE] }
    querier.v1.AsyncQueryResponse:
      type: object
      properties:
        requestId: { type: string }
        status: { enum: [ASYNC_QUERY_STATUS_UNKNOWN, ASYNC_QUERY_STATUS_IN_PROGRESS, ASYNC_QUERY_STATUS_SUCCESS, ASYNC_QUERY_STATUS_FAILURE] }
        errorMessage: { type: string }
    querier.v1.DiffRequest:
      type: object
      properties:
        left: { $ref: "#/components/schemas/querier.v1.SelectMergeStacktracesRequest" }
        right: { $ref: "#/components/schemas/querier.v1.SelectMergeStacktracesRequest" }
        format: { enum: [PROFILE_FORMAT_UNSPECIFIED, PROFILE_FORMAT_FLAMEGRAPH, PROFILE_FORMAT_TREE, PROFILE_FORMAT_DOT, PROFILE_FORMAT_PPROF, PROFILE_FORMAT_FUNCTIONS, PROFILE_FORMAT_SANDWICH] }
        maxNodes: { type: [string, integer], format: int64 }
        sandwichFunction: { type: string }
    querier.v1.DiffResponse:
      type: object
      properties:
        flamegraph: { $ref: "#/components/schemas/querier.v1.FlameGraphDiff" }
        functions: { $ref: "#/components/schemas/querier.v1.FunctionTableDiff" }
        sandwich: { $ref: "#/components/schemas/querier.v1.SandwichDiff" }
    querier.v1.FlameGraph:
      type: object
      properties:
        names: { type: array, items: { type: string } }
        levels: { type: array, items: { $ref: "#/components/schemas/querier.v1.Level" } }
        total: { type: [string, integer], format: int64 }
        maxSelf: { type: [string, integer], format: int64 }
    querier.v1.FlameGraphDiff:
      type: object
      properties:
        names: { type: array, items: { type: string } }
        levels: { type: array, items: { $ref: "#/components/schemas/querier.v1.Level" } }
        total: { type: [string, integer], format: int64 }
        maxSelf: { type: [string, integer], format: int64 }
        leftTicks: { type: [string, integer], format: int64 }
        rightTicks: { type: [string, integer], format: int64 }
    querier.v1.FunctionDiffRow:
      type: object
      properties:
        name: { type: string }
        leftSelf: { type: [string, integer], format: int64 }
        leftTotal: { type: [string, integer], format: int64 }
        rightSelf: { type: [string, integer], format: int64 }
        rightTotal: { type: [string, integer], format: int64 }
    querier.v1.FunctionOrigin:
      type: object
      properties:
        name: { type: string }
        kind: { type: string }
        library: { type: string }
        file: { type: string }
        isKindInferred: { type: boolean }
        total: { type: [string, integer], format: int64 }
    querier.v1.FunctionRow:
      type: object
      properties:
        name: { type: string }
        self: { type: [string, integer], format: int64 }
        total: { type: [string, integer], format: int64 }
    querier.v1.FunctionTable:
      type: object
      properties:
        total: { type: [string, integer], format: int64 }
        functions: { type: array, items: { $ref: "#/components/schemas/querier.v1.FunctionRow" } }
        totalFunctions: { type: [string, integer], format: int64 }
    querier.v1.FunctionTableDiff:
      type: object
      properties:
        leftTotal: { type: [string, integer], format: int64 }
        rightTotal: { type: [string, integer], format: int64 }
        functions: { type: array, items: { $ref: "#/components/schemas/querier.v1.FunctionDiffRow" } }
        totalFunctions: { type: [string, integer], format: int64 }
    querier.v1.GroupsRequest:
      type: object
      properties:
        groupBy: { type: array, items: { type: string } }
        step: { type: number }
        limit: { type: integer }
        outliers: { type: boolean }
    querier.v1.Level:
      type: object
      properties:
        values: { type: array, items: { type: [string, integer], format: int64 } }
    querier.v1.PprofProfile:
      type: object
      properties:
        profile: { $ref: "#/components/schemas/google.v1.Profile" }
    querier.v1.ProfileTypesRequest:
      type: object
      properties:
        start: { type: [string, integer], format: int64 }
        end: { type: [string, integer], format: int64 }
    querier.v1.ProfileTypesResponse:
      type: object
      properties:
        profileTypes: { type: array, items: { $ref: "#/components/schemas/types.v1.ProfileType" } }
    querier.v1.QuantityMark:
      type: object
      properties:
        id: { type: string }
        title: { type: string }
        namesType: { type: boolean }
        text: { type: string }
    querier.v1.QuantityOutlier:
      type: object
      properties:
        label: { type: string }
        name: { type: string }
        factor: { type: number }
        start: { type: [string, integer], format: int64 }
        end: { type: [string, integer], format: int64 }
    querier.v1.QuantityPoint:
      type: object
      properties:
        timestamp: { type: [string, integer], format: int64 }
        value: { type: number }
        instances: { type: number }
        annotations: { type: array, items: { $ref: "#/components/schemas/types.v1.ProfileAnnotation" } }
        exemplar: { $ref: "#/components/schemas/types.v1.Exemplar" }
    querier.v1.QuantitySeries:
      type: object
      properties:
        labels: { type: array, items: { $ref: "#/components/schemas/types.v1.LabelPair" } }
        summary: { $ref: "#/components/schemas/querier.v1.QuantitySummary" }
        points: { type: array, items: { $ref: "#/components/schemas/querier.v1.QuantityPoint" } }
        latest: { type: number }
        trendBounds: { $ref: "#/components/schemas/querier.v1.QuantityTrendBounds" }
    querier.v1.QuantitySummary:
      type: object
      properties:
        mean: { type: number }
        perInstance: { type: number }
        instances: { type: number }
        coverage: { type: number }
        coveredSeconds: { type: number }
        profiledSeconds: { type: number }
        share: { type: number }
        sum: { type: number }
        profiles: { type: [string, integer], format: int64 }
        firstTime: { type: [string, integer], format: int64 }
        lastTime: { type: [string, integer], format: int64 }
        highest: { type: number }
        deviation: { type: number }
        amount: { type: number }
        measuredAmount: { type: number }
        rangeMean: { type: number }
        rangeSeconds: { type: number }
        isShortRun: { type: boolean }
        marks: { type: array, items: { $ref: "#/components/schemas/querier.v1.QuantityMark" } }
        isSparse: { type: boolean }
    querier.v1.QuantityTrendBounds:
      type: object
      properties:
        lowestBaseline: { type: number }
        highestBaseline: { type: number }
        silentAfter: { type: [string, integer], format: int64 }
    querier.v1.QueryImpact:
      type: object
      properties:
        totalBytesInTimeRange: { type: [string, integer], format: uint64 }
        totalQueriedSeries: { type: [string, integer], format: uint64 }
        deduplicationNeeded: { type: boolean }
    querier.v1.QueryScope:
      type: object
      properties:
        componentType: { type: string }
        componentCount: { type: [string, integer], format: uint64 }
        blockCount: { type: [string, integer], format: uint64 }
        seriesCount: { type: [string, integer], format: uint64 }
        profileCount: { type: [string, integer], format: uint64 }
        sampleCount: { type: [string, integer], format: uint64 }
        indexBytes: { type: [string, integer], format: uint64 }
        profileBytes: { type: [string, integer], format: uint64 }
        symbolBytes: { type: [string, integer], format: uint64 }
    querier.v1.Sandwich:
      type: object
      properties:
        names: { type: array, items: { type: string } }
        callers: { $ref: "#/components/schemas/querier.v1.SandwichNode" }
        callees: { $ref: "#/components/schemas/querier.v1.SandwichNode" }
        total: { type: [string, integer], format: int64 }
        self: { type: [string, integer], format: int64 }
    querier.v1.SandwichDiff:
      type: object
      properties:
        left: { $ref: "#/components/schemas/querier.v1.Sandwich" }
        right: { $ref: "#/components/schemas/querier.v1.Sandwich" }
    querier.v1.SandwichNode:
      type: object
      properties:
        nameIndex: { type: integer }
        total: { type: [string, integer], format: int64 }
        self: { type: [string, integer], format: int64 }
        truncated: { type: boolean }
        children: { type: array, items: { $ref: "#/components/schemas/querier.v1.SandwichNode" } }
    querier.v1.SelectHeatmapRequest:
      type: object
      properties:
        profileTypeID: { type: string }
        labelSelector: { type: string }
        start: { type: [string, integer], format: int64 }
        end: { type: [string, integer], format: int64 }
        step: { type: number }
        groupBy: { type: array, items: { type: string } }
        queryType: { enum: [HEATMAP_QUERY_TYPE_UNSPECIFIED, HEATMAP_QUERY_TYPE_INDIVIDUAL, HEATMAP_QUERY_TYPE_SPAN] }
        exemplarType: { enum: [EXEMPLAR_TYPE_UNSPECIFIED, EXEMPLAR_TYPE_NONE, EXEMPLAR_TYPE_INDIVIDUAL, EXEMPLAR_TYPE_SPAN] }
        limit: { type: [string, integer], format: int64 }
    querier.v1.SelectHeatmapResponse:
      type: object
      properties:
        series: { type: array, items: { $ref: "#/components/schemas/types.v1.HeatmapSeries" } }
    querier.v1.SelectMergeProfileRequest:
      type: object
      properties:
        profileTypeID: { type: string }
        labelSelector: { type: string }
        start: { type: [string, integer], format: int64 }
        end: { type: [string, integer], format: int64 }
        maxNodes: { type: [string, integer], format: int64 }
        stackTraceSelector: { $ref: "#/components/schemas/types.v1.StackTraceSelector" }
        profileIdSelector: { type: array, items: { type: string } }
        traceIdSelector: { type: array, items: { type: string } }
        aggregation: { enum: [TIME_SERIES_AGGREGATION_TYPE_SUM, TIME_SERIES_AGGREGATION_TYPE_AVERAGE] }
    querier.v1.SelectMergeSpanProfileRequest:
      type: object
      properties:
        profileTypeID: { type: string }
        labelSelector: { type: string }
        spanSelector: { type: array, items: { type: string } }
        start: { type: [string, integer], format: int64 }
        end: { type: [string, integer], format: int64 }
        maxNodes: { type: [string, integer], format: int64 }
        format: { enum: [PROFILE_FORMAT_UNSPECIFIED, PROFILE_FORMAT_FLAMEGRAPH, PROFILE_FORMAT_TREE, PROFILE_FORMAT_DOT, PROFILE_FORMAT_PPROF, PROFILE_FORMAT_FUNCTIONS, PROFILE_FORMAT_SANDWICH] }
        aggregation: { enum: [TIME_SERIES_AGGREGATION_TYPE_SUM, TIME_SERIES_AGGREGATION_TYPE_AVERAGE] }
    querier.v1.SelectMergeSpanProfileResponse:
      type: object
      properties:
        flamegraph: { $ref: "#/components/schemas/querier.v1.FlameGraph" }
        tree: { type: string, contentEncoding: base64 }
    querier.v1.SelectMergeStacktracesRequest:
      type: object
      properties:
        profileTypeID: { type: string }
        labelSelector: { type: string }
        start: { type: [string, integer], format: int64 }
        end: { type: [string, integer], format: int64 }
        maxNodes: { type: [string, integer], format: int64 }
        format: { enum: [PROFILE_FORMAT_UNSPECIFIED, PROFILE_FORMAT_FLAMEGRAPH, PROFILE_FORMAT_TREE, PROFILE_FORMAT_DOT, PROFILE_FORMAT_PPROF, PROFILE_FORMAT_FUNCTIONS, PROFILE_FORMAT_SANDWICH] }
        stackTraceSelector: { $ref: "#/components/schemas/types.v1.StackTraceSelector" }
        profileIdSelector: { type: array, items: { type: string } }
        async: { $ref: "#/components/schemas/querier.v1.AsyncQueryRequest" }
        traceIdSelector: { type: array, items: { type: string } }
        spanSelector: { type: array, items: { type: string } }
        sandwichFunction: { type: string }
        weighted: { type: boolean }
        maxFunctions: { type: [string, integer], format: int64 }
        origins: { type: boolean }
        groups: { $ref: "#/components/schemas/querier.v1.GroupsRequest" }
        withFiles: { type: boolean }
        aggregation: { enum: [TIME_SERIES_AGGREGATION_TYPE_SUM, TIME_SERIES_AGGREGATION_TYPE_AVERAGE] }
    querier.v1.SelectMergeStacktracesResponse:
      type: object
      properties:
        flamegraph: { $ref: "#/components/schemas/querier.v1.FlameGraph" }
        tree: { type: string, contentEncoding: base64 }
        dot: { type: string }
        async: { $ref: "#/components/schemas/querier.v1.AsyncQueryResponse" }
        pprof: { $ref: "#/components/schemas/querier.v1.PprofProfile" }
        functions: { $ref: "#/components/schemas/querier.v1.FunctionTable" }
        sandwich: { $ref: "#/components/schemas/querier.v1.Sandwich" }
        quantity: { $ref: "#/components/schemas/querier.v1.TreeQuantity" }
        origins: { type: array, items: { $ref: "#/components/schemas/querier.v1.FunctionOrigin" } }
    querier.v1.SelectQuantitiesRequest:
      type: object
      properties:
        profileTypeID: { type: string }
        labelSelector: { type: string }
        start: { type: [string, integer], format: int64 }
        end: { type: [string, integer], format: int64 }
        groupBy: { type: array, items: { type: string } }
        step: { type: number }
        limit: { type: integer }
        pointsLimit: { type: integer }
        exemplars: { type: boolean }
        stackTraceSelector: { $ref: "#/components/schemas/types.v1.StackTraceSelector" }
        profileIdSelector: { type: array, items: { type: string } }
        spanSelector: { type: array, items: { type: string } }
        traceIdSelector: { type: array, items: { type: string } }
        latest: { type: boolean }
        outliers: { type: boolean }
        trendBounds: { type: boolean }
    querier.v1.SelectQuantitiesResponse:
      type: object
      properties:
        kind: { enum: [QUANTITY_KIND_UNSPECIFIED, QUANTITY_KIND_RATE, QUANTITY_KIND_LEVEL] }
        total: { $ref: "#/components/schemas/querier.v1.QuantitySeries" }
        groups: { type: array, items: { $ref: "#/components/schemas/querier.v1.QuantitySeries" } }
        totalGroups: { type: [string, integer], format: int64 }
        rest: { $ref: "#/components/schemas/querier.v1.QuantitySeries" }
        isEstimate: { type: boolean }
        outliers: { type: array, items: { $ref: "#/components/schemas/querier.v1.QuantityOutlier" } }
    querier.v1.SelectSeriesRequest:
      type: object
      properties:
        profileTypeID: { type: string }
        labelSelector: { type: string }
        start: { type: [string, integer], format: int64 }
        end: { type: [string, integer], format: int64 }
        groupBy: { type: array, items: { type: string } }
        step: { type: number }
        aggregation: { enum: [TIME_SERIES_AGGREGATION_TYPE_SUM, TIME_SERIES_AGGREGATION_TYPE_AVERAGE] }
        stackTraceSelector: { $ref: "#/components/schemas/types.v1.StackTraceSelector" }
        limit: { type: [string, integer], format: int64 }
        exemplarType: { enum: [EXEMPLAR_TYPE_UNSPECIFIED, EXEMPLAR_TYPE_NONE, EXEMPLAR_TYPE_INDIVIDUAL, EXEMPLAR_TYPE_SPAN] }
    querier.v1.SelectSeriesResponse:
      type: object
      properties:
        series: { type: array, items: { $ref: "#/components/schemas/types.v1.Series" } }
    querier.v1.SeriesRequest:
      type: object
      properties:
        matchers: { type: array, items: { type: string } }
        labelNames: { type: array, items: { type: string } }
        start: { type: [string, integer], format: int64 }
        end: { type: [string, integer], format: int64 }
    querier.v1.SeriesResponse:
      type: object
      properties:
        labelsSet: { type: array, items: { $ref: "#/components/schemas/types.v1.Labels" } }
    querier.v1.TreeQuantity:
      type: object
      properties:
        kind: { enum: [QUANTITY_KIND_UNSPECIFIED, QUANTITY_KIND_RATE, QUANTITY_KIND_LEVEL] }
        summary: { $ref: "#/components/schemas/querier.v1.QuantitySummary" }
        scale: { type: number }
        scalePerInstance: { type: number }
        weightError: { type: number }
        groups: { type: array, items: { $ref: "#/components/schemas/querier.v1.QuantitySeries" } }
        outliers: { type: array, items: { $ref: "#/components/schemas/querier.v1.QuantityOutlier" } }
    settings.v1.DeleteRecordingRuleRequest:
      type: object
      properties:
        id: { type: string }
    settings.v1.DeleteRecordingRuleResponse:
      type: object
    settings.v1.DeleteSettingsRequest:
      type: object
      properties:
        name: { type: string }
    settings.v1.DeleteSettingsResponse:
      type: object
    settings.v1.GetRecordingRuleRequest:
      type: object
      properties:
        id: { type: string }
    settings.v1.GetRecordingRuleResponse:
      type: object
      properties:
        rule: { $ref: "#/components/schemas/settings.v1.RecordingRule" }
    settings.v1.GetSettingsRequest:
      type: object
    settings.v1.GetSettingsResponse:
      type: object
      properties:
        settings: { type: array, items: { $ref: "#/components/schemas/settings.v1.Setting" } }
    settings.v1.ListRecordingRulesRequest:
      type: object
    settings.v1.ListRecordingRulesResponse:
      type: object
      properties:
        rules: { type: array, items: { $ref: "#/components/schemas/settings.v1.RecordingRule" } }
    settings.v1.RecordingRule:
      type: object
      properties:
        id: { type: string }
        metricName: { type: string }
        profileType: { type: string }
        matchers: { type: array, items: { type: string } }
        groupBy: { type: array, items: { type: string } }
        externalLabels: { type: array, items: { $ref: "#/components/schemas/types.v1.LabelPair" } }
        generation: { type: [string, integer], format: int64 }
        stacktraceFilter: { $ref: "#/components/schemas/settings.v1.StacktraceFilter" }
        provisioned: { type: boolean }
    settings.v1.SetSettingsRequest:
      type: object
      properties:
        setting: { $ref: "#/components/schemas/settings.v1.Setting" }
    settings.v1.SetSettingsResponse:
      type: object
      properties:
        setting: { $ref: "#/components/schemas/settings.v1.Setting" }
    settings.v1.Setting:
      type: object
      properties:
        name: { type: string }
        value: { type: string }
        modifiedAt: { type: [string, integer], format: int64 }
    settings.v1.StacktraceFilter:
      type: object
      properties:
        functionName: { $ref: "#/components/schemas/settings.v1.StacktraceFilterFunctionName" }
    settings.v1.StacktraceFilterFunctionName:
      type: object
      properties:
        functionName: { type: string }
        metricType: { enum: [TOTAL] }
    settings.v1.UpsertRecordingRuleRequest:
      type: object
      properties:
        id: { type: string }
        metricName: { type: string }
        matchers: { type: array, items: { type: string } }
        groupBy: { type: array, items: { type: string } }
        externalLabels: { type: array, items: { $ref: "#/components/schemas/types.v1.LabelPair" } }
        generation: { type: [string, integer], format: int64 }
        stacktraceFilter: { $ref: "#/components/schemas/settings.v1.StacktraceFilter" }
    settings.v1.UpsertRecordingRuleResponse:
      type: object
      properties:
        rule: { $ref: "#/components/schemas/settings.v1.RecordingRule" }
    types.v1.Exemplar:
      type: object
      properties:
        timestamp: { type: [string, integer], format: int64 }
        profileId: { type: string }
        spanId: { type: string }
        value: { type: [string, integer], format: int64 }
        labels: { type: array, items: { $ref: "#/components/schemas/types.v1.LabelPair" } }
        traceId: { type: string }
    types.v1.FrameFilter:
      type: object
      properties:
        includeFunctionNames: { type: array, items: { type: string } }
        excludeFunctionNames: { type: array, items: { type: string } }
        includeFunctionNameRegexes: { type: array, items: { type: string } }
        excludeFunctionNameRegexes: { type: array, items: { type: string } }
    types.v1.GetProfileStatsRequest:
      type: object
    types.v1.GetProfileStatsResponse:
      type: object
      properties:
        dataIngested: { type: boolean }
        oldestProfileTime: { type: [string, integer], format: int64 }
        newestProfileTime: { type: [string, integer], format: int64 }
    types.v1.GoPGO:
      type: object
      properties:
        keepLocations: { type: integer }
        aggregateCallees: { type: boolean }
    types.v1.HeatmapSeries:
      type: object
      properties:
        labels: { type: array, items: { $ref: "#/components/schemas/types.v1.LabelPair" } }
        slots: { type: array, items: { $ref: "#/components/schemas/types.v1.HeatmapSlot" } }
    types.v1.HeatmapSlot:
      type: object
      properties:
        timestamp: { type: [string, integer], format: int64 }
        yMin: { type: array, items: { type: number } }
        counts: { type: array, items: { type: integer } }
        exemplars: { type: array, items: { $ref: "#/components/schemas/types.v1.Exemplar" } }
    types.v1.LabelNamesRequest:
      type: object
      properties:
        matchers: { type: array, items: { type: string } }
        start: { type: [string, integer], format: int64 }
        end: { type: [string, integer], format: int64 }
    types.v1.LabelNamesResponse:
      type: object
      properties:
        names: { type: array, items: { type: string } }
    types.v1.LabelPair:
      type: object
      properties:
        name: { type: string }
        value: { type: string }
    types.v1.LabelValuesRequest:
      type: object
      properties:
        name: { type: string }
        matchers: { type: array, items: { type: string } }
        start: { type: [string, integer], format: int64 }
        end: { type: [string, integer], format: int64 }
        prefix: { type: string }
        limit: { type: integer }
    types.v1.LabelValuesResponse:
      type: object
      properties:
        names: { type: array, items: { type: string } }
        truncated: { type: boolean }
    types.v1.Labels:
      type: object
      properties:
        labels: { type: array, items: { $ref: "#/components/schemas/types.v1.LabelPair" } }
    types.v1.Location:
      type: object
      properties:
        name: { type: string }
    types.v1.Point:
      type: object
      properties:
        value: { type: number }
        timestamp: { type: [string, integer], format: int64 }
        annotations: { type: array, items: { $ref: "#/components/schemas/types.v1.ProfileAnnotation" } }
        exemplars: { type: array, items: { $ref: "#/components/schemas/types.v1.Exemplar" } }
    types.v1.ProfileAnnotation:
      type: object
      properties:
        key: { type: string }
        value: { type: string }
    types.v1.ProfileType:
      type: object
      properties:
        ID: { type: string }
        name: { type: string }
        sampleType: { type: string }
        sampleUnit: { type: string }
        periodType: { type: string }
        periodUnit: { type: string }
    types.v1.Series:
      type: object
      properties:
        labels: { type: array, items: { $ref: "#/components/schemas/types.v1.LabelPair" } }
        points: { type: array, items: { $ref: "#/components/schemas/types.v1.Point" } }
    types.v1.StackTraceSelector:
      type: object
      properties:
        callSite: { type: array, items: { $ref: "#/components/schemas/types.v1.Location" } }
        goPgo: { $ref: "#/components/schemas/types.v1.GoPGO" }
        frameFilter: { $ref: "#/components/schemas/types.v1.FrameFilter" }
    vcs.v1.CommitAuthor:
      type: object
      properties:
        login: { type: string }
        avatarURL: { type: string }
    vcs.v1.CommitInfo:
      type: object
      properties:
        message: { type: string }
        author: { $ref: "#/components/schemas/vcs.v1.CommitAuthor" }
        date: { type: string }
        sha: { type: string }
        URL: { type: string }
    vcs.v1.GetCommitRequest:
      type: object
      properties:
        repositoryURL: { type: string }
        ref: { type: string }
    vcs.v1.GetCommitResponse:
      type: object
      properties:
        message: { type: string }
        author: { $ref: "#/components/schemas/vcs.v1.CommitAuthor" }
        date: { type: string }
        sha: { type: string }
        URL: { type: string }
    vcs.v1.GetCommitsRequest:
      type: object
      properties:
        repositoryUrl: { type: string }
        refs: { type: array, items: { type: string } }
    vcs.v1.GetCommitsResponse:
      type: object
      properties:
        commits: { type: array, items: { $ref: "#/components/schemas/vcs.v1.CommitInfo" } }
    vcs.v1.GetFileRequest:
      type: object
      properties:
        repositoryURL: { type: string }
        ref: { type: string }
        localPath: { type: string }
        rootPath: { type: string }
        functionName: { type: string }
    vcs.v1.GetFileResponse:
      type: object
      properties:
        content: { type: string }
        URL: { type: string }
    vcs.v1.GithubAppRequest:
      type: object
    vcs.v1.GithubAppResponse:
      type: object
      properties:
        clientID: { type: string }
        callbackURL: { type: string }
    vcs.v1.GithubLoginRequest:
      type: object
      properties:
        authorizationCode: { type: string }
    vcs.v1.GithubLoginResponse:
      type: object
      properties:
        cookie: { type: string }
        token: { type: string }
        tokenExpiresAt: { type: [string, integer], format: int64 }
        refreshTokenExpiresAt: { type: [string, integer], format: int64 }
    vcs.v1.GithubRefreshRequest:
      type: object
    vcs.v1.GithubRefreshResponse:
      type: object
      properties:
        cookie: { type: string }
        token: { type: string }
        tokenExpiresAt: { type: [string, integer], format: int64 }
        refreshTokenExpiresAt: { type: [string, integer], format: int64 }
    version.v1.VersionRequest:
      type: object
    version.v1.VersionResponse:
      type: object
      properties:
        QuerierAPI: { type: [string, integer], format: uint64 }
