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

    Flame graphs, series and pprof messages that lack data also have a mark in their body (api-extensions.md), unless
    `Accept` has the parameter `reads-partial-headers=true`.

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
        - { name: markAssumed, in: query, schema: { type: boolean, default: false }, description: "Marks a guessed rate or duration also if the upload has both from and until." }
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
        | field | meaning |
        |---|---|
        | `advice[].service`, `rule`, `title`, `remedy` | the service, and the rule with its words |
        | `advice[].function`, `caller`, `otherCallers` | the function that does the work, its nearest own caller or `null`, and the number of further callers in the item |
        | `advice[].cost`, `share` | the cores of all instances as a mean over the range, as in [costs](../using/advice.md#add-up-the-fleet), and their part of the service |
        | `advice[].costWhileRunning` | the mean over the time in which the service ran. The page of a service shows this one, like its flame graph |
        | `advice[].isEstimate` | the profiles are [estimates](quantities.md#estimates), or only a part of the range was read |
        | `advice[].functionPattern` | a regular expression for the functions that do the work, if there are several. `link` has it in place of `function` |
        | `advice[].query`, `stacksWith`, `link` | the profiles of the service, the functions that the stacks contain, and their page in the UI |
        | `fromMs`, `untilMs` | the range that was read |
        | `services`, `judged`, `matched` | the number of services with CPU time, that of those which are in none of the lists below, and that of the items before `limit` |
        | `notJudged` | the services with too few profiles, and those that send no CPU time |
        | `withUnknownCode` | the services with so much code of [unknown origin](frames.md#unknown-origin) that waste may be missed |
        | `skipped` | the services that have such functions, beyond the 30 with the most or too large to read. Select them to get their advice |

        For a large fleet, the ends of the range are [estimated as for costs](compaction.md#estimates-for-large-fleets). Of a long range, the server reads the stacks of only
        some slices, which [`advice.rs`](../../crates/query/analysis/src/advice.rs) chooses.
      parameters:
        - { name: query, in: query, schema: { type: string }, example: "{}", description: "By default, all services." }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 10000, default: 100 } }
        - { name: whole, in: query, schema: { type: boolean, default: false }, description: "Judges the profiles of a service together, however few they are, as for a file. Work of its start then counts too." }
      responses:
        "200":
          description: The items in `advice`, the most expensive first, each with `service`, `rule`, `function`, `caller` and its `cost` in cores.
          content: { application/json: {} }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/growth:
    get:
      operationId: growth
      tags: [query]
      summary: Measure the growth of a gauge within processes, by function
      description: |
        The type is `inuse_space`, or any other gauge that `query` names.

        | field | meaning |
        |---|---|
        | `processes`, `seconds` | the number of processes that were read, and their time together. 0 means too little data |
        | `assumedRestarts` | the number of those that start with [an assumed restart](analyses.md#growth) |
        | `instances`, `unreadInstances` | the number of instances that were ranked by their totals, and that of those whose stacks were not searched |
        | `notJudged` | set if the profiler cannot see a leak, with the reason |
        | `perHour` | the growth of the mean instance, in `unit` |
        | `rows[].name`, `caller` | the innermost own function; or the library call that has most of its growth, with that function as `caller`. Steady rows are first, then the largest growth, and `limit` is 100 by default |
        | `rows[].perHour`, `level` | its growth, and its value at the end of the latest process |
        | `rows[].processes` | the number of processes that its growth is of: those that have it, or those in which it grows steadily |
        | `rows[].instanceNames` | the instances, if a steady growth is confined to a few. Only the first five rows have them |
        | `rows[].isSteady` | it grows throughout, beyond its scatter, and by at least 20 samples and 0.5 % of the value of a process |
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
      description: |
        | field | meaning |
        |---|---|
        | `rows[].cost`, `earlier` | its [cost](../using/advice.md#add-up-the-fleet) in `unit`, now and in the earlier range. `earlier` is absent if the service ran then for less than 90 % of the time that it runs now. `isEstimate` marks an estimate |
        | `rows[].spans`, `usual`, `isUsualBelowSample` | the number of spans that have samples, and their mean in the unit of `profileType` |
        | `rows[].slowest` | its three most expensive spans, as the rows of `/api/v1/spans` |
        | `matched`, `omittedServices` | the number of rows before `limit`, and that of the services beyond the 50 most expensive ones, which are not read |
      parameters:
        - { name: query, in: query, schema: { type: string }, example: "cpu{}" }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
        - { name: compare, in: query, schema: { type: string }, example: 7d, description: "The distance to the earlier range. By default, that range is the one just before." }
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
      description: |
        | field | meaning |
        |---|---|
        | `kind` | `span`, `trace` or `profile`, if the id was found |
        | `rows[]` | each row is one span, one profile, or those samples of a trace that belong to no span, in one `profileType`. It has its ids, its `value` as a plain sum, and the `labels` that all its samples share |
        | `rows[].startMs`, `lastMs` | the start times of the first and the last profile of the row. Samples have no times of their own |
        | `matched` | the number of rows before `limit` was applied |
        | `names[]` | without `id`, one entry for each `service` and value of the label `span_name`: the number of `spans` that have samples, their `total`, and `isUsualBelowSample` |
      parameters:
        - { name: query, in: query, schema: { type: string }, example: "cpu{}", description: "By default, all services. The default type is CPU time, or every type if `id` is given." }
        - { $ref: "#/components/parameters/from" }
        - { $ref: "#/components/parameters/until" }
        - { name: id, in: query, schema: { type: string }, description: "16 hex digits for a span, 32 for a trace, or the UUID of a profile. A trace id may lack its leading zeros." }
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
      description: |
        ### Request

        | field | meaning |
        |---|---|
        | `left`, `right` | the baseline and the other side, as the sides of `Diff`, with the same profile type or [short type](api-extensions.md#short-profile-types). `end` is excluded |
        | `baseline` | `left` (the default), or `earlier`: if the sides differ only in time, the earlier one is the baseline. The response then has it as `left`, and `swapped` is `true` |
        | `limit` | the number of rows, in the order below; 100 by default, at most 10,000 |
        | `search` | only functions whose name contains this text or matches it as a regular expression, ignoring case |
        | `functions` | only functions with these exact names, at most 1,000 |

        `search` and `functions` apply before `limit`, and also find folded functions. An unknown field gets 400.

        ### Response

        Shares and changes are fractions: 0.2 means 20 %. A *cost* is the [rate or gauge](quantities.md) of one running instance, so the number of
        pods, the length of the ranges and missing data do not change it. [Idle time](quantities.md#instances-and-gaps) counts as zero.

        | field | meaning |
        |---|---|
        | `profileType`, `unit`, `quantity` | `quantity` is `rate` (the unit per second) or `level` (a gauge) |
        | `left`, `right` | the plain `sum`, the `value` of all instances together, `cost`, `instances` and `coverage`. `estimated` is `true` if the side includes an [estimate](quantities.md#estimates), and otherwise absent |
        | `left.marks`, `right.marks` | as the `marks` of `/api/v1/costs` |
        | `change`, `noise` | the relative change of the cost (`null` if a side is empty), and the size up to which it is noise |
        | `totalChange` | the relative change of `value`, or of `sum` for runs. It is absent if the sides are `concurrent`, or one is empty |
        | `left.runSeconds`, `right.runSeconds` | set if the sides are [runs that end](comparison.md#runs). A cost times this is its amount. `common`, `verdict`, and the `kind` and `change` of rows are then about amounts |
        | `common` | the change that all functions share, as load causes it. It is 0 if it is within noise, or if most of the work did not move together |
        | `breakdown` | the amounts that add up, as below; absent if a side is empty |
        | `concurrent` | the sides share at least half of the shorter one's time, as a canary does |
        | `verdict` | `changed` if a function is slower or faster; otherwise `grew-alike`, `shrank-alike`, `unchanged` or `no-data` |
        | `warnings` | `left-incomplete`, `right-incomplete`: coverage below 90 %. `unequal-sides`: the profiled times differ by more than 5 %, so sums mislead. `truncated`: see [limits](comparison.md#limits). `warming-up`: the right side is shorter than 30 minutes and has more JIT compilation, which is then no cause |
        | `functions`, `matched` | the number of functions, and that of the rows before `limit` |

        Each of the `rows` is a function:

        | field | meaning |
        |---|---|
        | `name`, `kind`, `related` | the [function](frames.md) with all its lines; see the next table |
        | `caller`, `call` | for a cause: the [own function](comparison.md#the-cause) that calls it, unless it is own code, and the library function that the own function calls |
        | `endpoint`, `instanceNames` | for the first row: the span name and the instances to which its growth is confined |
        | `before`, `after`, `difference` | the measured costs with callees, and their difference. A cause has only the stacks that it explains |
        | `change` | the change of the function with its callees, without `common`, relative to the whole baseline. A value of 0.2 makes an instance 20 % more expensive at equal load. For a cause, it is the part that this cause explains. `--fail-if` uses it |
        | `noise` | the size up to which `change` is noise |
        | `total`, `self` | `sum`, `cost` and `share` for `left` and `right`; recursion counts once |
        | `growthPerHour` | its `difference` per hour. It is set for a gauge that is `slower` if the right side has the same instances at a later time |
        | `folded`, `foldedCount` | callers and callees that changed by the same amount and have no row; up to 20 names |
        | `callers`, `callees` | the five with the largest changes, each with `name`, `change`, `left` and `right` |

        | `kind`, in the order of the rows | meaning | `related` | sorted by |
        |---|---|---|---|
        | `slower`, `faster` | a cause: it changed beyond noise, and no other function explains that. `faster` also needs a lower measured cost | its old name, if it was renamed | size of `change` |
        | `moved` | it was renamed or inlined, or another caller does its work | the other name or place | size of `change` |
        | `follows` | it changed because of a cause | the cause | functions that could also be the cause, then the change that it brings |
        | `noise` | it changed within noise, or not at all | | near misses, then size of `change` |

        ### Amounts

        `breakdown` divides all stacks among the causes and the rest. Each part has `before`, `after` and `difference` as measured costs, and the parts add up to
        `whole` in all three.

        | field | meaning |
        |---|---|
        | `whole` | all stacks |
        | `causes` | the first `limit` causes, each with `name` and `kind`. `search` and `functions` do not apply. `before` includes the work that a cause has replaced |
        | `otherCauses` | the further causes together, if there are any |
        | `rest` | all other stacks |
        | `isLoad` | `common` is not 0, so the difference of `rest` is one of load, or of the speed of the machine |

        The difference of a cause includes its part of a change of load. With less load, a `slower` function can therefore have a negative difference.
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
          description: Both sides, and the ranked functions.
          content: { application/json: {} }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/costs:
    get:
      operationId: costs
      tags: [query]
      summary: List the most expensive functions, libraries, services or label values
      description: |
        Without `from` and `until`, the range is the last hour, and the costs of a short run are means over its own time.

        | field | meaning |
        |---|---|
        | `unit`, `total`, `earlierTotal` | the cost of the whole selection, in the range and in the earlier range |
        | `seconds` | the length of time over which the costs are means. A cost times `seconds` is its amount |
        | `marks` | [why the figures are inexact](quantities.md#marks); absent if there are none. Each has `id`, `title`, `text` and `namesType`, which says that the title is a better name for the figure than that of its profile type |
        | `measuredTotal` | the measured part of `total`; absent if nothing is estimated |
        | `isShortRun`, `rows[].isShortRun` | the selection or the row is a [short run](quantities.md), so show its amount. Never set for gauges |
        | `rows[].runningSeconds` | the time in which the value of a label had data, if that is less than 90 % of `seconds`. The cost while it ran is `total` times `seconds`, divided by this. Absent for `span_name`, and if several services have the value and one has gaps |
        | `rows[].isEstimate` | the cost includes an estimate |
        | `rows[].self`, `rows[].total` | the cost of the stacks that end in the code of the row, and of those that contain it. A stack counts once for each row |
        | `rows[].name`, `library`, `kind` | `name` is empty for frames without a known library, and for series without the label. `kind` is `runtime`, `standard-library`, `dependency` or `own`, or `null` for [unknown origin](frames.md#unknown-origin). A library has one row for each kind |
        | `rows[].isKindInferred` | the frames may have no full paths, so [the sizes and names of packages](frames.md#own-code) have decided the kind |
        | `rows[].file` | the name of the file, for functions of Python and Ruby. Namesakes in different files have separate rows |
        | `rows[].earlier` | `self` and `total` in the earlier range |
        | `profilesFromMs` | before this time, only [summaries](../operations/retention.md#keep-summaries-longer-than-profiles) remain |
        | `estimatedShare`, `earlierEstimatedShare` | the share of the cost whose division among the rows is estimated from the time around it; absent if none is. A part of an hour whose profiles have expired is always estimated |
        | `price` | `perMonth` and `currency` of one core or one byte, if a [price](../using/advice.md#prices) is set |
        | `matched` | the number of rows before `limit` was applied. Those of only the earlier range count if the others are fewer than `limit` |
        | `profileTypes` | the types that were added up |
        | `leftOut` | the [types](api-extensions.md#short-profile-types) that were not added, or only for a part of the range, each with its services |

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
        - { name: round, in: query, schema: { type: boolean, default: false }, description: "Allows [an estimate for the ends of the range](compaction.md#estimates-for-large-fleets)." }
        - { name: sort, in: query, schema: { type: string, enum: [self, total], default: self } }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 10000, default: 100 } }
      responses:
        "200":
          description: >-
            The rows, the most expensive first.
          content: { application/json: {} }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/lines:
    get:
      operationId: lines
      tags: [query]
      summary: List the cost of each source line of a function
      description: |
        | field | meaning |
        |---|---|
        | `function`, `unit`, `total` | the name from the request; the unit of all values, which are sums; the value of the whole selection |
        | `hasLines` | whether a listed build has line numbers |
        | `functionsOnly` | a merge [was too large](api-extensions.md#memory-limit-of-a-query) and lost its lines |
        | `versionLabel` | the label whose values are in `builds[].version` |
        | `builds[]` | by total, and empty if the function does not occur: `service`, `version`, `gitRef`, `rootPath`, `repository` (as `host/owner/name`), `buildIds` (none or one), `self`, `total`, `omittedLines` |
        | `omittedBuilds` | the number of cheaper builds that are not listed. Builds that were not read and differ only in their build ids count as one |
        | `builds[].files[]` | by total: `file` (as in the profile), `path` (in the repository), `external` (known to be from a library), `startLine`, `url`, `self`, `total` |
        | `builds[].files[].lines[]` | by number: `line` (0 if it is unknown), `self`, `total`, `url` |

        Unknown texts and links are omitted. A stack counts once in each `total`, so with recursion the lines add up to more than their function.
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
      description: |
        The selection is a side of `/api/v1/compare`, so its range excludes the end.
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
      description: |
        | field | meaning |
        |---|---|
        | `unit`, `total` | the unit of all values, and the value of the whole selection |
        | `unnamedSelf`, `unnamedTotal` | the value of the stacks that end in a frame without a name, and of those that have one |
        | `uploadsEnabled` | whether the server accepts debug information |
        | `functionsOnly` | a merge was too large, so binaries are missing from the list |
        | `binaries[]` | at most 100, by `self` and then by `total` of their frames without names: `name`, `buildId` if it is a GNU build id, and `stored`, the [quality](debug-info.md#upload-files) of a stored file that lacks the addresses |
        | `omittedBinaries` | the number of the others |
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
        It reads no profiles. `evaluatedAtMs` is `null` before the first evaluation, and for a tenant
        without recent profiles or findings. `services` counts the services in `judged` and `notJudged`, and has up to 20 `notJudgedNames`.

        A tenant with many services also has `advice`, the [stored advice](analyses.md#stored-advice) of a recent hour.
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
                  advice: { type: object, description: "A response of `/api/v1/advice`." }
                  notices: { type: array, items: { $ref: "#/components/schemas/Regression" } }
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
      description: |
        It reads no stacks.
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
      summary: List the times of lost blocks and logs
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
        Other parameters get 400. [deletion.md](deletion.md) states what a deletion covers.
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
      summary: Get the state of the targets of discovery and of `pyroscope.scrape_profiles`
      description: Any process lists the targets of all distributors, for the tenants of the credential. Only `admin` gets `ignored`, and the reasons in `problems`.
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
        from the same read as the weights. It lacks them if they do not fit into memory, or while a cluster has members of version 0.5.

        ### Function tables

        To get a flame graph and its table from one merge, ask for the flame graph, and set `maxFunctions` to the number of rows. The response then has both
        `flamegraph` and `functions`. While a cluster still has a querier or a query-frontend of version 0.4, it may lack `functions`.

        `maxNodes` limits the list to the functions with the largest totals. The default is that of flame graphs (`max_flamegraph_nodes_default`).
        The list is sorted by self value.

        ### Origins

        With `"origins": true` beside `maxFunctions`, the response lists the [library and the kind of code](frames.md) of each name in the graph and the table,
        the largest `total` first. If functions of several origins have one name, it is listed for each. `file` is set only for Python and Ruby.
        `isKindInferred` means that only the names and sizes of packages decide the kind. Select one service, because the response infers one main package.

        Origins need all symbols of the blocks, which a plain flame graph does not read. If these do not fit into memory, the response has no `origins`
        and is marked as partial. It can also lack them while a cluster has members of version 0.5.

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
        | annotation | meaning | value |
        |---|---|---|
        | `pyroscope.ingest.sampled` | sampling kept a part of the profiles of a usage group | `{"body": {"source": {"usageGroup", "probability"}}}` |
        | `pyroscope.ingest.throttled` | some profiles were accepted although a quota was reached | `{"body": {"periodType", "periodLimitMb", "limitResetTime", "samplingPeriodSec", "samplingRequests", "usageGroup"}}` |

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
    format: { name: format, in: query, schema: { enum: [json, dot, pprof, collapsed, html, arrow], default: json }, example: json, description: "Format of the response. A comparison has only `json`." }
    id: { name: id, in: path, required: true, schema: { type: string }, example: 01KAJ939G0V1D0K20BV89T4VFT, description: "An id from the corresponding list." }
    idempotencyKey: { name: Idempotency-Key, in: header, schema: { type: string }, description: "Any text. A retry with the same key and content is stored once; see failures.md." }
  headers:
    ErrorId: { description: An id of errors.md., schema: { type: string } }
    RetryAfter: { description: Seconds; present if a retry can succeed., schema: { type: integer } }
  responses:
    Stored:
      description: The profiles are synced to disk, and with `ingester.log_copy=sync` copied to the bucket. A retry gets the same response.
      headers:
        X-Flamestore-Profiles: { description: Number of stored profiles., schema: { type: integer } }
        X-Flamestore-Totals: { description: "From `/ingest`: the stored sum of each profile type, as `type=value,type=value`.", schema: { type: string } }
        X-Flamestore-Assumed: { description: "From `/ingest`: `duration`, a rate such as `rate=100`, or both, if the server has guessed them.", schema: { type: string } }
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
    RegressionReport:
      type: object
      properties:
        fromMs: { type: integer }
        untilMs: { type: integer }
        regressions: { type: array, items: { $ref: "#/components/schemas/Regression" }, description: "The findings, the most expensive first. Costs in cores come before costs in bytes." }
        services:
          type: array
          items:
            type: object
            properties:
              service: { type: string }
              container: { type: string }
              workload: { type: string }
              profileType: { type: string }
              status: { type: string, enum: [examined, insufficient, partial, skipped], description: "`examined`, `insufficient` (too little data), `partial` (some profiles could not be read) or `skipped` (an error occurred, or the time ran out)." }
              reason: { type: string, description: "Explains the status. With `examined`, it is a limit of the search." }
        deploys: { type: array, items: { $ref: "#/components/schemas/Deploy" }, description: "The versions, with the first and last time of their data. A rollback is a deploy too." }
        lockRegressions: { type: array, items: { $ref: "#/components/schemas/Regression" }, description: "The findings about locks. They are in `regressions` instead if no other type was examined." }
        lockServices: { type: array, items: { type: object }, description: "The entries of `services` for `lockRegressions`." }
        notices: { type: array, items: { $ref: "#/components/schemas/Regression" }, description: "The findings that are only listed: those about further measures, and young, short or gradual changes." }
        noticeServices: { type: array, items: { type: object }, description: "The entries of `services` for the further measures." }
        otherTypes: { type: array, items: { type: object, properties: { service: { type: string }, profileType: { type: string } } }, description: "The measures that services send, and for which there is no search." }
        partial: { type: boolean, description: "Regressions may be missing, because a service is `partial` or `skipped`. A skipped entry of `lockServices` or `noticeServices` does not count." }
    Regression:
      type: object
      properties:
        id: { type: string, description: "A hash of `service`, `workload`, `container`, `profileType`, `function` and `version`." }
        group: { type: string, description: "A hash of `service`, `workload`, `container` and `version`: the same for all causes of one deploy." }
        kind: { type: string, enum: [deploy, change, growth] }
        service: { type: string }
        container: { type: string, description: Only if the service has several containers. }
        workload: { type: string, description: "The label `workload`, without endings such as `-canary`." }
        profileType: { type: string }
        function: { type: string }
        caller: { type: string, description: "The nearest caller in your own code. Absent if the function is own code itself." }
        runtimeWork: { type: string, enum: [garbage-collection, preemption, compilation], description: "`runtimeWork` is set if only the runtime takes more time. If the allocation profiles of the service explain that, `function` is the function that allocates more, and `allocations` is the part that it adds to the allocated bytes." }
        allocations: { type: number }
        effects: { type: array, items: { type: object, properties: { work: { type: string, enum: [garbage-collection, preemption, compilation] }, cost: { type: number } } }, description: "Work of the runtime, such as garbage collection, that grew together with the function. Each entry has `work` and `cost`." }
        version: { type: string, description: Only if a deploy brought the regression. }
        previousVersion: { type: string, description: "Like `version`, present only if a deploy brought the regression." }
        versionLabel: { type: string }
        sinceMs: { type: integer }
        endedMs: { type: integer }
        state: { type: string, enum: [open, resolved, accepted] }
        before: { $ref: "#/components/schemas/Share", description: "The `share` of the function with its callees, from 0 to 1, and its `error`, which is half of the 95 % confidence interval. `before` includes the work that the function has replaced." }
        after: { $ref: "#/components/schemas/Share" }
        cost: { type: number, description: "The increase of this cause alone, in all affected instances together: `cores`, `bytes`, or a unit such as `bytes/s`." }
        costUnit: { type: string }
        remedy: { type: string, description: "The remedy of a rule of advice, if its work has most of the change." }
        isNotice: { type: boolean, description: "Set in the list `notices`." }
        waiting: { type: object, properties: { before: { type: number }, after: { type: number } }, description: "For waiting: the mean number of threads that wait in the function, in all affected instances." }
        call: { type: string, description: "The library function that the own code calls, if it has most of the change." }
        endpoint: { type: string, description: "The span name to which the change is confined." }
        instanceNames: { type: array, items: { type: string }, description: "The instances, if it is confined to a few." }
        growthPerHour: { type: number, description: "The memory growth per hour, for one instance." }
        instances: { type: object, properties: { affected: { type: integer }, total: { type: integer } } }
        label: { type: object, properties: { name: { type: string }, value: { type: string } }, description: "The value of another label, such as a tenant, to which the change is confined." }
        source: { type: object, properties: { file: { type: string }, line: { type: integer } }, description: "The line of own code that has most of the change." }
        isGradual: { type: boolean, description: "The change took days, so `sinceMs` is only the end of its baseline." }
        topic: { type: string, enum: [slower, leak, lock, waiting, allocations], description: "This and the next three are missing if a version up to 0.5 has made the finding." }
        size: { type: object, properties: { text: { type: string }, change: { type: number } }, description: "The one size of the finding. `change` is the increase as a part of the baseline: of the cost of an affected instance, or of the waiting of the function." }
        headline: { type: string, description: "The service and the size." }
        cause: { type: string, description: "The own code and its work." }
        summary: { type: string, description: "One sentence for people, with the headline, the cause, the cost and the time." }
        baseline: { $ref: "#/components/schemas/QueryWindow", description: "With `comparison`, the two sides for `/api/v1/compare`." }
        comparison: { $ref: "#/components/schemas/QueryWindow" }
        link: { type: string, description: "The page in the UI: a path, or a URL that starts with `api.external-url`." }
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
        container: { type: string }
        workload: { type: string }
        imageTag: { type: string, description: Only if the version is the digest of an image. The tag or version that the image has. }
        version: { type: string }
        previousVersion: { type: string }
        versionLabel: { type: string }
        timeMs: { type: integer }
        lastMs: { type: integer }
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
              kind: { type: string, enum: [block, log] }
              name: { type: string, description: "The ULID of the block, or the name of the ingester." }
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
        copied_lsn: { type: [integer, "null"], description: The last record of an idle ingester whose async copy has its whole log. }
        share: { type: [number, "null"] }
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
        marks: { type: array, items: { $ref: "#/components/schemas/querier.v1.QuantityMark" } }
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
        origins: { type: boolean }
        groups: { $ref: "#/components/schemas/querier.v1.GroupsRequest" }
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
        groups: { type: array, items: { $ref: "#/components/schemas/querier.v1.QuantitySeries" } }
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
