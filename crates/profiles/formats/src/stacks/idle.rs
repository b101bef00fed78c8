//! Removes the samples of idle cores. A recording of a whole machine has them as the kernel's task `swapper`.

use super::{Stacks, name_of};

/// Returns whether a command is the idle task. Collapsed text can have its core or its id too.
pub(crate) fn is_idle_task(command: &[u8]) -> bool {
    command.strip_prefix(b"swapper").is_some_and(|rest| rest.iter().all(|c| c.is_ascii_digit() || b"/-".contains(c)))
}

impl Stacks {
    /// Returns the removed value. The kernel handles network packets and timers in that task too, and that work stays.
    pub(crate) fn remove_idle_task(&mut self) -> i64 {
        let Stacks { text, ends, nodes, .. } = self;
        let mut is_idle = vec![false; nodes.len()];
        let mut removed = 0_i64;
        for (at, node) in nodes.iter_mut().enumerate() {
            let name = || name_of(text, ends, node.frame);
            is_idle[at] = match node.depth {
                0 => false,
                1 => is_idle_task(name()),
                _ => is_idle[node.parent as usize] && memchr::memmem::find(name(), b"softirq").is_none(),
            };
            if is_idle[at] {
                removed = removed.saturating_add(std::mem::take(&mut node.value));
            }
        }
        removed
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::{ingest_text, sum};

    #[test]
    fn idle_cores_are_no_cpu_time_but_their_interrupts_are() {
        let text =
            "shop;main 100\nswapper/3;do_idle;halt 300\nswapper;do_idle;__do_softirq;net_rx 5\nswapperd;main 1\n";
        let of_cpu = ingest_text("a.cpu", "folded", text).unwrap();
        assert_eq!((sum(&of_cpu.profiles[0]), of_cpu.notes.idle_millis), (1_060_000_000, 3_000));
        assert_eq!(sum(&ingest_text("a.wall", "folded", text).unwrap().profiles[0]), 4_060_000_000);
    }
}
