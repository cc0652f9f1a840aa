//! Log targets are module paths, so a filter in `ASSENT_LOG` may name a module that has moved.

const CRATE: &str = "assent_node::";
/// The former and current paths of the moved modules that log.
const MOVED: &[(&str, &str)] = &[
    ("cluster", "membership"),
    ("erasure", "lifecycle::erasure"),
    ("fence", "store::fence"),
    ("handles", "support::open_files"),
    ("history", "lifecycle::pruning"),
    ("issuers", "api::issuers"),
    ("key_files", "config::key_files"),
    ("key_rotation", "lifecycle::key_rotation"),
    ("last_use", "lifecycle::last_use"),
    ("outdated", "store::outdated"),
    ("payload_reads", "lifecycle::payload_reads"),
    ("raft", "consensus"),
    ("raft::peer_service", "api::peer_service"),
    ("random", "support::random"),
    ("renewal", "config::renewal"),
    ("retention", "lifecycle::retention"),
    ("rlog", "consensus::raft_log"),
    ("room", "health::disk_space"),
    ("room", "store::disk_space"),
    ("seal::gate", "consensus::write_gate"),
    ("serve", "host::serve"),
    ("sickness", "health"),
    ("sickness", "support::diagnosis"),
    ("succession", "consensus::leader_transfer"),
    ("ticker", "lifecycle::ticker"),
    ("watchers", "consensus::watchers"),
];

/// Repeats each directive of a log filter for the current paths of the modules that it selected.
pub fn with_current_log_targets(filter: &str) -> String {
    let mut directives = Vec::new();
    for directive in filter.split(',') {
        if let Some(named) = directive.trim().strip_prefix(CRATE) {
            let (target, level) = named.split_at(named.find(['=', '[']).unwrap_or(named.len()));
            for (former, current) in MOVED {
                // A directive selects every target that starts with its own.
                let below = target.strip_prefix(former).or(former.starts_with(target).then_some(""));
                directives.extend(below.map(|below| format!("{CRATE}{current}{below}{level}")));
            }
        }
        directives.push(directive.to_owned());
    }
    directives.join(",")
}
