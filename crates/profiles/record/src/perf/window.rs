//! The samples of perf for one interval, and their names.

use std::collections::HashMap;
use std::ptr;
use std::sync::Arc;

use flamestore_symtab::Quality;

use crate::perf::binaries::Binaries;
use crate::perf::image::{Image, KERNEL, Trace};
use crate::perf::map;
use crate::process::Runtime;
use crate::stacks::{Location, frames};

#[derive(Default)]
pub(crate) struct Window {
    pub(super) images: Vec<Image>,
    pub(super) has_losses: bool,
    pub(super) lacks_kernel: bool,
}

impl Window {
    /// Those of one process follow each other.
    pub(crate) fn samples(&self) -> impl Iterator<Item = Sampled<'_>> {
        let of_image = |image| Image::traces(image).map(move |(trace, nanos)| Sampled { image, trace, nanos });
        self.images.iter().flat_map(of_image)
    }
}

impl Image {
    fn traces(&self) -> impl Iterator<Item = (&Trace, i64)> {
        self.nanos.iter().map(|(trace, nanos)| (trace, *nanos))
    }
}

/// The samples with one stack.
#[derive(Clone, Copy)]
pub(crate) struct Sampled<'a> {
    pub(super) image: &'a Image,
    trace: &'a Trace,
    pub(crate) nanos: i64,
}

/// The code that ran at the moment of a sample.
pub(crate) enum Leaf<'a> {
    Kernel,
    File(&'a str),
    Generated(u64),
}

impl Sampled<'_> {
    pub(crate) fn thread(&self) -> u32 {
        self.trace.thread
    }

    pub(crate) fn leaf(&self) -> Leaf<'_> {
        self.frames().next().unwrap_or(Leaf::Kernel)
    }

    /// Returns the code of each frame, the leaf first.
    pub(crate) fn frames(&self) -> impl Iterator<Item = Leaf<'_>> {
        self.trace.addresses.iter().map(|address| match *address {
            KERNEL => Leaf::Kernel,
            address => self.image.mapping(address).map_or(Leaf::Generated(address), |it| Leaf::File(&it.path)),
        })
    }
}

/// Returns the stack of each sample, the leaf first.
pub(crate) fn stacks_of(samples: &[Sampled<'_>], binaries: &Binaries, wanted: Quality) -> Vec<Vec<Arc<Location>>> {
    let mut stacks = Vec::new();
    for of_image in samples.chunk_by(|a, b| ptr::eq(a.image, b.image)) {
        let image = of_image[0].image;
        let unnamed = Location::named(match image.runtime {
            _ if !image.has_generated_code => frames::UNKNOWN,
            Runtime::Jvm => frames::JAVA_CODE,
            _ => frames::GENERATED_CODE,
        });
        let locations = locations(of_image, binaries, wanted);
        for sample @ Sampled { trace, .. } in of_image {
            let mut stack: Vec<_> = trace.addresses.iter().map(|it| locations.get(it).unwrap_or(&unnamed)).collect();
            // The stack ends at the first frame of Java. If a map has named that, its unknown callers need a frame.
            if image.runtime == Runtime::Jvm && matches!(sample.frames().last(), Some(Leaf::Generated(_))) {
                stack.push(&unnamed);
            }
            stack.dedup_by(|a, b| Arc::ptr_eq(a, &unnamed) && Arc::ptr_eq(b, &unnamed));
            stack.extend(stack.is_empty().then_some(&unnamed));
            let root = trace.is_cut.then(|| Location::named(frames::TRUNCATED));
            stacks.push(stack.into_iter().cloned().chain(root).collect());
        }
    }
    stacks
}

/// The samples have the same image. Generated code without a name has no location.
fn locations(samples: &[Sampled<'_>], binaries: &Binaries, wanted: Quality) -> HashMap<u64, Arc<Location>> {
    let image = samples[0].image;
    let mut addresses: Vec<u64> = samples.iter().flat_map(|sample| &sample.trace.addresses).copied().collect();
    addresses.sort_unstable();
    addresses.dedup();
    let mut found = image.map.as_ref().map(|map| map::names(map, &addresses)).unwrap_or_default();
    found.insert(KERNEL, Location::named(frames::KERNEL));
    let mut chunk = None;
    for address in addresses {
        if let Some(mapping) = image.mapping(address) {
            found.entry(address).or_insert_with(|| binaries.locate(mapping, address, wanted, &mut chunk));
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn the_callers_of_java_code_are_one_frame_also_if_a_map_names_that_code() {
        let mut map = tempfile::tempfile().unwrap();
        writeln!(map, "0x1000 0x100 Interpreter").unwrap();
        let image = Image { runtime: Runtime::Jvm, has_generated_code: true, map: Some(map.into()), ..Image::new(1) };
        let stack_at = |address: u64| {
            let trace = Trace { thread: 1, addresses: vec![KERNEL, address], is_cut: false };
            let sample = Sampled { image: &image, trace: &trace, nanos: 1 };
            stacks_of(&[sample], &Binaries::new(std::env::temp_dir()), Quality::GoTable).remove(0)
        };
        assert_eq!(stack_at(0x1010), [frames::KERNEL, "Interpreter", frames::JAVA_CODE].map(Location::named));
        assert_eq!(stack_at(0x2000), [frames::KERNEL, frames::JAVA_CODE].map(Location::named));
    }
}
