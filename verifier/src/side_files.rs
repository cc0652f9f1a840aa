//! Traces that copying leaves in a directory: side files, and converted line endings.

/// Files and directories that operating systems, NAS servers and git create.
const NAMES: &[&str] = &[
    // Windows
    "Thumbs.db",
    "ehthumbs.db",
    "desktop.ini",
    "$RECYCLE.BIN",
    "System Volume Information",
    // macOS
    ".DS_Store",
    "__MACOSX",
    ".AppleDouble",
    ".localized",
    "Icon\r",
    ".fseventsd",
    ".Spotlight-V100",
    ".TemporaryItems",
    ".Trashes",
    // Linux, Synology and QNAP
    "lost+found",
    "@eaDir",
    "#recycle",
    "#snapshot",
    "@Recycle",
    "@Recently-Snapshot",
    ".@__thumb",
    ".streams",
    // The snapshots of NetApp, ZFS and Btrfs
    ".snapshot",
    "~snapshot",
    ".zfs",
    ".snapshots",
    // git
    ".git",
    ".gitattributes",
    ".gitignore",
    ".gitkeep",
];

/// NTFS alternate data streams, which other file systems store as `<file>:<stream>`.
const STREAMS: &[&str] = &["Zone.Identifier", "SmartScreen", "mshield", "com.dropbox.attrs", "com.dropbox.attributes"];

/// Explains a file that differs from the signed one in its line endings.
pub const LINE_ENDINGS: &str = "its line endings were converted, probably by git (core.autocrlf) or a text-mode transfer; copy it again in binary mode";

/// Whether a file or directory name belongs to a side file. Side files are reported and never read.
pub fn is_side_file(name: &str) -> bool {
    // WSL and SMB map the colon to a private-use character.
    let stream = name.trim_end_matches(":$DATA").rsplit_once([':', '\u{f03a}', '\u{f022}']).map(|(_, stream)| stream);
    name.starts_with("._")
        || NAMES.iter().any(|known| known.eq_ignore_ascii_case(name))
        || stream.is_some_and(|stream| STREAMS.contains(&stream))
}

/// One line that reports side files; `None` if there are none.
pub fn notice(paths: &[String]) -> Option<String> {
    let first = paths.iter().min()?;
    Some(match paths.len() {
        1 => format!("1 side file or unfinished upload, which proves nothing: {first}"),
        count => format!("{count} side files or unfinished uploads, which prove nothing: {first}, …"),
    })
}

/// The text with Unix line endings, and with Windows line endings. Conversion tools leave binary files alone.
pub fn line_ending_variants(bytes: &[u8]) -> Vec<Vec<u8>> {
    let Ok(text) = str::from_utf8(bytes) else { return Vec::new() };
    let unix = text.replace("\r\n", "\n");
    let windows = unix.replace('\n', "\r\n");
    vec![unix.into_bytes(), windows.into_bytes()]
}
