//! `cargo xtask dist`: writes a release to `target/dist`.
//!
//! It consists of an archive with stripped programs, man pages, completions and the manual, a folder to build an image
//! without a compiler, and checksums. The same sources, compiler and `SOURCE_DATE_EPOCH` produce the same bytes.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Component, Path, PathBuf};

use crate::shell::{Failure, cargo, output, root, run, target_dir};
use crate::{notices, ui};

/// Possible paths of the CA certificates. The image gets the first that exists.
const CERTIFICATES: [&str; 3] =
    ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/cert.pem"];
const COMPLETIONS: [(&str, &str); 3] = [
    ("bash", "share/bash-completion/completions/flamectl"),
    ("zsh", "share/zsh/site-functions/_flamectl"),
    ("fish", "share/fish/vendor_completions.d/flamectl.fish"),
];
const NOTICES: &str = "share/doc/flamestore/THIRD-PARTY-NOTICES";
/// Text of the `COPY` commands in `deploy/docker/Dockerfile` that refers to its build stage.
const BUILD_STAGE: &str = "--from=build ";
const BUILD_FOLDER: &str = "/src/target/dist/image/";

/// Flags: `--binaries DIR` uses compiled programs, `--out DIR` writes to another folder, `--only image`
/// leaves out the archive.
pub(crate) fn dist(flags: &[&str]) -> Result<(), Failure> {
    let mut binaries = None;
    let mut out = target_dir().join("dist");
    let mut has_archive = true;
    for pair in flags.chunks(2) {
        match pair {
            ["--binaries", dir] => binaries = Some(PathBuf::from(dir)),
            ["--out", dir] => out = PathBuf::from(dir),
            ["--only", "image"] => has_archive = false,
            _ => {
                return Err(Failure(format!(
                    "the flags of dist are --binaries DIR, --out DIR and --only image, not {}",
                    pair.join(" ")
                )));
            }
        }
    }
    let programs = Programs::find()?;
    let binaries = match binaries {
        Some(dir) => dir,
        None => {
            ui::build()?;
            // With other compiler flags, Cargo would overwrite the build of `cargo xtask run`.
            let build_dir = text(&target_dir().join("dist-build"));
            let flags = format!("build.rustflags = {:?}", without_paths()?);
            // Environment variables override this setting.
            let revision = format!("env.FLAMESTORE_REVISION = {:?}", revision());
            let settings = ["env.FLAMESTORE_REQUIRE_UI = \"1\"", &revision, &flags];
            let settings = settings.into_iter().chain(page_size(std::env::consts::ARCH));
            let settings = settings.flat_map(|setting| ["--config", setting]);
            let packages = programs.packages.iter().flat_map(|name| ["--package", name]);
            let build = ["build", "--release", "--locked", "--target-dir", &build_dir];
            cargo(&build.into_iter().chain(settings).chain(packages).collect::<Vec<_>>())?;
            Path::new(&build_dir).join("release")
        }
    };
    if out.exists() {
        fs::remove_dir_all(&out)?;
    }
    fs::create_dir_all(&out)?;
    let name = format!("flamestore-{}-{}-linux", env!("CARGO_PKG_VERSION"), std::env::consts::ARCH);
    let tree = out.join(&name);
    fill_tree(&tree, &binaries, &programs.names)?;
    write(&tree.join(NOTICES), notices::collect(&programs.packages)?)?;
    fill_image(&out.join("image"), &tree)?;
    if !has_archive {
        return Ok(fs::remove_dir_all(&tree)?);
    }
    copy_manual(&root(), &tree.join("share/doc/flamestore"))?;
    let archive = format!("{name}.tar.gz");
    pack(&out, &name, &archive)?;
    fs::remove_dir_all(&tree)?;
    let sums = output(Path::new("sh"), &["-c", "cd \"$0\" && sha256sum -- \"$1\"", &text(&out), &archive])?;
    fs::write(out.join("SHA256SUMS"), sums)?;
    println!("{}", out.join(archive).display());
    Ok(())
}

/// Returns the Cargo setting for the page size of jemalloc, which otherwise takes that of the build machine and aborts
/// on a kernel with larger pages. Kernels for arm64 have pages of up to 64 KiB.
fn page_size(arch: &str) -> Option<&'static str> {
    (arch == "aarch64").then_some("env.JEMALLOC_SYS_WITH_LG_PAGE = \"16\"")
}

/// Returns the commit, with `-dirty` if files were changed, or `unknown` outside of a repository.
fn revision() -> String {
    let commit = output(Path::new("git"), &["describe", "--always", "--dirty", "--abbrev=40", "--exclude=*"]);
    commit.map_or_else(|_| "unknown".into(), |commit| commit.trim().to_owned())
}

/// Returns rustc flags that remove the paths of this machine from the programs.
fn without_paths() -> Result<[String; 3], Failure> {
    let cargo_home = match std::env::var_os("CARGO_HOME") {
        Some(dir) => PathBuf::from(dir),
        None => std::env::home_dir()
            .ok_or_else(|| Failure("there is no home directory: set CARGO_HOME".into()))?
            .join(".cargo"),
    };
    let replace = |dir: &Path, name: &str| format!("--remap-path-prefix={}={name}", dir.display());
    // If several prefixes match, rustc uses the last one.
    Ok([
        replace(&cargo_home, "/cargo"),
        replace(&root().canonicalize()?, "/src"),
        replace(&target_dir(), "/src/target"),
    ])
}

/// The packages in `services` that have programs, and the names of the programs.
struct Programs {
    packages: Vec<String>,
    names: Vec<String>,
}

impl Programs {
    /// A package with `src/main.rs` has a program with the same name, and one for each file in `src/bin`.
    fn find() -> Result<Programs, Failure> {
        let mut packages = Vec::new();
        let mut names = Vec::new();
        for service in fs::read_dir(root().join("services"))? {
            let service = service?.path();
            if !service.join("src/main.rs").exists() {
                continue;
            }
            let manifest = fs::read_to_string(service.join("Cargo.toml"))?;
            let name = manifest.lines().find_map(|line| line.strip_prefix("name = \"")?.strip_suffix('"'));
            let name = name.ok_or_else(|| Failure(format!("{} has no package name", service.display())))?;
            packages.push(name.to_owned());
            names.push(name.to_owned());
            let more = service.join("src/bin");
            if more.is_dir() {
                for file in fs::read_dir(more)? {
                    names.extend(file?.path().file_stem().map(|stem| stem.to_string_lossy().into_owned()));
                }
            }
        }
        packages.sort();
        names.sort();
        Ok(Programs { packages, names })
    }
}

/// Writes the files of the archive, laid out for `/usr/local`.
fn fill_tree(tree: &Path, binaries: &Path, programs: &[String]) -> Result<(), Failure> {
    fs::create_dir_all(tree.join("bin"))?;
    for program in programs {
        let from = binaries.join(program);
        let to = tree.join("bin").join(program);
        // Keeps function names, which the profiles of the server itself need.
        run(Path::new("strip"), &["--strip-debug", "-o", &text(&to), &text(&from)])?;
    }
    let flamectl = tree.join("bin/flamectl");
    let man = tree.join("share/man/man1");
    output(&flamectl, &["man", "--dir", &text(&man)])?;
    fs::write(man.join("flamestore.1"), man_page(&output(&tree.join("bin/flamestore"), &["-help"])?))?;
    for (shell, path) in COMPLETIONS {
        write(&tree.join(path), output(&flamectl, &["completions", shell])?)?;
    }
    for (from, to) in [
        ("LICENSE", "share/doc/flamestore/LICENSE"),
        ("deploy/systemd/flamestore.service", "lib/systemd/system/flamestore.service"),
        ("deploy/systemd/flamestore.yaml", "share/doc/flamestore/flamestore.yaml"),
    ] {
        write(&tree.join(to), fs::read_to_string(root().join(from))?)?;
    }
    Ok(())
}

/// Copies the README, and the pages, pictures, alert rules and dashboards that its links lead to, directly or through
/// other pages. They keep their paths, so the links between them work.
fn copy_manual(repository: &Path, to: &Path) -> Result<(), Failure> {
    let mut copied = BTreeSet::new();
    let mut pending = vec![PathBuf::from("README.md")];
    while let Some(path) = pending.pop() {
        if !copied.insert(path.clone()) {
            continue;
        }
        let source = repository.join(&path);
        if source.is_dir() {
            for entry in fs::read_dir(&source)? {
                pending.push(path.join(entry?.file_name()));
            }
        } else if is_page(&path) {
            let page = for_archive(&fs::read_to_string(&source)?, |target| {
                let linked = resolve(&path, target);
                // The build context of the image lacks some folders.
                if is_in_manual(&linked) && repository.join(&linked).exists() {
                    pending.push(linked);
                    return None;
                }
                Some(linked)
            });
            write(&to.join(&path), page)?;
        } else {
            write(&to.join(&path), fs::read(&source)?)?;
        }
    }
    Ok(())
}

fn is_page(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "md")
}

fn is_in_manual(path: &Path) -> bool {
    let folders = ["docs", "deploy/prometheus", "deploy/grafana"];
    is_page(path) || folders.iter().any(|folder| path.starts_with(folder)) || path == Path::new("LICENSE")
}

/// Returns the path in the repository of the file that a relative link of a page leads to.
fn resolve(page: &Path, target: &str) -> PathBuf {
    let mut path = page.parent().map(Path::to_owned).unwrap_or_default();
    for component in Path::new(target).components() {
        match component {
            Component::ParentDir => _ = path.pop(),
            Component::Normal(name) => path.push(name),
            _ => {}
        }
    }
    path
}

/// Returns a page without the links that would be broken in the archive. `left_out` gets the file of each relative
/// link and picture. If it returns a path, the link is replaced by its text and that path.
fn for_archive(page: &str, mut left_out: impl FnMut(&str) -> Option<PathBuf>) -> String {
    let mut result = String::new();
    for (index, part) in page.split("```").enumerate() {
        if index > 0 {
            result.push_str("```");
        }
        let is_code = index % 2 == 1;
        if is_code {
            result.push_str(part);
            continue;
        }
        for picture in part.split("<img src=\"").skip(1) {
            if let Some(file) = picture.split('"').next().and_then(linked_file) {
                left_out(file);
            }
        }
        let mut rest = part;
        while let Some((before, link)) = rest.split_once("](")
            && let Some((target, after)) = link.split_once(')')
        {
            match (linked_file(target).and_then(&mut left_out), before.rsplit_once('[')) {
                (Some(path), Some((before, text))) => {
                    result.push_str(&format!("{before}{text} (`{}` in the repository)", path.display()));
                }
                _ => result.push_str(&format!("{before}]({target})")),
            }
            rest = after;
        }
        result.push_str(rest);
    }
    result
}

/// Returns the target of a link without its anchor. Returns `None` for a URL and for a link within the page.
fn linked_file(target: &str) -> Option<&str> {
    target.split('#').next().filter(|file| !file.is_empty() && !file.contains(':'))
}

/// Formats the help text of the server as a man page.
fn man_page(help: &str) -> String {
    let mut page = format!(
        ".TH FLAMESTORE 1 \"\" \"flamestore {}\"\n.SH NAME\nflamestore \\- a continuous-profiling database\n\
         .SH SYNOPSIS\n.B flamestore\n[\\-config.file=\\fIFILE\\fR] [\\-\\fIFLAG\\fR=\\fIVALUE\\fR ...]\n\
         .SH DESCRIPTION\n.nf\n",
        env!("CARGO_PKG_VERSION")
    );
    for line in help.lines() {
        // troff interprets a dot or a quote at the start of a line as a request.
        page.push_str("\\&");
        page.push_str(&line.replace('\\', "\\e").replace('-', "\\-"));
        page.push('\n');
    }
    page.push_str(".fi\n.SH SEE ALSO\n.BR flamectl (1)\n");
    page
}

/// Writes the folder to build the image from: its file system, and the last stage of `deploy/docker/Dockerfile`.
fn fill_image(image: &Path, tree: &Path) -> Result<(), Failure> {
    let files = image.join("root");
    let bin = files.join("usr/bin");
    fs::create_dir_all(&bin)?;
    let mut libraries = BTreeSet::new();
    for program in fs::read_dir(tree.join("bin"))? {
        let program = program?;
        fs::hard_link(program.path(), bin.join(program.file_name()))?;
        libraries.extend(libraries_of(&output(Path::new("ldd"), &[&text(&program.path())])?));
    }
    for library in libraries {
        let to = files.join(library.trim_start_matches('/'));
        fs::create_dir_all(to.parent().unwrap_or(&files))?;
        fs::copy(&library, to)?;
    }
    for file in ["share/doc/flamestore/LICENSE", NOTICES] {
        write(&files.join("usr").join(file), fs::read_to_string(tree.join(file))?)?;
    }
    // Compose files and charts for Grafana Pyroscope use this entry point.
    symlink("flamestore", bin.join("pyroscope"))?;
    let certificates = CERTIFICATES.iter().find(|path| Path::new(path).exists());
    let certificates = certificates.ok_or_else(|| Failure("no CA certificates: install ca-certificates".into()))?;
    write(&files.join("etc/ssl/certs/ca-certificates.crt"), fs::read_to_string(certificates)?)?;
    write(&files.join("etc/passwd"), "flamestore:x:10001:10001::/data:/sbin/nologin\n")?;
    write(&files.join("etc/group"), "flamestore:x:10001:\n")?;
    write(&files.join("etc/nsswitch.conf"), "hosts: files dns\n")?;
    write(&files.join("etc/pyroscope/config.yaml"), fs::read_to_string(root().join("deploy/docker/config.yaml"))?)?;
    fs::create_dir_all(image.join("data"))?;
    let dockerfile = fs::read_to_string(root().join("deploy/docker/Dockerfile"))?;
    let last = dockerfile.rfind("FROM scratch").ok_or_else(|| Failure("the Dockerfile has no last stage".into()))?;
    write(&image.join("Dockerfile"), dockerfile[last..].replace(BUILD_STAGE, "").replace(BUILD_FOLDER, ""))
}

/// Returns the paths in the output of `ldd`: `libc.so.6 => /lib/libc.so.6 (0x…)`, and the loader without an arrow.
fn libraries_of(ldd: &str) -> Vec<String> {
    let path = |line: &str| line.split_whitespace().find(|word| word.starts_with('/')).map(str::to_owned);
    ldd.lines().filter_map(path).collect()
}

/// Creates an archive that depends only on the names and contents of the files.
fn pack(out: &Path, name: &str, archive: &str) -> Result<(), Failure> {
    let time = match std::env::var("SOURCE_DATE_EPOCH") {
        Ok(time) => time,
        Err(_) => output(Path::new("git"), &["log", "-1", "--format=%ct"])?.trim().to_owned(),
    };
    let time = format!("--mtime=@{time}");
    let dir = text(out);
    let archive = text(&out.join(archive));
    let same = ["--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--format=gnu", "--mode=u+w,go-w"];
    let packed = ["--use-compress-program=gzip -n", "--directory", &dir, "--create", "--file", &archive, name];
    run(Path::new("tar"), &[&same[..], &[&time], &packed].concat())
}

fn write(path: &Path, content: impl AsRef<[u8]>) -> Result<(), Failure> {
    if let Some(folder) = path.parent() {
        fs::create_dir_all(folder)?;
    }
    fs::write(path, content)?;
    // The user of the image must be able to read the file, even if the umask is strict.
    fs::set_permissions(path, fs::Permissions::from_mode(0o644))?;
    Ok(())
}

fn text(path: &Path) -> String {
    path.display().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn libraries_are_found_with_and_without_an_arrow() {
        let ldd = "\tlinux-vdso.so.1 (0x00007fff)\n\tlibm.so.6 => /lib/x86_64-linux-gnu/libm.so.6 (0x00007f)\n\
                   \t/lib64/ld-linux-x86-64.so.2 (0x00007f)\n";
        assert_eq!(libraries_of(ldd), ["/lib/x86_64-linux-gnu/libm.so.6", "/lib64/ld-linux-x86-64.so.2"]);
    }

    #[test]
    fn builds_for_arm64_run_with_pages_of_up_to_64_kib() {
        assert_eq!(page_size("aarch64"), Some("env.JEMALLOC_SYS_WITH_LG_PAGE = \"16\""));
        assert_eq!(page_size("x86_64"), None);
    }

    #[test]
    fn the_manual_has_the_linked_pages_and_pictures_and_no_link_to_other_files() {
        let repository = tempfile::tempdir().unwrap();
        let guide = "[back](../README.md#top), [here](#top), [web](https://example.org), [reasons](adr/)\n\
                     <img src=\"small.png\">\n```\n[code](none.rs)\n```\n";
        for (path, content) in [
            ("README.md", "![picture](docs/large.png) [guide](docs/guide.md)"),
            ("docs/guide.md", guide),
            ("docs/adr/1.md", "See [`main`](../../src/main.rs) and [the\nchart](../../helm/README.md#values)."),
            ("docs/large.png", "large"),
            ("docs/small.png", "small"),
            ("docs/unlinked.md", ""),
            ("src/main.rs", ""),
        ] {
            write(&repository.path().join(path), content).unwrap();
        }
        let manual = tempfile::tempdir().unwrap();
        copy_manual(repository.path(), manual.path()).unwrap();

        let read = |path: &str| fs::read_to_string(manual.path().join(path)).ok();
        assert_eq!(read("docs/guide.md").unwrap(), guide);
        assert_eq!(
            read("docs/adr/1.md").unwrap(),
            "See `main` (`src/main.rs` in the repository) and the\nchart (`helm/README.md` in the repository)."
        );
        assert_eq!(read("docs/large.png").unwrap(), "large");
        assert_eq!(read("docs/small.png").unwrap(), "small");
        assert_eq!(read("docs/unlinked.md"), None);
        assert_eq!(read("src/main.rs"), None);
    }

    #[test]
    fn help_lines_stay_text_in_the_man_page() {
        let page = man_page(".TH x\n-target=all \\ 'y'");
        assert!(page.contains("\n\\&.TH x\n\\&\\-target=all \\e 'y'\n"), "{page}");
    }
}
