//! Lists the files of `web/`, so that the program embeds them.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

/// The extensions of the files that are served, with their media types. Type declarations and tool settings are not among them.
const TYPES: [(&str, &str); 6] = [
    ("html", "text/html; charset=utf-8"),
    ("js", "text/javascript; charset=utf-8"),
    ("css", "text/css; charset=utf-8"),
    ("svg", "image/svg+xml"),
    ("png", "image/png"),
    ("txt", "text/plain; charset=utf-8"),
];

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=web");
    let mut files = Vec::new();
    collect(Path::new("web"), &mut files)?;
    files.sort();
    let row = |file: &PathBuf| {
        let (_, media_type) = TYPES.iter().find(|(extension, _)| file.extension().is_some_and(|e| e == *extension))?;
        let path = file.strip_prefix("web").ok()?.to_str()?;
        let bytes = format!("include_bytes!(concat!(env!(\"CARGO_MANIFEST_DIR\"), \"/web/\", {path:?}))");
        Some(format!("Asset {{ path: {path:?}, media_type: {media_type:?}, bytes: {bytes} }},\n"))
    };
    let table: String = files.iter().filter_map(row).collect();
    let out = PathBuf::from(env::var_os("OUT_DIR").unwrap_or_default());
    fs::write(out.join("assets.rs"), format!("&[\n{table}]"))
}

fn collect(directory: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if !path.is_dir() {
            files.push(path);
        } else if !path.ends_with("node_modules") {
            collect(&path, files)?;
        }
    }
    Ok(())
}
