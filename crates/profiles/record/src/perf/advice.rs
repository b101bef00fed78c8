//! Tells what the samples of perf lack, and how to get it.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::perf::map::{DOTNET_VARIABLES, NODE_OPTIONS};
use crate::perf::unwind::COPIED_BYTES;
use crate::perf::window::Sampled;
use crate::problem::{Problem, Reason};
use crate::process::{Runtime, file_name, is_versioned};
use crate::stacks::{Location, frames};

/// Fewer samples do not show what a program lacks.
pub(super) const MIN_NANOS: i64 = 300_000_000;

/// The programs of which perf sees only the interpreter, their language, and a profiler that sees more.
const INTERPRETERS: [(&[&str], &str, &str); 4] = [
    (&["ruby"], "Ruby", "the Ruby SDK or rbspy"),
    (&["php", "php-fpm", "php-cgi"], "PHP", "Excimer or phpspy"),
    (&["perl"], "Perl", "Devel::NYTProf"),
    (&["lua", "luajit"], "Lua", "a profiler for Lua"),
];

/// Returns the problems of most of the time.
pub(super) fn of_stacks(samples: &[Sampled<'_>], stacks: &[Vec<Arc<Location>>]) -> Vec<Problem> {
    let mut by_lack = BTreeMap::<Lack<'_>, i64>::new();
    for (sample, stack) in samples.iter().zip(stacks) {
        for lack in lacks(sample, stack) {
            *by_lack.entry(lack).or_default() += sample.nanos;
        }
    }
    let is_in_user_code = |(_, stack): &(&Sampled<'_>, &Vec<Arc<Location>>)| !stack[0].is(frames::KERNEL);
    let all_nanos: i64 = samples.iter().zip(stacks).filter(is_in_user_code).map(|(sample, _)| sample.nanos).sum();
    by_lack.retain(|_, nanos| all_nanos >= MIN_NANOS && 2 * *nanos > all_nanos);
    by_lack.into_keys().map(Lack::problem).collect()
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Lack<'a> {
    Language { name: &'a str, profiler: &'a str },
    JavaScriptNames,
    DotnetNames,
    Callers,
    NamesOfFile(&'a str),
}

fn lacks<'a>(sample: &Sampled<'_>, stack: &'a [Arc<Location>]) -> Vec<Lack<'a>> {
    let image = sample.image;
    let is_program = |names: &[&str]| names.iter().any(|name| is_versioned(image.program_name(), name));
    if let Some((_, name, profiler)) = INTERPRETERS.into_iter().find(|(names, ..)| is_program(names)) {
        return vec![Lack::Language { name, profiler }];
    }
    match image.runtime {
        // Their own profilers tell why they have failed.
        Runtime::Python | Runtime::Jvm => Vec::new(),
        Runtime::Node if image.map.is_none() => vec![Lack::JavaScriptNames],
        Runtime::Dotnet if image.map.is_none() => vec![Lack::DotnetNames],
        // Its runtime and its precompiled libraries are shipped without names.
        Runtime::Dotnet => Vec::new(),
        _ if stack[0].is(frames::KERNEL) => Vec::new(),
        _ => {
            let mut found = Vec::from_iter(stack[stack.len() - 1].is(frames::TRUNCATED).then_some(Lack::Callers));
            if let Location::Address { file, .. } = &*stack[0] {
                found.push(Lack::NamesOfFile(file_name(file)));
            }
            found
        }
    }
}

impl Lack<'_> {
    fn problem(self) -> Problem {
        let reason = if self == Lack::Callers { Reason::FramePointers } else { Reason::Names };
        let message = match self {
            Lack::Language { name, profiler } => {
                format!("perf sees only the interpreter of {name}: for the functions of the program, use {profiler}")
            }
            Lack::JavaScriptNames => format!(
                "JavaScript has no names: start Node.js in a writable directory with NODE_OPTIONS=\"{NODE_OPTIONS}\""
            ),
            Lack::DotnetNames => {
                let variables = DOTNET_VARIABLES.map(|(name, value)| format!("{name}={value}")).join(" ");
                format!("the methods of .NET have no names: start the program with {variables}")
            }
            Lack::Callers => format!(
                "most stacks lack their roots: they have more than {COPIED_BYTES} bytes, a signal handler, or code \
                 without unwind tables, which needs -fasynchronous-unwind-tables"
            ),
            Lack::NamesOfFile(file) => format!(
                "{file} has no names: do not strip it, install its debug package, or run `flamectl debuginfo upload` with \
                 its debug file"
            ),
        };
        Problem::new(reason, message)
    }
}
