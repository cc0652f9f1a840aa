//! The files for Kubernetes: secrets, the chart's values, and a script that installs both.

use serde_json::{Value, json};
use zeroize::Zeroizing;

use super::generate::{IGNORE_ALL, Material, quoted};
use super::spec::{Archive, Release, Spec};
use super::staging::OutputFile;
use crate::operators::keys::Pair;
use crate::terminal::output::CliError;

pub const INSTRUCTIONS: &str = "Review kubernetes/values.yaml, then install the chart and keep its port-forward running:\n  \
    sh kubernetes/install.sh PATH/TO/deploy/helm/assent &";

/// The address lines of `client.toml`: the ends of the port-forward.
pub const CLIENT_ADDRESSES: &str = "endpoints = [\"localhost:7410\"]\nhttp_api = [\"localhost:7413\"]";

/// The nodes' certificate names this many pods, so that the cluster can grow without a new one.
const PODS: usize = 7;

pub fn files(material: &Material, release: &Release) -> Result<Vec<OutputFile>, CliError> {
    let Release { namespace, name, .. } = release;
    let service = |name: &str| {
        ["", ".NS", ".NS.svc", ".NS.svc.cluster.local"]
            .map(|suffix| format!("{name}{}", suffix.replace("NS", namespace)))
    };
    let peers = format!("{name}-peers.{namespace}.svc.cluster.local");
    let hosts = [[format!("*.{peers}"), peers, "localhost".to_owned()].as_slice(), &service(name)].concat();
    let pods: Vec<String> = (0..PODS).map(|pod| format!("spiffe://assent/node/{name}-{pod}")).collect();
    let authority = &material.authority;
    let ca = authority.pair().cert;
    let tls = |pair: Pair| json!({"ca.crt": ca, "tls.crt": pair.cert, "tls.key": pair.key.as_str()});
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let gateway_hosts = service(&format!("{name}-gateway"));
    let secrets = [
        ("keys", json!({"log.key": text(&material.log), "storage.key": text(&material.storage)})),
        ("tls", tls(authority.shared_leaf(name, &hosts, &pods)?)),
        ("console", tls(authority.leaf("console", &[], "spiffe://assent/client/console")?)),
        ("gateway", tls(authority.leaf("gateway", &gateway_hosts, "spiffe://assent/client/gateway")?)),
    ];
    let mut set = vec![
        OutputFile::public("kubernetes/values.yaml", values(material, release)),
        OutputFile::public("kubernetes/install.sh", script(release)),
        OutputFile::public("kubernetes/secrets/.gitignore", IGNORE_ALL),
    ];
    for (purpose, data) in secrets {
        let metadata = json!({"name": secret_name(material, release, purpose), "namespace": namespace});
        let secret: Value = json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": data});
        let content = Zeroizing::new(format!("{secret:#}\n"));
        set.push(OutputFile::secret(format!("kubernetes/secrets/{purpose}.json"), content));
    }
    Ok(set)
}

/// The suffix keeps this cluster from using or replacing the secrets that an earlier one left under the same release name.
fn secret_name(material: &Material, release: &Release, purpose: &str) -> String {
    let suffix: String = material.manifest.log_key.to_string().chars().take(8).collect();
    format!("{}-{purpose}-{suffix}", release.name)
}

fn values(material: &Material, release: &Release) -> String {
    let (spec, root_key) = (&material.manifest.spec, material.manifest.root_key);
    let [keys, tls, console, gateway] =
        ["keys", "tls", "console", "gateway"].map(|purpose| secret_name(material, release, purpose));
    let [origin, repository, tag] = [spec.origin.as_str(), &release.repository, &release.tag].map(quoted);
    let replicas = release.replicas;
    let anchor = match &spec.archive {
        Archive::Volume(class) => format!("  storageClass: {}", quoted(class)),
        Archive::Bucket { url, lock_mode, lock_days } => {
            let mode = lock_mode.as_ref().map(|mode| format!("\n  lock:\n    mode: {}", quoted(mode)));
            let days = lock_days.map(|days| format!("\n    days: {days}"));
            format!("  url: {}{}{}", quoted(url), mode.unwrap_or_default(), days.unwrap_or_default())
        }
    };
    let access = bucket_access(spec);
    let key = if spec.backup_url().is_some() { "url" } else { "claim" };
    let backup = spec.backup.as_ref().map(|location| format!("backup:\n  {key}: {}\n", quoted(location)));
    format!(
        r#"# The chart's own values.yaml documents every value.
origin: {origin}
rootKey: "{root_key}"
image:
  repository: {repository}
  tag: {tag}
replicas: {replicas}
founders: {replicas}
keys:
  secret: {keys}
certificates:
  secret: {tls}
anchor:
{anchor}
{}{access}console:
  certificateSecret: {console}
gateway:
  certificateSecret: {gateway}
"#,
        backup.unwrap_or_default()
    )
}

/// The values that let the nodes reach their buckets, if they have any.
fn bucket_access(spec: &Spec) -> &'static str {
    if spec.backup_url().is_none() && matches!(spec.archive, Archive::Volume(_)) {
        return "";
    }
    "# Give the nodes access to buckets with serviceAccount or anchor.credentialsSecret.\n\
     networkPolicy:\n  egress: [{ports: [{port: 443}]}]\n"
}

fn script(release: &Release) -> String {
    let Release { namespace, name, .. } = release;
    format!(
        r#"#!/bin/sh
# Installs the ledger in the current kubectl context, and forwards its ports until it is stopped: install.sh CHART [HELM FLAGS]
# It replaces no secret and no release, so it is safe to repeat.
set -eu
chart=${{1:?usage: install.sh CHART [HELM FLAGS]}}
shift
here=$(dirname "$0")

kubectl get namespace {namespace} >/dev/null 2>&1 || kubectl create namespace {namespace}
for secret in "$here"/secrets/*.json; do
    kubectl get --filename "$secret" >/dev/null 2>&1 || kubectl create --filename "$secret"
done
helm status {name} --namespace {namespace} >/dev/null 2>&1 ||
    helm install {name} "$chart" --namespace {namespace} --values "$here/values.yaml" "$@"

# A port-forward exits while its pod is not listening.
trap 'kill "${{forward:-}}" 2>/dev/null; exit' INT TERM
while :; do
    kubectl --namespace {namespace} port-forward pod/{name}-0 7410 7413 >/dev/null &
    forward=$!
    wait "$forward" || sleep 3
done
"#
    )
}
