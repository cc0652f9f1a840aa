//! `assent anchor fetch`: the first version of each object into a folder. A plain copy of the bucket would take whatever was laid over them.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Write as _;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use assent_ledger::archive::ledger_prefix;
use assent_ledger::ids::{Origin, Time};
use assent_ledger::witness::AttestationName;
use assent_platform::files::{self, AtomicFile};
use assent_storage::{Location, Storage, StoredObject};
use clap::Args;
use futures::{StreamExt, TryStreamExt};
use serde_json::json;

use super::kept::{KeptCopy, place};
use super::{AT_ONCE, links, span_of};
use crate::connection::context::Context;
use crate::terminal::output::{CliError, cannot, counted, counted_as, warn};

/// Bytes of one request.
const READ_BYTES: usize = 16 << 20;
/// Covered objects that are named. A lifecycle rule puts a delete marker on every old object.
const WARNINGS_MAX: u64 = 20;
/// The time that a seal may take to reach the storage before the archive counts as stale.
const UPLOAD_DELAY_MICROS_MAX: u64 = 15 * 60 * 1_000_000;
const VERIFIER: &str = "assent-verify";

/// What, and where to.
#[derive(Debug, Args)]
pub struct FetchArgs {
    /// Storage URL, read with your credentials and without contacting a node [default: the one that the nodes use]
    #[arg(long, value_name = "URL")]
    storage: Option<Location>,
    /// Only this tenant's part, through presigned URLs; needs no storage credentials
    #[arg(long, conflicts_with = "storage")]
    tenant: Option<String>,
    /// Then run assent-verify from this saved state, and exit with its code; it also fails if a seal is 15 minutes overdue
    #[arg(long, value_name = "STATE")]
    verify: Option<PathBuf>,
    /// Output directory
    #[arg(value_name = "DIR")]
    out: PathBuf,
    /// With --verify: more options of assent-verify, such as --witness or another --as-of
    #[arg(last = true, requires = "verify", value_name = "OPTIONS")]
    options: Vec<String>,
}

/// What was fetched.
#[derive(Default)]
pub struct Fetched {
    /// Where the last span ends.
    pub size: u64,
    /// Objects that were not in the folder yet.
    pub objects: u64,
    /// Their bytes.
    pub bytes: u64,
    /// Objects with a later version or a delete marker.
    pub covered: u64,
    /// The opaque id of the one tenant.
    pub tenant_id: Option<String>,
}

pub async fn run(context: &Context, args: FetchArgs) -> Result<(), CliError> {
    let origin =
        context.origin_flag().map(Origin::new).transpose().map_err(|e| CliError::Usage(format!("--origin: {e}")))?;
    let ledger = origin.as_ref().map(ledger_prefix).unwrap_or_default();
    let verifier = args.verify.as_ref().map(|state| verifier(context, state, &args)).transpose()?;
    let Fetched { size, objects, bytes, covered, tenant_id } = match args.tenant {
        Some(tenant) => links::fetch(context, tenant, &args.out).await?,
        None => everything(&super::open(context, args.storage).await?, &ledger, &args.out).await?,
    };
    if covered > WARNINGS_MAX {
        let more = counted_as(covered - WARNINGS_MAX, "more object was", "more objects were");
        warn(&format!("{more} overwritten or deleted"));
    }
    if size == 0 {
        let of = origin.map(|origin| format!(" of {origin}")).unwrap_or_default();
        return Err(CliError::Failed(format!("the storage contains no anchored span{of}")));
    }
    let value = json!({
        "folder": args.out, "size": size.to_string(), "objects": objects, "bytes": bytes, "covered": covered, "tenant_id": tenant_id,
    });
    if let Some(mut verifier) = verifier {
        warn(&format!("fetched {} with {}, up to size {size}", counted(objects, "new object"), counted(bytes, "byte")));
        let error = verifier.args(tenant_id.iter().flat_map(|id| ["--tenant", id])).exec();
        return Err(CliError::Failed(format!("cannot run {VERIFIER}: {error}")));
    }
    context.out().emit(&value, || {
        let (out, only) = (args.out.display(), tenant_id.map(|id| format!(" --tenant {id}")).unwrap_or_default());
        let pin = origin.map(|origin| format!(" --origin {origin}")).unwrap_or_default();
        format!("{out} has the archive up to size {size}; {objects} objects with {bytes} bytes are new\ncheck it with: assent-verify {out} --root-key FILE{pin}{only}")
    })
}

/// The command that verifies the copy. It is made first, because the copy cannot have seals from after the start of the fetch.
fn verifier(context: &Context, state: &Path, args: &FetchArgs) -> Result<Command, CliError> {
    let root_key = context.configured_root_key();
    let root_key = root_key.ok_or_else(|| CliError::Usage("--verify requires --root-key".to_owned()))?;
    let mut command = Command::new(crate::files::find_program(VERIFIER)?);
    command.arg(Path::new(".").join(&args.out)).args(["--root-key", &root_key.to_string(), "--state"]).arg(state);
    if !args.options.iter().any(|option| option.split('=').next() == Some("--as-of")) {
        let as_of = Time(assent_storage::now().0.saturating_sub(UPLOAD_DELAY_MICROS_MAX));
        command.args(["--as-of", &as_of.to_string()]);
    }
    command.args(context.origin_flag().iter().flat_map(|origin| ["--origin", origin]));
    command.args(context.out().is_json().then_some("--json")).args(&args.options);
    Ok(command)
}

/// `ledger` is the directory of one ledger, or empty for all. Nothing is downloaded until the whole listing agrees with the copy.
async fn everything(storage: &Storage, ledger: &str, out: &Path) -> Result<Fetched, CliError> {
    links::keep_for(out, "everybody")?;
    let (began, kept) = (assent_storage::now(), KeptCopy::new(out));
    let mut plan = Plan { kept, last_shared: BTreeMap::new(), new: Vec::new(), fetched: Fetched::default() };
    let (mut objects, mut span) = (storage.list(ledger, ""), Vec::<StoredObject>::new());
    while let Some(object) = objects.try_next().await? {
        if span.first().is_some_and(|first| span_of(&first.path) != span_of(&object.path)) {
            plan.span(std::mem::take(&mut span))?;
        }
        let attested = object.path.rsplit('/').next().and_then(AttestationName::parse).map_or(0, |name| name.size.0);
        if span_of(&object.path).is_some() {
            span.push(object);
        } else if attested <= plan.fetched.size || object.written < began {
            // The attestation of a span that came after the listing would make the copy look cut.
            plan.add(object)?;
        }
    }
    plan.span(span)?;
    let Plan { mut kept, last_shared, new, mut fetched } = plan;
    for object in last_shared.values() {
        kept.check_content(&object.path, &storage.read(object, Some(0..object.length)).await?)?;
    }
    let ledgers = kept.check_ends()?;
    if ledgers.len() > 1 {
        let names = ledgers.join(", ");
        warn(&format!(
            "note: the storage has several ledgers ({names}), and the size is the largest; select one with --origin"
        ));
    }
    let copies = futures::stream::iter(&new).map(|object| copy(storage, object, out));
    let lengths: Vec<u64> = copies.buffered(AT_ONCE).try_collect().await?;
    (fetched.objects, fetched.bytes) = (lengths.len() as u64, lengths.iter().sum());
    Ok(fetched)
}

/// The result of listing the storage.
struct Plan {
    kept: KeptCopy,
    /// By directory, the object that identifies the last span that both have.
    last_shared: BTreeMap<String, StoredObject>,
    new: Vec<StoredObject>,
    fetched: Fetched,
}

impl Plan {
    fn span(&mut self, objects: Vec<StoredObject>) -> Result<(), CliError> {
        let Some(first) = objects.first().map(|first| first.path.clone()) else { return Ok(()) };
        let Some(((span, folder), (_, directory))) = span_of(&first).zip(place(&first)) else { return Ok(()) };
        self.kept.check_span(&first)?;
        if !objects.iter().any(|object| object.path.ends_with("/manifest")) {
            warn(&format!("{folder} was skipped: it has no manifest yet, or the manifest has expired"));
            return Ok(());
        }
        self.fetched.size = self.fetched.size.max(span.end.0);
        let shared = objects.iter().find(|object| self.kept.identifies_span(&object.path));
        self.last_shared.extend(shared.map(|object| (directory.to_owned(), object.clone())));
        objects.into_iter().try_for_each(|object| self.add(object))
    }

    fn add(&mut self, object: StoredObject) -> Result<(), CliError> {
        if object.covered && self.fetched.covered < WARNINGS_MAX {
            warn(&format!("{} was overwritten or deleted; fetching its first version", object.path));
        }
        self.fetched.covered += u64::from(object.covered);
        if self.kept.lacks(&object.path, object.length)? {
            self.new.push(object);
        }
        Ok(())
    }
}

async fn copy(storage: &Storage, object: &StoredObject, out: &Path) -> Result<u64, CliError> {
    let mut download = Download::begin(out, &object.path)?;
    for offset in (0..object.length).step_by(READ_BYTES) {
        let bytes = storage.read(object, Some(offset..object.length.min(offset + READ_BYTES as u64))).await?;
        download.with(|file| file.write_all(&bytes))?;
    }
    download.finish().map(|()| object.length)
}

/// A file that gets its name when it is whole. The verifier passes over one that was left unfinished.
pub struct Download {
    file: AtomicFile,
    path: PathBuf,
}

impl Download {
    pub fn begin(out: &Path, object: &str) -> Result<Download, CliError> {
        if !assent_storage::is_plain(object) {
            return Err(CliError::Failed(format!("{object:?} is not a valid archive path")));
        }
        let (path, unfinished) = (out.join(object), out.join(format!("{object}#0")));
        let file = fs::create_dir_all(path.parent().unwrap_or(out))
            .and_then(|()| AtomicFile::with_temporary(&path, unfinished, files::ORDINARY));
        let file = file.map_err(cannot("write", &path))?;
        Ok(Download { file, path })
    }

    pub fn with<T>(&mut self, work: impl FnOnce(&mut File) -> std::io::Result<T>) -> Result<T, CliError> {
        work(self.file.file()).map_err(cannot("write", &self.path))
    }

    pub fn finish(self) -> Result<(), CliError> {
        self.file.commit_unsynced().map_err(cannot("write", &self.path))
    }
}
