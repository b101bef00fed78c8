//! Recognises files that are uploaded by mistake.

const SIGNATURES: &[(&[u8], &str)] = &[
    (b"MZ", "it is a Windows program (PE)"),
    (b"Microsoft C/C++", "it is a Windows debug file (PDB)"),
    (b"\xcf\xfa\xed\xfe", "it is a macOS program (Mach-O)"),
    (b"\xce\xfa\xed\xfe", "it is a macOS program (Mach-O)"),
    (b"\xca\xfe\xba\xbe", "it is a universal macOS program (Mach-O) or a Java class"),
    (b"\0asm", "it is a WebAssembly module"),
    (b"\x1f\x8b", "it is compressed with gzip; decompress it first"),
    (b"\x28\xb5\x2f\xfd", "it is compressed with zstd; decompress it first"),
    (b"\xfd7zXZ", "it is compressed with xz; decompress it first"),
    (b"PK\x03\x04", "it is a zip archive; extract the program first"),
    (b"!<arch>\n", "it is a static library or a Debian package; use the linked program"),
    (b"\xed\xab\xee\xdb", "it is an RPM package; extract the program first"),
    (b"version https://git-lfs", "it is a Git LFS pointer; run `git lfs pull` first"),
    (b"#!", "it is a script; use the program that it starts"),
];

/// Describes a file by its first bytes.
pub(super) fn describe(start: &[u8]) -> &'static str {
    match SIGNATURES.iter().find(|(signature, _)| start.starts_with(signature)) {
        Some((_, description)) => description,
        None if start.is_empty() => "it is empty",
        None if start.iter().all(|byte| byte.is_ascii_graphic() || byte.is_ascii_whitespace()) => "it is text",
        None => "its format is unknown",
    }
}
