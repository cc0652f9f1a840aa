//! Compiles RocksDB's C++ once for every profile, target folder and tool that builds in this checkout.
//!
//! Left to itself, the crate librocksdb-sys compiles 342 files one by one, again for each cargo profile. `.cargo/config.toml` names a
//! folder where it looks for the finished library instead. Only the linker opens that library, and each program that needs it is linked
//! after this script has run, because it uses this package. The sources are those that the crate ships.
//!
//! Outside of the checkout (`cargo install --git`) nothing names the folder: the crate compiles its own copy, and this script does nothing.

use std::env;
use std::error::Error;
use std::fs::{self, File};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

/// Where librocksdb-sys looks for a library.
const LIBRARY_FOLDER: &str = "ROCKSDB_LIB_DIR";
/// The folder that this script may write. Somebody who brings a library of his own sets only the other name.
const OWN_FOLDER: &str = "ASSENT_ROCKSDB_DIR";
/// Makes librocksdb-sys compile its own copy all the same.
const COMPILE_ALONE: &str = "ROCKSDB_COMPILE";

/// Large translation units read the shared headers a few times instead of 342 times. Each takes up to 2.5 GB of memory when there are four of
/// them, and 1.5 GB when there are eight.
const UNITS: RangeInclusive<usize> = 4..=8;

/// Beside the first level of optimising, what a database gains most from. All of the second level compiles for nearly twice as long, and reads
/// are 4 % quicker by it.
const INLINING: [&str; 2] = ["-finline-small-functions", "-findirect-inlining"];

fn main() -> Result<(), Box<dyn Error>> {
    let started = SystemTime::now();
    println!("cargo:rerun-if-changed=build.rs");
    for name in [LIBRARY_FOLDER, OWN_FOLDER, COMPILE_ALONE] {
        println!("cargo:rerun-if-env-changed={name}");
    }
    let Some(folder) = env::var_os(OWN_FOLDER).map(PathBuf::from) else { return Ok(()) };
    // What librocksdb-sys takes for a yes.
    let alone = env::var(COMPILE_ALONE).is_ok_and(|word| word == "1" || word.eq_ignore_ascii_case("true"));
    if alone || env::var_os(LIBRARY_FOLDER).as_deref() != Some(folder.as_os_str()) {
        return Ok(());
    }
    let library = folder.join("librocksdb.a");
    println!("cargo:rerun-if-changed={}", library.display());
    provide(&folder, &library, started).map_err(|e| {
        format!(
            "cannot build RocksDB in {}: {e}\n{COMPILE_ALONE}=1 leaves it to the crate librocksdb-sys",
            folder.display()
        )
    })?;
    // Not every version of the crate links the C++ runtime for a library that it did not compile.
    let has_libcxx = matches!(env::var("CARGO_CFG_TARGET_OS").as_deref(), Ok("macos" | "freebsd" | "openbsd"));
    let runtime = env::var("CXXSTDLIB").unwrap_or_else(|_| if has_libcxx { "c++" } else { "stdc++" }.to_owned());
    println!("cargo:rustc-link-lib=dylib={runtime}");
    Ok(())
}

/// Leaves a library that is whole and made from today's sources.
fn provide(folder: &Path, library: &Path, started: SystemTime) -> Result<(), Box<dyn Error>> {
    fs::create_dir_all(folder)?;
    // An editor and a terminal may build at the same time: the second waits and finds the library.
    let lock = File::create(folder.join("lock"))?;
    lock.lock()?;
    let sources = PathBuf::from(env::var("DEP_ROCKSDB_CARGO_MANIFEST_DIR")?);
    let made_of = folder.join("made-of");
    if let Ok(length) = fs::metadata(library).map(|file| file.len())
        && fs::read_to_string(&made_of).is_ok_and(|text| text == description(&sources, length))
    {
        return Ok(());
    }
    // The description comes last: a build that ends in between leaves a library that the next one makes anew.
    let _ = fs::remove_file(&made_of);
    let work = folder.join("work");
    let _ = fs::remove_dir_all(&work);
    fs::create_dir_all(&work)?;
    compile(&sources, &work)?;
    let made = File::options().append(true).open(work.join("librocksdb.a"))?;
    // Cargo runs a script again when a file that it watches is younger than the script's last start.
    made.set_modified(started - Duration::from_secs(10))?;
    made.sync_all()?;
    // A build script cannot use `assent-platform` without compiling it a second time.
    fs::rename(work.join("librocksdb.a"), library)?;
    fs::write(&made_of, description(&sources, made.metadata()?.len()))?;
    fs::remove_dir_all(&work)?;
    Ok(())
}

/// What tells one library from another: the crate with its version, the target, this script's flags, and the length that a whole one has.
fn description(sources: &Path, length: u64) -> String {
    let crate_name = sources.file_name().unwrap_or_default().to_string_lossy();
    let target = env::var("TARGET").unwrap_or_default();
    format!("{crate_name}\n{target}\n{:?} {INLINING:?}\n{length} bytes\n", flags())
}

/// Compiles all sources in a few units, or one by one should two of them not go together.
fn compile(sources: &Path, work: &Path) -> Result<(), Box<dyn Error>> {
    let list = fs::read_to_string(sources.join("rocksdb_lib_sources.txt"))?;
    let mut files: Vec<PathBuf> = Vec::new();
    for line in list.lines().map(str::trim).filter(|line| !line.is_empty()) {
        // The crate ships this one filled in, beside its own manifest.
        let generated = line == "util/build_version.cc";
        files.push(if generated { sources.join("build_version.cc") } else { sources.join("rocksdb").join(line) });
    }
    let mut units = Vec::new();
    // Only a machine that compiles few at a time has the memory for larger ones.
    let at_once: usize = env::var("NUM_JOBS")?.parse()?;
    let count = (2 * at_once).clamp(*UNITS.start(), *UNITS.end());
    for (number, part) in files.chunks(files.len().div_ceil(count)).enumerate() {
        let lines: String = part.iter().map(|file| format!("#include \"{}\"\n", file.display())).collect();
        let unit = work.join(format!("unit-{number}.cc"));
        fs::write(&unit, lines)?;
        units.push(unit);
    }
    if let Err(error) = compiler(sources, work)?.files(&units).try_compile("rocksdb") {
        println!("cargo:warning=RocksDB is compiled file by file, which takes long, since its units failed: {error}");
        compiler(sources, work)?.files(&files).try_compile("rocksdb")?;
    }
    Ok(())
}

/// The settings of the crate's own build for Unix, whatever the profile of the build that needs the library.
fn compiler(sources: &Path, work: &Path) -> Result<cc::Build, Box<dyn Error>> {
    let mut build = cc::Build::new();
    build.cpp(true).std("c++20").opt_level(1).debug(false).warnings(false).cargo_metadata(false).out_dir(work);
    build.flag("-w").flag("-include").flag("cstdint");
    for folder in [sources.join("rocksdb/include"), sources.join("rocksdb"), sources.to_owned()] {
        build.include(folder);
    }
    build.include(env::var("DEP_LZ4_INCLUDE")?);
    for flag in flags() {
        build.flag(flag);
    }
    for flag in INLINING {
        // Clang does it at every level.
        build.flag_if_supported(flag);
    }
    Ok(build)
}

fn flags() -> Vec<&'static str> {
    let mut flags = vec!["-DLZ4=1", "-DNDEBUG=1", "-DHAVE_ALIGNED_NEW", "-DHAVE_UINT128_EXTENSION"];
    flags.extend(["-DROCKSDB_PLATFORM_POSIX", "-DROCKSDB_LIB_IO_POSIX"]);
    flags.extend(match env::var("CARGO_CFG_TARGET_OS").as_deref() {
        Ok("macos") => ["-DOS_MACOSX"].as_slice(),
        Ok("freebsd") => &["-DOS_FREEBSD"],
        _ => &[
            "-DOS_LINUX",
            "-DROCKSDB_SCHED_GETCPU_PRESENT",
            "-DROCKSDB_AUXV_GETAUXVAL_PRESENT",
            "-DROCKSDB_FALLOCATE_PRESENT",
            "-DROCKSDB_RANGESYNC_PRESENT",
        ],
    });
    // Checksums in hardware: x86-64 processors have had both instructions since 2010.
    if env::var("CARGO_CFG_TARGET_ARCH").as_deref() == Ok("x86_64") {
        flags.extend(["-msse4.2", "-mpclmul"]);
    }
    flags
}
