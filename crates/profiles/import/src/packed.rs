//! Two of Parquet's encodings of numbers. The symbols of v2 have the first one without a page around it.

use flamestore_model::Fault;

use crate::cursor::{Cursor, zigzag};
use crate::damaged;

/// Appends the `count` numbers of a stream in `DELTA_BINARY_PACKED`.
pub(crate) fn delta(input: &mut Cursor<'_>, count: usize, out: &mut Vec<i64>) -> Result<(), Fault> {
    if count == 0 {
        return Ok(());
    }
    let (block, miniblocks, total, mut value) =
        (input.varint()?, input.varint()?, input.varint()?, zigzag(input.varint()?));
    let miniblock = block.checked_div(miniblocks).filter(|size| (8..=1 << 16).contains(size) && size % 8 == 0);
    let Some(miniblock) = miniblock.filter(|_| total == count as u64) else {
        return Err(damaged("a column of numbers has a wrong header"));
    };
    let end = out.len() + count;
    out.push(value);
    while out.len() < end {
        let (least, widths) = (zigzag(input.varint()?), input.take(miniblocks)?);
        for width in widths {
            let wanted = (end - out.len()).min(miniblock as usize);
            if wanted > 0 {
                // The last miniblock can lack its padding.
                let bytes = (miniblock / 8 * u64::from(*width)).min(input.0.len() as u64);
                unpack(input.take(bytes)?, *width, wanted, |difference| {
                    value = value.wrapping_add(least).wrapping_add(difference as i64);
                    out.push(value);
                })?;
            }
        }
    }
    Ok(())
}

/// Visits `count` numbers in the hybrid of runs and packed bits.
pub(crate) fn runs(
    mut input: Cursor<'_>,
    width: u8,
    mut count: usize,
    mut visit: impl FnMut(u64),
) -> Result<(), Fault> {
    while count > 0 {
        let header = input.varint()?;
        let (length, is_packed) = (header >> 1, header & 1 == 1);
        let wanted = length.saturating_mul(if is_packed { 8 } else { 1 }).min(count as u64) as usize;
        if is_packed {
            let bytes = length.saturating_mul(width.into()).min(input.0.len() as u64);
            unpack(input.take(bytes)?, width, wanted, &mut visit)?;
        } else {
            let value = input.little(width.div_ceil(8).into())?;
            (0..wanted).for_each(|_| visit(value));
        }
        count -= wanted;
    }
    Ok(())
}

/// Visits numbers of `width` bits, the lowest bits first.
pub(crate) fn unpack(bytes: &[u8], width: u8, count: usize, mut visit: impl FnMut(u64)) -> Result<(), Fault> {
    if width > 64 || count * usize::from(width) > bytes.len() * 8 {
        return Err(damaged("a column of numbers is cut off"));
    }
    let (mut bytes, mut buffer, mut bits) = (bytes.iter(), 0u128, 0);
    for _ in 0..count {
        while bits < width {
            buffer |= u128::from(bytes.next().copied().unwrap_or(0)) << bits;
            bits += 8;
        }
        visit((buffer & ((1 << width) - 1)) as u64);
        (buffer, bits) = (buffer >> width, bits - width);
    }
    Ok(())
}
