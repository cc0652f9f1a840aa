//! Zip and tar files, and files beside the verified directory.

use std::fs;
use std::io::{self, Read, Write as _};
use std::path::Path;

use flate2::Compression;
use flate2::write::{DeflateEncoder, GzEncoder};
use rawzip::path::EntryPath;
use rawzip::{CompressionMethod, ZipArchiveWriter};
use tar::EntryType;
use tempfile::TempDir;

use crate::support::command::{run, text};
use crate::support::evidence::Sample;
use crate::support::ledger_builder::{archive_of, root_key};
use crate::support::report::expect;

type Files = Vec<(String, Vec<u8>)>;

fn zip(files: &Files) -> Vec<u8> {
    let mut archive = ZipArchiveWriter::new(Vec::new());
    for (name, bytes) in files {
        let file =
            archive.new_file(EntryPath::verbatim(name.as_bytes())).compression_method(CompressionMethod::DEFLATE);
        let file = if name.ends_with("link") { file.unix_permissions(0o120_777) } else { file };
        let (mut entry, config) = file.start().unwrap();
        let mut writer = config.wrap(DeflateEncoder::new(&mut entry, Compression::fast()));
        writer.write_all(bytes).unwrap();
        let (encoder, descriptor) = writer.finish().unwrap();
        encoder.finish().unwrap();
        entry.finish(descriptor).unwrap();
    }
    archive.finish().unwrap()
}

/// A header with any name; the library's own methods refuse some.
fn header(name: &str, kind: EntryType, size: u64) -> tar::Header {
    let mut header = tar::Header::new_gnu();
    header.as_old_mut().name[..name.len()].copy_from_slice(name.as_bytes());
    header.set_entry_type(kind);
    header.set_size(size);
    header.set_cksum();
    header
}

fn tar(files: &Files) -> Vec<u8> {
    let mut archive = tar::Builder::new(Vec::new());
    for (name, bytes) in files {
        let kind = if name.ends_with("link") { EntryType::Symlink } else { EntryType::Regular };
        archive.append(&header(name, kind, bytes.len() as u64), bytes.as_slice()).unwrap();
    }
    archive.into_inner().unwrap()
}

fn gzip(mut bytes: impl Read) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    io::copy(&mut bytes, &mut encoder).unwrap();
    encoder.finish().unwrap()
}

fn case(prefix: &str, more: &[&str]) -> Files {
    let files = Sample::current("run").files.into_iter().map(|(path, bytes)| (format!("{prefix}{path}"), bytes));
    files.chain(more.iter().map(|name| ((*name).to_owned(), Vec::new()))).collect()
}

fn verify(bytes: &[u8]) -> (u8, String) {
    let dir = TempDir::new().unwrap();
    fs::write(dir.path().join("download"), bytes).unwrap();
    run(&dir.path().join("download"), &["--root-key", &Sample::current("run").root_key.to_string()])
}

#[test]
fn evidence_is_verified_in_every_format() {
    let windows = Vec::from_iter(case("case/", &[]).into_iter().map(|(name, bytes)| (name.replace('/', "\\"), bytes)));
    for files in [case("", &[]), case("./a/Fall Müller/", &["__MACOSX/._a"]), windows] {
        for bytes in [zip(&files), tar(&files), gzip(tar(&files).as_slice())] {
            expect(verify(&bytes), 0, &["VALID: 10 entries"]);
            expect(verify(&bytes[..bytes.len() / 2]), 2, &["download: "]);
        }
    }
    expect(verify(b"7z\xbc\xaf\x27\x1c"), 2, &["a zip, tar or tar.gz file"]);
}

#[test]
fn names_that_another_program_could_unpack_differently_are_refused() {
    for (name, cause) in [
        ("case/index.html", "occurs twice"),
        ("CASE/Index.html", "occurs twice"),
        ("./case//index.html.", "occurs twice"),
        ("case\\index.html", "occurs twice"),
        ("case/link", "is a link"),
        ("../outside", "is outside"),
        ("case/../../outside", "is outside"),
        ("/outside", "is outside"),
        ("C:\\outside", "is outside"),
        ("case/contents/inner", "cannot be unpacked"),
    ] {
        let files = case("case/", &[name]);
        expect(verify(&zip(&files)), 2, &[cause]);
        expect(verify(&tar(&files)), 2, &[cause]);
    }
    let (genuine, page) = (case("case/", &[]), vec![("case/index.html".to_owned(), b"forged".to_vec())]);
    expect(verify(&[tar(&genuine), tar(&page)].concat()), 2, &["occurs twice"]);
    expect(verify(&[zip(&page), zip(&genuine)].concat()), 2, &["does not list"]);
    let mut renamed = zip(&case("case/", &["case/._dex.html"]));
    let local = renamed.windows(10).position(|name| name == b"._dex.html").unwrap();
    renamed[local..local + 2].copy_from_slice(b"in");
    expect(verify(&renamed), 2, &["two different names"]);
}

#[test]
fn a_file_that_unpacks_to_too_much_is_refused_before_it_is_written() {
    let start = |kind, size| gzip(header("big", kind, size).as_bytes().chain(io::repeat(b'x').take(2 << 20)));
    expect(verify(&start(EntryType::Regular, 1 << 40)), 2, &["more than 256 MiB"]);
    expect(verify(&start(EntryType::GNULongName, 1 << 40)), 2, &["header or its padding is too long"]);
    let mut understated = zip(&vec![("big".to_owned(), vec![0; 1 << 20])]);
    let size = understated.windows(4).rposition(|bytes| bytes == (1u32 << 20).to_le_bytes()).unwrap();
    understated[size..size + 4].copy_from_slice(&9u32.to_le_bytes());
    expect(verify(&understated), 2, &["big "]);
}

#[test]
fn files_beside_evidence_are_named_and_a_page_among_them_is_refused() {
    let (code, output) = verify(&zip(&case("mail/case/", &["letter.pdf", "mail/summary.html"])));
    assert!(code == 0 && output.starts_with("VALID IN mail/case/ ONLY: "), "{output}");
    assert!(output.contains("unverified: mail/summary.html, letter.pdf"), "{output}");
    expect(verify(&zip(&case("case/", &["INDEX.HTML"]))), 2, &["that page is unverified"]);
    expect(verify(&zip(&[case("one/", &[]), case("two/", &[])].concat())), 2, &["2 directories to verify"]);
}

#[test]
fn an_archive_can_be_packed_and_cannot_vouch_for_files_beside_it() {
    let dir = TempDir::new().unwrap();
    let (worm, packed) = (dir.path().join("worm"), dir.path().join("worm.tar"));
    let spans = archive_of(&worm, [1, 2, 2]).1;
    let mut builder = tar::Builder::new(fs::File::create(&packed).unwrap());
    builder.append_dir_all("worm", &worm).and_then(|()| builder.finish()).unwrap();
    assert_eq!(run(&packed, &[]), run(&worm, &[]));
    expect(run(&worm, &["--archive", text(&packed)]), 0, &["known checkpoints agree"]);

    let ledger: &Path = spans[0].ancestors().nth(2).unwrap();
    fs::create_dir(ledger.join("spans/.snapshot")).unwrap();
    fs::write(ledger.join("totals.csv"), "").unwrap();
    fs::write(worm.join("index.html"), "").unwrap();
    let parts = ["; other files beside it are unverified", "unverified: index.html, assent.example_test/totals.csv"];
    expect(run(&worm, &["--root-key", &root_key().public().to_string()]), 0, &parts);
    Sample::current("run").write(&dir.path().join("case"));
    let mut builder = tar::Builder::new(fs::File::create(&packed).unwrap());
    ["worm", "case"].iter().try_for_each(|name| builder.append_dir_all(name, dir.path().join(name))).unwrap();
    builder.finish().unwrap();
    expect(run(&packed, &[]), 2, &["both an archive and"]);
    Sample::current("run").write(&worm);
    expect(run(dir.path(), &[]), 2, &["both an archive and"]);
    expect(run(&worm, &[]), 2, &["both an archive and"]);
}
