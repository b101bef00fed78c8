//! Names for the stubs of the PLT, such as `strlen@plt`.
//!
//! A stub jumps through a slot of the GOT, and the relocation of that slot names the function.

use std::collections::BTreeMap;
use std::ops::Range;

use flamestore_model::Fault;
use object::elf;

use crate::collector::Collector;
use crate::demangle::demangle;
use crate::elf::{Elf, Section};
use crate::sort::Layer;

/// Large libraries have a few ten thousand.
const MAX_STUBS: usize = 1 << 16;
/// The most bytes that are needed to recognise a stub.
const WINDOW_BYTES: usize = 24;

struct Stub {
    bytes: u64,
    slot: u64,
}

pub(crate) fn read(elf: &Elf<'_>, collector: &mut Collector<'_>) -> Result<(), Fault> {
    let mut by_slot: BTreeMap<u64, Range<u64>> = BTreeMap::new();
    for section in [".plt", ".plt.sec", ".plt.got"].into_iter().filter_map(|name| elf.section(name)) {
        find(elf, section, &mut by_slot)?;
    }
    if by_slot.is_empty() {
        return Ok(());
    }
    elf.visit_relocations(|slot, symbol| {
        let Some(addresses) = by_slot.remove(&slot) else { return Ok(()) };
        let name = elf.dynamic_symbol_name(symbol)?;
        if name.is_empty() {
            return Ok(());
        }
        let name = collector.store.text(&format!("{}@plt", demangle(&name)))?;
        collector.add_symbol(Layer::Symbol, addresses, name)
    })
}

fn find(elf: &Elf<'_>, section: &Section, by_slot: &mut BTreeMap<u64, Range<u64>>) -> Result<(), Fault> {
    let (data, mut offset) = (elf.data(section), 0);
    while offset < data.size() && by_slot.len() < MAX_STUBS {
        let (mut code, address) = ([0; WINDOW_BYTES], section.address.wrapping_add(offset));
        data.read_at(offset, &mut code[..(data.size() - offset).min(WINDOW_BYTES as u64) as usize])?;
        let (stub, step) = match elf.machine {
            machine if machine == elf::EM_X86_64.0 => (x86_64(&code, address, section.name == ".plt.got"), 8),
            machine if machine == elf::EM_AARCH64.0 => (arm64(&code, address), 4),
            _ => return Ok(()),
        };
        offset += stub.as_ref().map_or(step, |stub| stub.bytes);
        if let Some(Stub { bytes, slot }) = stub {
            by_slot.insert(slot, address..address.saturating_add(bytes));
        }
    }
    Ok(())
}

/// `endbr64; mov $index, %r11d; bnd jmp *slot(%rip)`, of which only the jump is always there.
fn x86_64(code: &[u8], address: u64, can_be_short: bool) -> Option<Stub> {
    let rest = code.strip_prefix(&[0xf3, 0x0f, 0x1e, 0xfa]).unwrap_or(code);
    let rest = if rest.starts_with(&[0x41, 0xbb]) { rest.get(6..)? } else { rest };
    let (distance, rest) =
        rest.strip_prefix(&[0xf2]).unwrap_or(rest).strip_prefix(&[0xff, 0x25])?.split_first_chunk()?;
    let length = (code.len() - rest.len()) as u64;
    let slot = address.wrapping_add(length).wrapping_add_signed(i32::from_le_bytes(*distance).into());
    Some(Stub { bytes: if can_be_short && length <= 8 { 8 } else { 16 }, slot })
}

/// `bti c; adrp x16, page; ldr x17, [x16, offset]; add; autia1716; br x17`, of which the first and the fifth are optional.
fn arm64(code: &[u8], address: u64) -> Option<Stub> {
    const BTI: u32 = 0xd503_245f;
    const BRANCH: u32 = 0xd61f_0220;
    let mut words = code.as_chunks().0.iter().map(|word| u32::from_le_bytes(*word)).zip(0..).peekable();
    words.next_if(|(word, _)| *word == BTI);
    let (adrp, at) = words.next().filter(|(word, _)| word & 0x9f00_001f == 0x9000_0010)?;
    let (ldr, _) = words.next().filter(|(word, _)| word & 0xffc0_03ff == 0xf940_0211)?;
    let (_, last) = words.find(|(word, _)| *word == BRANCH)?;
    let pages = (((adrp >> 5 << 2 | adrp >> 29 & 3) << 11) as i32) >> 11;
    let page = (address.wrapping_add(4 * at) & !0xfff).wrapping_add_signed(i64::from(pages) << 12);
    Some(Stub { bytes: 4 * (last + 1), slot: page.wrapping_add(u64::from(ldr >> 10 & 0xfff) * 8) })
}
