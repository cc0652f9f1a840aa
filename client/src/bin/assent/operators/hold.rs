//! `assent hold`: legal holds, recorded in the ledger and set on the bucket's objects.

use assent_sdk::v1;
use assent_storage::Location;
use clap::{Args, Subcommand};
use serde_json::{Value, json};

use crate::connection::context::Context;
use crate::operators::anchor::holds::{Bucket, recorded_holds};
use crate::terminal::output::{CliError, counted, table, warn};
use crate::terminal::response::recorded;

/// Legal hold commands.
#[derive(Debug, Subcommand)]
pub enum Hold {
    /// Record a hold that prevents erasure, expiry and off-boarding, and hold its objects in S3 using your AWS credentials
    Place(PlaceArgs),
    /// Release a hold (operator)
    Release {
        #[command(flatten)]
        hold: HoldArgs,
        /// Also lift the S3 legal holds, regardless of who set them, on its objects that no other recorded hold covers
        #[arg(long)]
        bucket: bool,
    },
    /// List the recorded holds
    List {
        /// Only the holds that bind this tenant [default: all that the credential may see]
        #[arg(long, default_value = "", hide_default_value = true)]
        tenant: String,
    },
    /// Hold the S3 objects of all recorded holds, including spans that were anchored since
    Sync {
        /// Bucket URL [default: the one that the nodes use]
        #[arg(long, value_name = "URL")]
        storage: Option<Location>,
    },
}

/// A hold's name and scope.
#[derive(Debug, Args)]
pub struct HoldArgs {
    /// Name of the hold, such as a case number; it stays in the ledger permanently
    #[arg(value_name = "NAME")]
    name: String,
    /// Tenant; - is the whole ledger
    #[arg(long)]
    tenant: String,
    /// Reason, stored as a payload
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    because: String,
    /// Bucket URL [default: the one that the nodes use]
    #[arg(long, value_name = "URL")]
    storage: Option<Location>,
}

/// A new hold.
#[derive(Debug, Args)]
pub struct PlaceArgs {
    #[command(flatten)]
    hold: HoldArgs,
    /// First entry to cover
    #[arg(long, value_name = "SEQ", default_value_t = 0)]
    from: u64,
    /// Last entry to cover [default: all later entries, including future ones]
    #[arg(long, value_name = "SEQ")]
    through: Option<u64>,
    /// Only record the hold; unless the leader holds its objects, lifecycle rules can still delete them
    #[arg(long, conflicts_with = "storage")]
    no_bucket: bool,
}

pub async fn run(context: &Context, command: Hold) -> Result<(), CliError> {
    match command {
        Hold::Place(args) => place(context, args).await,
        Hold::Release { hold, bucket } => release(context, hold, bucket).await,
        Hold::List { tenant } => list(context, &recorded_holds(context, &tenant, 0).await?),
        Hold::Sync { storage } => {
            let holds = recorded_holds(context, "", 0).await?;
            let count = Bucket::open(context, storage).await?.set(&holds, &[], true).await?.objects;
            context.out().emit(&json!({"objects": count}), || format!("{} under legal hold", counted(count, "object")))
        }
    }
}

/// The entry comes first: it protects the keys at once, and the bucket can take long.
async fn place(context: &Context, args: PlaceArgs) -> Result<(), CliError> {
    let (client, HoldArgs { name, tenant, because, storage }) = (context.client()?, args.hold);
    let request = v1::PlaceHoldRequest {
        request_id: context.request_id(),
        tenant: tenant.clone(),
        name: name.clone(),
        from_seq: args.from,
        through_seq: args.through,
        justification: because.into(),
    };
    let answer = client.place_hold(request, context.deadline()).await?;
    let request = v1::RetentionRequest { tenant: tenant.clone(), size_min: answer.first_seq + 1 };
    let known = client.retention(request, context.deadline()).await.unwrap_or_default();
    let overlaps = |range: &v1::ExpiredRange| {
        range.through_seq >= args.from && args.through.is_none_or(|last| last >= range.from_seq)
    };
    if !known.offboarded.is_empty() || known.expired.iter().any(overlaps) {
        warn(&format!(
            "warning: payloads in this range were already destroyed; see `assent tenant retention {tenant}`"
        ));
    }
    let protect = async {
        if args.no_bucket
            || (storage.is_none() && !client.archive_status(context.deadline()).await?.storage.starts_with("s3:"))
        {
            warn("the hold is only recorded; make sure that nothing deletes the archive's objects");
            return Ok(String::new());
        }
        warn(&format!("hold {name} is in effect (entry {}); setting its S3 legal holds", answer.first_seq));
        let mut holds = recorded_holds(context, &tenant, answer.first_seq + 1).await?;
        holds.retain(|hold| hold.tenant == tenant && hold.name == name);
        let change = Bucket::open(context, storage).await?.set(&holds, &[], true).await?;
        if args.through.is_none_or(|last| last >= change.end) {
            warn("spans that are anchored later need `assent hold sync`, unless nodes set ASSENT_SET_LEGAL_HOLDS=1");
        }
        Ok(format!(", {} held in the bucket", counted(change.objects, "object")))
    };
    let objects = protect.await.map_err(|error: CliError| {
        CliError::Failed(format!(
            "hold {name} is recorded (entry {}), but its objects may not be held until an operator runs `assent hold sync`: {error}",
            answer.first_seq
        ))
    })?;
    recorded(context, &answer, &format!("hold {name} placed{objects}"))
}

/// The bucket comes first, so that an interrupted release can be repeated, and the leader does not record the hold again.
async fn release(context: &Context, args: HoldArgs, lifts_bucket: bool) -> Result<(), CliError> {
    let (client, HoldArgs { name, tenant, because, storage }) = (context.client()?, args);
    let mut text = format!("hold {name} released");
    if lifts_bucket {
        if client.whoami(context.deadline()).await?.role != "operator" {
            return Err(CliError::Failed("only an operator may release a hold; nothing was changed".to_owned()));
        }
        let holds = recorded_holds(context, "-", 0).await?.into_iter();
        let (own, others): (Vec<_>, Vec<_>) = holds.partition(|hold| hold.tenant == tenant && hold.name == name);
        let bucket = Bucket::open(context, storage).await?;
        let count = bucket.set(&own, &others, false).await?.objects;
        bucket.protect_new_holds(context, &[own, others].concat()).await;
        text = format!("{text}, {} released in the bucket", counted(count, "object"));
    } else if !client.archive_status(context.deadline()).await?.url.is_empty() {
        text.push_str("; legal holds in the bucket remain");
    }
    let request =
        v1::ReleaseHoldRequest { request_id: context.request_id(), tenant, name, justification: because.into() };
    recorded(context, &client.release_hold(request, context.deadline()).await?, &text)
}

fn list(context: &Context, holds: &[v1::HoldInfo]) -> Result<(), CliError> {
    if context.out().is_json() {
        return holds.iter().try_for_each(|hold| context.out().emit(&to_json(hold), String::new));
    }
    let row = |hold: &v1::HoldInfo| vec![hold.name.clone(), hold.tenant.clone(), entries(hold), hold.placed.clone()];
    let rows: Vec<_> = holds.iter().map(row).collect();
    context.out().line(&if rows.is_empty() {
        "no holds".to_owned()
    } else {
        table(&["NAME", "TENANT", "ENTRIES", "PLACED"], &rows)
    })
}

/// The entries that a hold covers, in words.
pub fn entries(hold: &v1::HoldInfo) -> String {
    let from = hold.from_seq;
    hold.through_seq.map_or_else(|| format!("{from} and later"), |last| format!("{from} to {last}"))
}

pub fn to_json(hold: &v1::HoldInfo) -> Value {
    json!({
        "name": hold.name, "tenant": hold.tenant, "from": hold.from_seq.to_string(),
        "through": hold.through_seq.map(|seq| seq.to_string()), "placed": hold.placed,
    })
}
