//! The output of a command: standard output, or a file that appears only when it is complete.

use std::fs::{self, File};
use std::io::{self, BufWriter, IsTerminal, Write};
use std::path::{Path, PathBuf};

use crate::columns::escaped;
use crate::failure::Failure;

/// An open output. A file is deleted on drop unless [`Output::finish`] was called.
pub(crate) struct Output {
    writer: Box<dyn Write>,
    /// Path of the temporary file, and the final path.
    part: Option<(PathBuf, PathBuf)>,
    /// The only control characters that are written as they are. `None` if the output is no terminal.
    controls: Option<&'static [char]>,
}

impl Output {
    /// Opens a file, or the standard output if `path` is `None`.
    pub(crate) fn open(path: Option<&Path>) -> Result<Output, Failure> {
        let Some(path) = path else {
            let controls = io::stdout().is_terminal().then_some(&['\n', '\t'][..]);
            return Ok(Output { writer: Box::new(BufWriter::new(io::stdout().lock())), part: None, controls });
        };
        let named = |e: io::Error| Failure::file(&path.display().to_string(), &e);
        // Pipes and devices must be written directly, because they cannot be replaced by renaming a file.
        let is_special = fs::metadata(path).is_ok_and(|m| !m.is_file());
        let part = (!is_special).then(|| (part_path(path), path.to_owned()));
        let open = part.as_ref().map_or(path, |(part, _)| part);
        let file = if is_special { File::options().write(true).open(open) } else { File::create(open) };
        Ok(Output { writer: Box::new(BufWriter::new(file.map_err(named)?)), part, controls: None })
    }

    /// Like [`Output::open`], for text with colours. Its names must have passed [`crate::columns::plain`].
    pub(crate) fn open_painted(path: Option<&Path>) -> Result<Output, Failure> {
        let mut out = Output::open(path)?;
        out.controls = out.controls.and(Some(&['\n', '\t', '\x1b']));
        Ok(out)
    }

    /// Like [`Output::open`], but fails if binary data would be written to a terminal.
    pub(crate) fn open_binary(path: Option<&Path>, what: &str) -> Result<Output, Failure> {
        if path.is_none() && io::stdout().is_terminal() {
            return Err(Failure::usage(format!("{what} is binary: write it to a file with --file, or to a pipe")));
        }
        Output::open(path)
    }

    /// Flushes the output, and renames the temporary file.
    pub(crate) fn finish(mut self) -> Result<(), Failure> {
        self.writer.flush()?;
        if let Some((part, path)) = self.part.take() {
            fs::rename(&part, &path).map_err(|e| Failure::file(&path.display().to_string(), &e))?;
        }
        Ok(())
    }
}

impl Write for Output {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let Some(controls) = self.controls else { return self.writer.write(bytes) };
        // Text is written in whole characters.
        self.writer.write_all(escaped(&String::from_utf8_lossy(bytes), controls).as_bytes())?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.writer.flush()
    }
}

impl Drop for Output {
    fn drop(&mut self) {
        if let Some((part, _)) = &self.part {
            // An error is ignored, because the command has already failed.
            let _ = fs::remove_file(part);
        }
    }
}

fn part_path(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(".part");
    name.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_appears_only_when_it_is_whole() {
        let dir = std::env::temp_dir().join(format!("flamectl-output-{}", std::process::id()));
        fs::create_dir_all(&dir).unwrap();
        let path = dir.join("x.pb.gz");
        let mut given_up = Output::open(Some(&path)).unwrap();
        given_up.write_all(b"half").unwrap();
        drop(given_up);
        assert_eq!(fs::read_dir(&dir).unwrap().count(), 0);
        let mut finished = Output::open(Some(&path)).unwrap();
        finished.write_all(b"whole").unwrap();
        finished.finish().unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"whole");
        fs::remove_dir_all(&dir).unwrap();
    }

    #[test]
    fn a_terminal_gets_control_characters_as_escapes() {
        let (mut terminal, writer) = io::pipe().unwrap();
        let mut out = Output { writer: Box::new(writer), part: None, controls: Some(&['\n']) };
        writeln!(out, "ä\x1b[2J\r\u{9b}\u{202e}").unwrap();
        out.finish().unwrap();
        assert_eq!(io::read_to_string(&mut terminal).unwrap(), "ä\\u001b[2J\\u000d\\u009b\\u202e\n");
    }
}
