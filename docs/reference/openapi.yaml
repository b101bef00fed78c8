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

    With `auth.file`, requests need a credential. ../operations/security.md has the role of each route.

    `x-aliases` lists other paths with the same operations.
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
      responses:
        "200":
          description: The flame graph as JSON or as a page, a call graph in DOT, collapsed stacks, a gzipped pprof, or all samples as an Arrow stream.
          content: { application/json: { schema: { $ref: "#/components/schemas/Rendered" } }, text/html: {}, text/plain: {}, application/octet-stream: {}, application/vnd.apache.arrow.stream: {} }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/query/parse:
    get:
      operationId: parseQuery
      tags: [query]
      summary: Resolve a query text to profile types, selectors and offsets
      parameters:
        - { $ref: "#/components/parameters/query" }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
      responses:
        "200":
          description: One side, or two for a text with `vs`. A side that adds up stored types also has `profileTypes`. A side with those or with `leftOut` has `shortType`.
          content: { application/json: {} }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/advice:
    get:
      operationId: advice
      tags: [query]
      summary: List well-known waste of CPU time, for one service or for all
      description: "[analysis-api.md](analysis-api.md#advice) describes the parameters and the fields."
      parameters:
        - { name: query, in: query, schema: { type: string }, example: "{}" }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 10000, default: 100 } }
      responses:
        "200":
          description: The items in `advice`, the most expensive first, each with `service`, `rule`, `function`, `caller` and its `cost` in cores.
          content: { application/json: {} }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/growth:
    get:
      operationId: growth
      tags: [query]
      summary: Measure the growth of a level within processes, by function
      description: "[analysis-api.md](analysis-api.md#growth) describes the parameters and the fields."
      parameters:
        - { name: query, in: query, required: true, schema: { type: string }, example: checkout }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 10000, default: 100 } }
      responses:
        "200":
          description: The functions of one service, the largest growth first.
          content: { application/json: {} }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/endpoints:
    get:
      operationId: endpoints
      tags: [query]
      summary: List each span name with its cost, its change and its most expensive spans
      description: "[analysis-api.md](analysis-api.md#endpoints) describes the parameters and the fields."
      parameters:
        - { name: query, in: query, schema: { type: string }, example: "cpu{}" }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
        - { name: compare, in: query, schema: { type: string }, example: 7d }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 10000, default: 100 } }
      responses:
        "200":
          description: One row for each service and span name, the most expensive first.
          content: { application/json: {} }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/spans:
    get:
      operationId: spans
      tags: [query]
      summary: List the most expensive spans, or find a trace, span or profile
      description: "[analysis-api.md](analysis-api.md#spans) describes the parameters and the fields."
      parameters:
        - { name: query, in: query, schema: { type: string }, example: "cpu{}" }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
        - { name: id, in: query, schema: { type: string } }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 10000, default: 100 } }
      responses:
        "200":
          description: The rows of each profile type, the most expensive first.
          content: { application/json: {} }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/compare:
    post:
      operationId: compare
      tags: [query]
      summary: Compare two selections, and name the functions that explain their difference
      description: "[comparison.md](comparison.md) describes the fields and the method."
      requestBody:
        required: true
        content:
          application/json:
            example:
              left: { profileTypeID: "process_cpu:cpu:nanoseconds:cpu:nanoseconds", labelSelector: '{version="1.4"}', start: 1700000000000, end: 1700003600000 }
              right: { profileTypeID: "process_cpu:cpu:nanoseconds:cpu:nanoseconds", labelSelector: '{version="1.5"}', start: 1700000000000, end: 1700003600000 }
              limit: 20
      responses:
        "200":
          description: Both sides, the change of the cost of an instance, its `breakdown` into causes and load, and the ranked functions. A side has `estimated` if its cost includes an estimate.
          content: { application/json: {} }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/costs:
    get:
      operationId: costs
      tags: [query]
      summary: List the most expensive functions, libraries, services or label values
      description: >-
        [analysis-api.md](analysis-api.md#costs) describes the parameters and the fields. Without `from` and `until`, the range is the last hour,
        and the costs of a short run are means over its own time.
      parameters:
        - { name: query, in: query, schema: { type: string }, example: "cpu{}", description: "By default, the CPU time of all services." }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
        - { name: by, in: query, schema: { type: string, default: function }, example: library, description: "`function`, `library`, `service` or a label." }
        - { name: function, in: query, schema: { type: string } }
        - { name: library, in: query, schema: { type: string } }
        - { name: file, in: query, schema: { type: string }, description: "With `function`, the file that tells it from its namesakes." }
        - { name: compare, in: query, schema: { type: string }, example: 7d }
        - { name: round, in: query, schema: { type: boolean, default: false } }
        - { name: sort, in: query, schema: { type: string, enum: [self, total], default: self } }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 10000, default: 100 } }
      responses:
        "200":
          description: >-
            The rows, the most expensive first. Costs are means over `seconds`. `measuredTotal` and `rows[].isEstimate` mark estimates,
            `isShortRun` and `rows[].isShortRun` mark data that should be shown as an amount, and `rows[].file` tells namesakes apart.
          content: { application/json: {} }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/lines:
    get:
      operationId: lines
      tags: [query]
      summary: List the cost of each source line of a function
      description: "[api-extensions.md](api-extensions.md#cost-by-line) describes the fields."
      parameters:
        - { $ref: "#/components/parameters/query" }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
        - { name: function, in: query, required: true, schema: { type: string }, example: main, description: "The complete name." }
      responses:
        "200":
          description: The files and lines of each build, with links to the repository.
          content: { application/json: {} }
        default: { $ref: "#/components/responses/Error" }
    post:
      operationId: linesOfSelection
      tags: [query]
      summary: List the cost of each source line of a function, with filters for stacks, profiles and spans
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
          content: { application/json: {} }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/source:
    get:
      operationId: source
      tags: [query]
      summary: Get the text of a profiled file at the profiled revision
      description: "[api-extensions.md](api-extensions.md#source-text) describes the fields."
      parameters:
        - { name: file, in: query, required: true, schema: { type: string }, example: /app/cart/cart.go, description: "As the profile names it." }
        - { name: repository, in: query, schema: { type: string }, example: git.example.org/acme/shop }
        - { name: gitRef, in: query, schema: { type: string }, example: v1.5.0, description: "A commit or a tag." }
        - { name: rootPath, in: query, schema: { type: string } }
        - { name: buildId, in: query, schema: { type: string }, description: "For debuginfod." }
        - { name: function, in: query, schema: { type: string }, example: cart.Add }
        - { name: line, in: query, schema: { type: integer }, example: 22, description: "The last line with a cost." }
      responses:
        "200":
          description: The text, or the reason why there is none.
          content:
            application/json:
              schema:
                type: object
                properties:
                  source:
                    type: object
                    required: [path, text]
                    properties:
                      path: { type: string }
                      repository: { type: string }
                      commit: { type: string }
                      url: { type: string }
                      text: { type: string }
                  absent:
                    type: object
                    required: [reason, message]
                    properties:
                      reason:
                        enum: ["off", no-label, not-listed, unknown-revision, invalid-path, external, not-found, ambiguous, mismatch, too-large, binary, denied, rate-limited, unavailable]
                      message: { type: string }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/commits:
    get:
      operationId: commits
      tags: [query]
      summary: Get the link to the commits between two selections
      description: "[api-extensions.md](api-extensions.md#source-text) describes the fields."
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
          description: "`commits` is null unless each side has one revision, and the two differ."
          content:
            application/json:
              schema:
                type: object
                properties:
                  commits:
                    type: [object, "null"]
                    properties:
                      repository: { type: string }
                      from: { type: string }
                      to: { type: string }
                      url: { type: string }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/debuginfo/missing:
    get:
      operationId: missingNames
      tags: [query]
      summary: List the binaries whose frames have no names
      description: "[api-extensions.md](api-extensions.md#missing-names) describes the fields."
      parameters:
        - { $ref: "#/components/parameters/query" }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
      responses:
        "200":
          description: The value of the frames without names, and their binaries by cost.
          content: { application/json: {} }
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
          content: { application/json: {} }
        default: { $ref: "#/components/responses/Error" }
  /mcp:
    x-aliases: [/mcp/]
    post:
      operationId: mcp
      tags: [query]
      summary: Call the tools for coding agents, in the Model Context Protocol
      description: "[agents.md](../using/agents.md) lists the tools."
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
      description: "[analysis-api.md](analysis-api.md#regressions) describes the fields."
      parameters:
        - { $ref: "#/components/parameters/services" }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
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
      responses:
        "200":
          description: Open, accepted and resolved findings, each by cost.
          content:
            application/json:
              schema:
                type: object
                properties:
                  enabled: { type: boolean }
                  evaluatedAtMs: { type: [integer, "null"] }
                  services:
                    type: object
                    properties:
                      judged: { type: integer }
                      notJudged: { type: integer }
                      notJudgedNames: { type: array, items: { type: string } }
                  regressions: { type: array, items: { $ref: "#/components/schemas/Regression" } }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/regressions/accept:
    post:
      operationId: acceptRegressions
      tags: [settings]
      summary: Accept findings as the new normal
      requestBody:
        content:
          application/json:
            schema:
              type: object
              description: Selects the findings with all given values. It needs `id` or `service`.
              properties:
                id: { type: string }
                service: { type: string }
                profileType: { type: string }
                function: { type: string }
                undo: { type: boolean, description: Opens accepted findings again. }
            example: { service: checkout, function: xml.Encode }
      responses:
        "200":
          description: The selected findings.
          content: { application/json: { schema: { type: object, properties: { regressions: { type: array, items: { $ref: "#/components/schemas/Regression" } } } } } }
        "404": { $ref: "#/components/responses/Error" }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/deploys:
    get:
      operationId: deploys
      tags: [query]
      summary: List the starts of versions in a time range
      parameters:
        - { $ref: "#/components/parameters/services" }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
      responses:
        "200":
          description: The deploys and rollbacks, by time.
          content:
            application/json:
              schema:
                type: object
                properties: { deploys: { type: array, items: { $ref: "#/components/schemas/Deploy" } }, partial: { type: boolean } }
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
        - { name: name, in: query, schema: { type: string }, description: "The name of query in older servers." }
        - { name: groupBy, in: query, schema: { type: string }, example: service_name, description: "A label; adds a timeline for each of its values." }
        - { name: aggregation, in: query, schema: { enum: [sum, avg], default: sum }, description: "Aggregation within a step." }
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
      parameters:
        - { $ref: "#/components/parameters/id" }
      responses:
        "200":
          description: Compaction reads the block again.
          content: { application/json: { schema: { type: object, properties: { released: { type: string } } } } }
        "404": { $ref: "#/components/responses/Error" }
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
          description: The same fields as in Prometheus.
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
        "204": { description: "The cookie is deleted." }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/login:
    get:
      operationId: startLogin
      tags: [ui]
      summary: Send a browser to an identity provider; needs no credential
      description: "[login.md](../operations/login.md) describes the login."
      parameters:
        - { name: provider, in: query, schema: { type: string }, description: "As in `providers` of the session. Default: the first one." }
        - { name: next, in: query, schema: { type: string }, example: "explore?query=checkout", description: "The page of the UI after the login, at most 2000 bytes. Anything else leads to the first page." }
      responses:
        "303": { description: "To the provider, or back to the UI after a failure." }
        "400": { $ref: "#/components/responses/Error" }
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
      summary: Get the state of the targets of discovery and of `pyroscope.scrape_profiles`
      description: Any process lists the targets of all distributors, for the tenants of the credential.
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
      summary: Get rates or levels, as described in quantities.md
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
    format: { name: format, in: query, schema: { enum: [json, dot, pprof, collapsed, html, arrow], default: json }, example: json, description: "Format of the response." }
    id: { name: id, in: path, required: true, schema: { type: string }, example: 01KAJ939G0V1D0K20BV89T4VFT, description: "An id from the corresponding list." }
    idempotencyKey: { name: Idempotency-Key, in: header, schema: { type: string }, description: "Any text. A retry with the same key and content is stored once; see durability.md." }
  headers:
    ErrorId: { description: An id of errors.md., schema: { type: string } }
    RetryAfter: { description: Seconds; present if a retry can succeed., schema: { type: integer } }
  responses:
    Stored:
      description: The profiles are synced to disk, and with `ingester.log_copy=sync` copied to the bucket. A retry gets the same response.
      headers:
        X-Flamestore-Profiles: { description: Number of stored profiles., schema: { type: integer } }
        X-Flamestore-Left-Out: { description: Parts of the upload that were dropped., schema: { type: string } }
    Error:
      description: >-
        An error. After 503 with the id `push-pending`, the profile may be stored: send the same request again. 503 with
        `partial-result` replaces an answer that lacks data if the tenant has `fail_partial_queries`.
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
    RegressionReport:
      type: object
      properties:
        fromMs: { type: integer }
        untilMs: { type: integer }
        regressions: { type: array, items: { $ref: "#/components/schemas/Regression" } }
        services:
          type: array
          items:
            type: object
            properties:
              service: { type: string }
              container: { type: string }
              profileType: { type: string }
              status: { type: string, enum: [examined, insufficient, partial, skipped] }
              reason: { type: string }
        deploys: { type: array, items: { $ref: "#/components/schemas/Deploy" } }
        partial: { type: boolean }
    Regression:
      type: object
      properties:
        id: { type: string }
        group: { type: string }
        kind: { type: string, enum: [deploy, change, growth] }
        service: { type: string }
        container: { type: string, description: Only if the service has several containers. }
        profileType: { type: string }
        function: { type: string }
        caller: { type: string }
        runtimeWork: { type: string, enum: [garbage-collection, preemption, compilation] }
        allocations: { type: number }
        effects: { type: array, items: { type: object, properties: { work: { type: string, enum: [garbage-collection, preemption, compilation] }, cost: { type: number } } } }
        version: { type: string, description: Only if a deploy brought the regression. }
        previousVersion: { type: string }
        versionLabel: { type: string }
        sinceMs: { type: integer }
        endedMs: { type: integer }
        state: { type: string, enum: [open, resolved, accepted] }
        before: { $ref: "#/components/schemas/Share" }
        after: { $ref: "#/components/schemas/Share" }
        cost: { type: number }
        costUnit: { type: string }
        growthPerHour: { type: number }
        instances: { type: object, properties: { affected: { type: integer }, total: { type: integer } } }
        summary: { type: string }
        baseline: { $ref: "#/components/schemas/QueryWindow" }
        comparison: { $ref: "#/components/schemas/QueryWindow" }
        link: { type: string }
        openedAtMs: { type: integer, description: This and the following fields are only in findings of the continuous evaluation. }
        confirmedAtMs: { type: integer }
        resolvedAtMs: { type: integer }
        acceptedAtMs: { type: integer }
        acceptedBy: { type: string }
    Share:
      type: object
      properties: { share: { type: number }, error: { type: number } }
    QueryWindow:
      type: object
      properties: { query: { type: string }, fromMs: { type: integer }, untilMs: { type: integer } }
    Deploy:
      type: object
      properties:
        service: { type: string }
        version: { type: string }
        previousVersion: { type: string }
        versionLabel: { type: string }
        timeMs: { type: integer }
        lastMs: { type: integer }
    LineReport:
      type: object
      properties:
        function: { type: string }
        unit: { type: string }
        total: { type: integer, description: Of the whole selection. }
        versionLabel: { type: string }
        builds: { type: array, items: { $ref: "#/components/schemas/BuildLines" } }
        omittedBuilds: { type: integer }
        hasLines: { type: boolean }
        functionsOnly: { type: boolean, description: The selection was too large to keep its lines. }
    BuildLines:
      type: object
      properties:
        service: { type: string }
        version: { type: string }
        buildIds: { type: array, items: { type: string } }
        repository: { type: string }
        gitRef: { type: string }
        self: { type: integer }
        total: { type: integer }
        files: { type: array, items: { $ref: "#/components/schemas/FileLines" } }
        omittedLines: { type: integer }
    FileLines:
      type: object
      properties:
        file: { type: string }
        path: { type: string, description: The path in the repository. }
        external: { type: boolean, description: The file belongs to a standard library or a dependency. }
        startLine: { type: integer }
        url: { type: string }
        self: { type: integer }
        total: { type: integer }
        lines:
          type: array
          items: { type: object, properties: { line: { type: integer }, self: { type: integer }, total: { type: integer }, url: { type: string } } }
    MissingNames:
      type: object
      properties:
        unit: { type: string }
        total: { type: integer }
        unnamedSelf: { type: integer, description: Samples whose leaf has no name. }
        unnamedTotal: { type: integer, description: Samples with any frame without a name. }
        uploadsEnabled: { type: boolean }
        functionsOnly: { type: boolean, description: The selection was too large to keep its binaries. }
        binaries:
          type: array
          items:
            type: object
            properties:
              buildId: { type: string }
              name: { type: string }
              self: { type: integer }
              total: { type: integer }
              stored: { enum: [dynamic-symbols, symbols, partial-dwarf, go-table, dwarf], description: The quality of the stored file. }
        omittedBinaries: { type: integer }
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
        lost: { type: array, items: { $ref: "#/components/schemas/LostBlock" } }
    Block:
      type: object
      properties:
        block: { type: string }
        level: { type: integer, format: int64 }
        minTimeMs: { type: integer, format: int64 }
        maxTimeMs: { type: integer, format: int64 }
        services: { type: array, items: { type: string } }
        series: { type: integer, format: int64 }
        profiles: { type: integer, format: int64 }
        samples: { type: integer, format: int64 }
        bytes: { type: integer, format: int64 }
        sources: { type: array, items: { type: string } }
        quarantined: { type: string }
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
        due: { type: array, items: { $ref: "#/components/schemas/ExpiringBlock" } }
        marked: { type: array, items: { $ref: "#/components/schemas/ExpiringBlock" } }
        next: { type: array, items: { $ref: "#/components/schemas/ExpiringBlock" } }
    ExpiringBlock:
      type: object
      properties:
        block: { type: string }
        why: { enum: [compaction, retention, size, disk, deletion] }
        bytes: { type: integer, format: int64 }
        maxTimeMs: { type: integer, format: int64 }
        hiddenAtMs: { type: integer, format: int64 }
        deletedAtMs: { type: integer, format: int64 }
    Receipt:
      type: object
      properties:
        id: { type: string }
        selector: { type: string }
        removesTenant: { type: boolean }
        fromMs: { type: integer, format: int64 }
        untilMs: { type: integer, format: int64 }
        askedAtMs: { type: integer, format: int64 }
        profiles: { type: integer, format: int64 }
        summaries: { $ref: "#/components/schemas/DeletedHistory" }
        state: { enum: [hidden, rewritten, done] }
        blocksToRewrite: { type: integer, format: int64 }
        blocksToDelete: { type: integer, format: int64 }
        bucketKeepsDeleted: { type: boolean }
        promise: { type: string }
        remains: { type: array, items: { type: object, properties: { place: { type: string }, until: { type: string } } } }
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
        hasMoreServices: { type: boolean }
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
        share: { type: [number, "null"] }
    # The rest of this file is generated from proto/ by tests/docs/messages.rs.
    adhocprofiles.v1.AdHocProfilesDiffRequest:
      type: object
      properties:
        leftId: { type: string }
        rightId: { type: string }
        profileType: { type: string }
        maxNodes: { type: [string, integer], format: int64 }
    adhocprofiles.v1.AdHocProfilesDiffResponse:
      type: object
      properties:
        profileTypes: { type: array, items: { type: string } }
        flamebearerProfile: { type: string }
    adhocprofiles.v1.AdHocProfilesGetRequest:
      type: object
      properties:
        id: { type: string }
        profileType: { type: string }
        maxNodes: { type: [string, integer], format: int64 }
    adhocprofiles.v1.AdHocProfilesGetResponse:
      type: object
      properties:
        id: { type: string }
        name: { type: string }
        uploadedAt: { type: [string, integer], format: int64 }
        profileType: { type: string }
        profileTypes: { type: array, items: { type: string } }
        flamebearerProfile: { type: string }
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
    querier.v1.SelectQuantitiesResponse:
      type: object
      properties:
        kind: { enum: [QUANTITY_KIND_UNSPECIFIED, QUANTITY_KIND_RATE, QUANTITY_KIND_LEVEL] }
        total: { $ref: "#/components/schemas/querier.v1.QuantitySeries" }
        groups: { type: array, items: { $ref: "#/components/schemas/querier.v1.QuantitySeries" } }
        totalGroups: { type: [string, integer], format: int64 }
        rest: { $ref: "#/components/schemas/querier.v1.QuantitySeries" }
        isEstimate: { type: boolean }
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
