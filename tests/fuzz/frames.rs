//! The names and paths of frames, which queries take apart.

use std::hint::black_box;

use flamestore_model::frame::{self, Frame, FunctionInFile, FunctionLabels, OwnCode, ProfiledProgram, RuntimeWork};

/// Each line has the name, the file and the binary of a frame, separated by tabs. No text may cause a panic.
pub(super) fn classify(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    let frames: Vec<Frame<'_>> = text.lines().map(parse).collect();
    let program = ProfiledProgram::of(frames.iter().map(|one| (*one, 1)));
    label(&frames);
    for alone in frames {
        for one in [alone, Frame { program: Some(&program), ..alone }] {
            black_box(one.origin(OwnCode { prefixes: &[], service: "shop" }));
        }
        let name = alone.name;
        black_box(frame::names_of(name));
        black_box(frame::selecting_name(name));
        black_box(frame::shown_name(name));
        black_box(frame::is_closure(name));
        black_box(frame::java_file(name));
        black_box(RuntimeWork::of(name));
        black_box(flamestore_model::frame::fold_generated_name(name));
    }
}

/// Labels the functions of two trees. The name of each frame also serves as the filter of a user.
fn label(frames: &[Frame<'_>]) {
    let files = Vec::from_iter(frames.iter().map(Frame::stable_file));
    let functions = Vec::from_iter(frames.iter().zip(&files).map(|(frame, file)| FunctionInFile {
        name: frame.name,
        file,
        library: frame.binary,
        kind: frame.origin(OwnCode::default()).kind,
    }));
    let mut labels = FunctionLabels::keeping(frames.first().map(|frame| frame.name));
    let (earlier, later) = functions.split_at(functions.len() / 2);
    labels.add(earlier);
    labels.add(later);
    for (frame, function) in frames.iter().zip(&functions) {
        let label = labels.label(function);
        black_box(labels.split(&label));
        for filter in [&*label, frames[0].name] {
            black_box(frame.is_selected_by(filter));
            black_box(frame.may_have_label(filter));
        }
    }
}

fn parse(line: &str) -> Frame<'_> {
    let mut fields = line.split('\t');
    let mut field = || fields.next().unwrap_or_default();
    Frame { name: field(), file: field(), binary: field(), ..Frame::default() }
}
