//! Takes and reads thread dumps.

use std::collections::HashMap;
use std::sync::Arc;

use flamestore_clock::Rng;
use flamestore_formats::pool_of;
use flamestore_model::senders::THREAD_POOL_LABEL;

use crate::jvm::Jvm;
use crate::problem::Problem;
use crate::stacks::{Location, Row, Stacks};

const MAX_KNOWN_FRAMES: usize = 50_000;
/// The starts of the names of the JVM's own threads with Java frames. They would outweigh a small program.
const OWN_THREADS: [&str; 6] =
    ["Reference Handler", "Finalizer", "Common-Cleaner", "Attach Listener", "JFR ", "VirtualThread-un"];
const SIGNS_OF_VIRTUAL_THREADS: [&str; 2] = ["\n\"VirtualThread-un", "Carrying virtual thread"];
/// The leaf of a thread that carries a virtual one, which has an entry of its own.
const CARRIER: &str = "jdk/internal/vm/Continuation.run";

/// By their texts in a dump. A hidden frame has no location.
type KnownFrames = HashMap<String, Option<Arc<Location>>>;

#[derive(Default)]
pub(super) struct Dumper {
    has_virtual_threads: bool,
    known: KnownFrames,
}

impl Dumper {
    /// Returns the number of threads with each stack.
    pub(super) fn dump(&mut self, jvm: &Jvm, rng: &dyn Rng) -> Result<Stacks, Problem> {
        if !self.has_virtual_threads {
            let text = jvm.command("Thread.print")?;
            self.has_virtual_threads = SIGNS_OF_VIRTUAL_THREADS.iter().any(|sign| text.contains(sign));
            if !self.has_virtual_threads {
                return Ok(read(&text, &mut self.known));
            }
        }
        // Only this command lists virtual threads that wait. It needs a file, and allocates in the heap of the program.
        let name = format!("flamestore-{:016x}.threads", rng.next_u64());
        let answer = jvm.command(&format!("Thread.dump_to_file /tmp/{name}"));
        let file = jvm.take_file(&name).map_err(|error| Problem::io("read the thread dump of the JVM", &error));
        let bytes = answer.and(file)?;
        Ok(read(&String::from_utf8_lossy(&bytes), &mut self.known))
    }
}

/// Returns the number of the program's threads in a thread dump.
pub fn dumped_threads(dump: &str) -> i64 {
    read(dump, &mut KnownFrames::new()).rows.values().flatten().sum()
}

fn read(dump: &str, known: &mut KnownFrames) -> Stacks {
    if known.len() > MAX_KNOWN_FRAMES {
        known.clear();
    }
    let mut threads = Stacks::wall();
    // The report of deadlocks, after this line, repeats stacks.
    for entry in dump.split("\n\n").take_while(|entry| !entry.starts_with("JNI global ref")) {
        let mut lines = entry.lines();
        let Some(name) = lines.next().and_then(thread_name) else { continue };
        if OWN_THREADS.iter().any(|start| name.starts_with(start)) {
            continue;
        }
        let mut stack = Vec::new();
        for frame in lines.filter_map(frame_text) {
            stack.extend(known.entry(frame.to_owned()).or_insert_with(|| location(frame)).clone());
        }
        if stack.first().is_some_and(|leaf: &Arc<Location>| !leaf.is(CARRIER)) {
            threads.add_row(Row { stack, labels: vec![(THREAD_POOL_LABEL.to_owned(), pool_of(name))] }, &[1]);
        }
    }
    threads
}

fn thread_name(header: &str) -> Option<&str> {
    Some(header.split_once('"')?.1.rsplit_once('"')?.0)
}

/// Before JDK 25, the frames in a file have only an indentation.
fn frame_text(line: &str) -> Option<&str> {
    line.trim_start().strip_prefix("at ").or_else(|| line.strip_prefix("      "))
}

/// Gives `java.base/java.lang.Thread.run(Thread.java:840)` the name that it has in a flight recording.
fn location(frame: &str) -> Option<Arc<Location>> {
    let (function, place) = frame.strip_suffix(')')?.rsplit_once('(')?;
    // Only one kind of dump has the hidden classes.
    if function.contains("/0x") || function.contains("$$Lambda") {
        return None;
    }
    let (class, method) = function.rsplit('/').next()?.rsplit_once('.')?;
    let class = class.replace('.', "/");
    let name = format!("{}.{method}", flamestore_model::frame::fold_generated_name(&class));
    let line = place.rsplit_once(':').and_then(|(_, line)| line.parse().ok());
    Some(Location::new(&name, "", line.unwrap_or(0)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const PRINTED: &str = r#"Full thread dump OpenJDK 64-Bit Server VM (17.0.15+6 mixed mode, sharing):

"web-1" #13 prio=5 os_prio=0 nid=0x293a in Object.wait()
   java.lang.Thread.State: WAITING (on object monitor)
    at java.lang.Object.wait(java.base@17.0.15/Native Method)
    - waiting on <0x000000069ec02f40> (a java.lang.Object)
    at shop.Cart$$Lambda$1/0x00007f0c34000a08.run(Unknown Source)
    at shop.Cart.pay(Cart.java:7)

"Finalizer" #3 daemon prio=8
    at java.lang.Object.wait(java.base@17.0.15/Native Method)

"VM Thread" os_prio=0 runnable

JNI global refs: 4, weak refs: 0

"web-1":
    at shop.Cart.pay(Cart.java:7)
"#;
    const FILE: &str = r#"25.0.3+9-LTS

#24 "web-1" virtual WAITING
    at java.base/java.lang.Object.wait(Native Method)
    at shop.Cart.pay(Cart.java:7)

#27 "ForkJoinPool-1-worker-2" RUNNABLE
    at java.base/jdk.internal.vm.Continuation.run(Continuation.java:251)
"#;

    #[test]
    fn each_kind_of_dump_has_each_thread_of_the_program_once() {
        let row = Row {
            stack: vec![Location::named("java/lang/Object.wait"), Location::new("shop/Cart.pay", "", 7)],
            labels: vec![(THREAD_POOL_LABEL.to_owned(), "web".to_owned())],
        };
        let wanted = HashMap::from([(row, vec![1_i64])]);
        let older_file = FILE.replace("    at ", "      ");
        for dump in [PRINTED, FILE, older_file.as_str()] {
            assert_eq!(read(dump, &mut KnownFrames::new()).rows, wanted, "{dump}");
        }
    }
}
