//! Writes the stacks of this process as pprof.

use flamestore_pprof::encode::PprofWriter;

/// One line of a stack. Frames with equal parts become one location.
#[derive(Debug, Clone)]
pub(super) struct Frame {
    pub function: String,
    pub file: String,
    pub line: u32,
    pub address: u64,
}

/// Adds a sample; the leaf comes first.
pub(super) fn add_sample(out: &mut PprofWriter, stack: &[Frame], values: &[i64]) {
    let location = |frame: &Frame| {
        let (name, file) = (out.string(&frame.function), out.string(&frame.file));
        let function = out.function(name, name, file, 0);
        out.location(0, frame.address, &[(function, i64::from(frame.line))], false)
    };
    let locations: Vec<u64> = stack.iter().map(location).collect();
    out.sample(&locations, values, &[]);
}

/// Returns the gzipped file.
pub(super) fn finish(mut out: PprofWriter, time_nanos: i64, duration_nanos: i64) -> Vec<u8> {
    out.time_nanos(time_nanos);
    out.duration_nanos(duration_nanos);
    flamestore_codec::gzip::deflate(&out.finish())
}
