//! The tools and their parameters, as agents read them.

use rmcp::model::{JsonObject, ToolAnnotations};
use serde_json::json;

pub(crate) const DEFAULT_BYTES: usize = 8_000;
pub(crate) const DEFAULT_ROWS: usize = 30;
pub(crate) const MAX_ROWS: usize = 1_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tool {
    Services,
    Regressions,
    TopFunctions,
    Compare,
    CallersCallees,
    Lines,
    Series,
    Costs,
    Spans,
    Advice,
    Endpoints,
    Growth,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Parameter {
    pub(crate) name: &'static str,
    pub(crate) form: Form,
    description: &'static str,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Form {
    Text,
    RequiredText,
    OneOf(&'static [&'static str]),
    Count { min: usize, max: usize },
}

const fn text(name: &'static str, description: &'static str) -> Parameter {
    Parameter { name, form: Form::Text, description }
}

pub(crate) const TENANT: Parameter = text("tenant", "The tenant to read. A call without it lists the tenants.");
const SERVICE: Parameter = text("service", "Exact name of a service. Default: all services.");
const LABELS: Parameter = text("labels", "Label selector, such as {region=\"eu\", pod=~\"web-.*\"}.");
const PROFILE_TYPE: Parameter = text(
    "profile_type",
    "cpu (default), wall, inuse_space, alloc_space, goroutines, mutex, block, off_cpu, or a full type id.",
);
const VERSION: Parameter = text("version", "Only this version of the service.");
const NAME_FILTER: Parameter =
    text("name_filter", "Lists only names that contain this text or match this regular expression, in any case.");

const CONDITION: Parameter =
    text("condition", "Also judges this condition of a CI gate: regression>5%, cost>5% or slower>5%, with any number.");

const ID: Parameter = text("id", "Only the samples of this trace, span or profile. Values are then sums.");

const EARLIER: Parameter =
    text("compare", "The change is since the range this much earlier, such as 7d. Default: the range just before.");

const SELECTION: &[Parameter] = &[SERVICE, PROFILE_TYPE, VERSION, LABELS];
const STACKS: &[Parameter] = &[
    text("stacks_with", "Counts only stacks with a function that contains this text or matches this expression."),
    text("stacks_without", "Drops stacks with such a function, for example idle threads: epoll_wait|park."),
];
const SHARED: &[Parameter] = &[
    text("from", "Start: now-6h, 2026-02-28T10:00:00Z or Unix time. Default: an hour before until."),
    text("until", "End, in the same forms. Default: now."),
    Parameter {
        name: "max_rows",
        form: Form::Count { min: 1, max: MAX_ROWS },
        description: "Maximum number of rows of a table. Default: 30.",
    },
    Parameter {
        name: "max_bytes",
        form: Form::Count { min: DEFAULT_BYTES, max: 200_000 },
        description: "Maximum size of the answer. Default: 8000.",
    },
];
const SORT_BY: Parameter = Parameter {
    name: "sort_by",
    form: Form::OneOf(&["self", "total"]),
    description: "self (default): the function's own value. total: with its callees.",
};
const BASELINE: &[Parameter] = &[
    text("baseline_version", "Version of the baseline, such as the previous one."),
    text("baseline_labels", "Label selector of the baseline. Default: labels."),
    text("baseline_from", "Start of the baseline."),
    text("baseline_until", "End of the baseline."),
];
const FUNCTION: Parameter = Parameter {
    name: "function",
    form: Form::RequiredText,
    description: "Name of a function, or a part of it that only one function has.",
};
const SERIES: &[Parameter] = &[
    text("function", "Only this function with its callees. A unique part of the name is enough."),
    text("group_by", "Name of a label, such as version or pod."),
];
const GROWTH: &[Parameter] = &[
    Parameter { name: "service", form: Form::RequiredText, description: "Exact name of a service." },
    text("profile_type", "inuse_space (default), inuse_objects, goroutines, or the full id of another gauge."),
];
const COSTS: &[Parameter] = &[
    text("by", "library (default), function, service, or the name of a label such as team."),
    text("function", "Counts only the function with this whole name."),
    text("library", "Counts only the functions of this library."),
    text("compare", "Also shows the change since the range this much earlier, such as 7d."),
    Parameter {
        name: "rounding",
        form: Form::OneOf(&["hours", "none"]),
        description: "hours (default): a large fleet may get a marked estimate for the ends of the range. none can take minutes.",
    },
];

impl Tool {
    pub(crate) const ALL: [Tool; 12] = [
        Tool::Services,
        Tool::Regressions,
        Tool::TopFunctions,
        Tool::Compare,
        Tool::CallersCallees,
        Tool::Lines,
        Tool::Series,
        Tool::Costs,
        Tool::Spans,
        Tool::Advice,
        Tool::Endpoints,
        Tool::Growth,
    ];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Tool::Services => "services",
            Tool::Regressions => "regressions",
            Tool::TopFunctions => "top_functions",
            Tool::Compare => "compare",
            Tool::CallersCallees => "callers_callees",
            Tool::Lines => "lines",
            Tool::Series => "series",
            Tool::Costs => "costs",
            Tool::Spans => "spans",
            Tool::Advice => "advice",
            Tool::Endpoints => "endpoints",
            Tool::Growth => "growth",
        }
    }

    fn description(self) -> &'static str {
        match self {
            Tool::Services => "Lists the profiled services by cost, with their profile types and versions.",
            Tool::Regressions => {
                "Answers \"what got slower?\": the functions that take more CPU or memory since a deploy or a point in \
                 time, by cost. Includes regressions that began up to a day before the range and still last. Needs no \
                 arguments."
            }
            Tool::TopFunctions => "Lists the functions that take the most CPU, memory or time in a service.",
            Tool::Compare => {
                "Names the functions that explain the difference from a baseline, beyond noise and load. The default \
                 baseline is the range just before. With version or baseline_version, versions are compared, by default \
                 over the last 24 hours; version alone is compared with all other versions."
            }
            Tool::CallersCallees => "Lists the direct callers and callees of one function, with their shares.",
            Tool::Lines => {
                "Lists the source lines of one function by cost, as file:line, with the version and revision of each \
                 build. Shows the source text of the first build, if the server may read it."
            }
            Tool::Series => {
                "Shows the cost of a service or of one function over time, optionally for each value of a label. Also \
                 lists the names of the labels."
            }
            Tool::Costs => {
                "Lists what costs most in all services together, in cores or bytes: libraries, functions, services or the \
                 values of a label. With function or library, and by=service, it lists who uses that code."
            }
            Tool::Advice => {
                "Answers \"what should I fix?\": well-known waste of CPU time, such as compiling a template for each request, with \
                 its cost, the own function that causes it and the remedy. Needs no arguments."
            }
            Tool::Endpoints => {
                "Lists each span name of each service, with its cost, its change and its most expensive request."
            }
            Tool::Growth => {
                "Answers \"what leaks?\": the functions of one service whose memory grows steadily within its processes, \
                 despite restarts. A slow leak needs a range of several hours."
            }
            Tool::Spans => {
                "Answers \"why was this request slow?\". With id, finds a trace, span or profile in all services and \
                 profile types. Without, lists the most expensive spans, beside the usual cost of their names."
            }
        }
    }

    pub(crate) fn parameters(self, with_tenant: bool) -> Vec<Parameter> {
        let mut parameters = match self {
            Tool::Services => [&[NAME_FILTER, PROFILE_TYPE, LABELS], SHARED].concat(),
            Tool::Regressions => [&[SERVICE, LABELS], SHARED].concat(),
            Tool::TopFunctions => [SELECTION, &[ID, NAME_FILTER, SORT_BY], STACKS, SHARED].concat(),
            Tool::Compare => [SELECTION, BASELINE, &[NAME_FILTER, CONDITION], SHARED].concat(),
            Tool::CallersCallees => [&[FUNCTION, ID], SELECTION, STACKS, SHARED].concat(),
            Tool::Spans => [&[ID], SELECTION, SHARED].concat(),
            Tool::Advice => [&[SERVICE, LABELS], SHARED].concat(),
            Tool::Endpoints => [&[SERVICE, PROFILE_TYPE, LABELS, EARLIER], SHARED].concat(),
            Tool::Growth => [GROWTH, &[VERSION, LABELS], SHARED].concat(),
            Tool::Lines => [&[FUNCTION], SELECTION, STACKS, SHARED].concat(),
            Tool::Costs => [COSTS, &[SERVICE, PROFILE_TYPE, LABELS, SORT_BY], SHARED].concat(),
            Tool::Series => [SELECTION, SERIES, STACKS, SHARED].concat(),
        };
        parameters.extend(with_tenant.then_some(TENANT));
        parameters
    }

    pub(crate) fn declaration(self, with_tenant: bool) -> rmcp::model::Tool {
        let parameters = self.parameters(with_tenant);
        let property = |&Parameter { name, form, description }: &Parameter| {
            let schema = match form {
                Form::Text | Form::RequiredText => json!({"type": "string", "description": description}),
                Form::OneOf(words) => json!({"type": "string", "enum": words, "description": description}),
                Form::Count { min, max } => {
                    json!({"type": "integer", "minimum": min, "maximum": max, "description": description})
                }
            };
            (name.to_owned(), schema)
        };
        let required: Vec<_> = parameters.iter().filter(|p| p.form == Form::RequiredText).map(|p| p.name).collect();
        let schema = [
            ("type", json!("object")),
            ("properties", parameters.iter().map(property).collect::<JsonObject>().into()),
            ("required", json!(required)),
            ("additionalProperties", json!(false)),
        ];
        let schema: JsonObject = schema.into_iter().map(|(key, value)| (key.to_owned(), value)).collect();
        rmcp::model::Tool::new(self.name(), self.description(), schema)
            .with_annotations(ToolAnnotations::new().read_only(true).open_world(false))
    }
}
