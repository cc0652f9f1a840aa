//! PostgreSQL with TLS and `synchronous_commit`, alone or with a synchronous standby. Clients append rows that have a hash column.

use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, chown};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use assent_benches::policy::{BenchCall, acme_call};
use assent_testkit::error::{HarnessError, Result};
use assent_testkit::ports;
use assent_testkit::process::{Process, signal};
use tokio_postgres::types::ToSql;
use tokio_postgres::{Client, Statement};
use tokio_postgres_rustls::MakeRustlsConnect;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::{ClientConfig, RootCertStore, crypto};

use super::{failed, next_number};
use crate::http;
use crate::pace::{Count, Writer};

/// PostgreSQL refuses to run as root.
const NOBODY: u32 = 65_534;
const TABLE: &str = "CREATE TABLE ledger (seq bigserial PRIMARY KEY, payload bytea NOT NULL, hash bytea NOT NULL)";
const ACCESS: &str = "hostssl all,replication load 127.0.0.1/32 trust clientcert=verify-ca\n";

/// The server.
pub struct Postgres {
    server: Process,
    port: u16,
    tls: MakeRustlsConnect,
    standby: Option<Box<Postgres>>,
}

impl Postgres {
    /// Starts it in an empty folder, with the certificates of an Assent cluster.
    pub async fn start(folder: &Path, keys: &Path) -> Result<Postgres> {
        let (data, user) = (folder.join("data"), user());
        let at = |error| HarnessError::at(folder, error);
        chown(folder, user, user).map_err(at)?;
        finish(command("initdb", folder, "data")?.args(["-U", "load", "-A", "reject"]))?;
        fs::write(data.join("pg_hba.conf"), ACCESS).map_err(at)?;
        for (from, to) in [("ca.pem", "ca.pem"), ("node-n1.pem", "server.crt"), ("node-n1.key", "server.key")] {
            let to = data.join(to);
            fs::copy(keys.join(from), &to).and_then(|_| chown(&to, user, user)).map_err(at)?;
            fs::set_permissions(to, Permissions::from_mode(0o600)).map_err(at)?;
        }
        let postgres = Postgres::serve(folder, "data", keys).await?;
        postgres.client().await?.batch_execute(TABLE).await.map_err(failed)?;
        Ok(postgres)
    }

    /// The same with a standby that flushes each commit before it is acknowledged.
    pub async fn with_standby(folder: &Path, keys: &Path) -> Result<Postgres> {
        let mut primary = Postgres::start(folder, keys).await?;
        let (port, data) = (primary.port, folder.join("data").display().to_string());
        let source = format!(
            "host=127.0.0.1 port={port} user=load sslmode=verify-ca \
             sslrootcert='{data}/ca.pem' sslcert='{data}/server.crt' sslkey='{data}/server.key'"
        );
        finish(command("pg_basebackup", folder, "standby")?.args(["-R", "-c", "fast", "-d", &source]))?;
        primary.standby = Some(Box::new(Postgres::serve(folder, "standby", keys).await?));
        let client = primary.client().await?;
        for statement in ["ALTER SYSTEM SET synchronous_standby_names = '*'", "SELECT pg_reload_conf()"] {
            client.batch_execute(statement).await.map_err(failed)?;
        }
        let query = "SELECT 1 FROM pg_stat_replication WHERE sync_state = 'sync'";
        http::wait("a synchronous standby", async || client.query_one(query, &[]).await.ok()).await?;
        Ok(primary)
    }

    /// Whether each process belongs to the primary, and its id.
    pub async fn processes(&self) -> Result<Vec<(bool, u32)>> {
        let mut all = Vec::new();
        for server in std::iter::once(self).chain(self.standby.as_deref()) {
            let query = "SELECT pid FROM pg_stat_activity WHERE pid <> pg_backend_pid()";
            let rows = server.client().await?.query(query, &[]).await.map_err(failed)?;
            all.extend(rows.iter().map(|row| (server.port == self.port, row.get::<_, i32>(0).cast_unsigned())));
        }
        Ok(all)
    }

    async fn serve(folder: &Path, data: &str, keys: &Path) -> Result<Postgres> {
        let port = ports::free(1)?.pop().ok_or_else(|| failed("no port is free"))?;
        let mut server = command("postgres", folder, data)?;
        server.args(["-h", "127.0.0.1", "-p", &port.to_string(), "-k", ""]);
        server.args(["--ssl=on", "--ssl_ca_file=ca.pem", "--synchronous_commit=on", "--max_connections=200"]);
        let server = Process::start(server, "postgres", &folder.join(format!("{data}.log")), false)?;
        let postgres = Postgres { server, port, tls: tls(keys).map_err(failed)?, standby: None };
        http::wait("PostgreSQL", async || postgres.client().await.ok()).await?;
        Ok(postgres)
    }

    async fn client(&self) -> Result<Client> {
        let address = format!("host=127.0.0.1 port={} user=load dbname=postgres sslmode=require", self.port);
        let (client, connection) = tokio_postgres::connect(&address, self.tls.clone()).await.map_err(failed)?;
        tokio::spawn(connection);
        Ok(client)
    }

    /// A client with a connection of its own, which inserts `batch` rows with one prepared statement.
    pub async fn connect(&self, batch: usize) -> Result<PostgresClient> {
        let client = self.client().await?;
        let rows: Vec<String> = (1..=batch).map(|row| format!("(${row}::bytea, sha256(${row}))")).collect();
        let insert = client.prepare(&format!("INSERT INTO ledger (payload, hash) VALUES {}", rows.join(", "))).await;
        Ok(PostgresClient { client, insert: insert.map_err(failed)?, call: acme_call() })
    }

    /// Ends the server with all its processes.
    pub async fn stop(mut self) -> Result<()> {
        if let Some(standby) = self.standby.take() {
            Box::pin(standby.stop()).await?;
        }
        signal(self.server.pid(), "QUIT")?;
        self.server.wait(Duration::from_secs(30)).await.map(drop)
    }
}

fn user() -> Option<u32> {
    rustix::process::geteuid().is_root().then_some(NOBODY)
}

/// One of PostgreSQL's programs, for the data directory `data` in `folder`.
fn command(name: &str, folder: &Path, data: &str) -> Result<Command> {
    let mut command = Command::new(programs()?.join(name));
    command.current_dir(folder).env("HOME", folder).args(["-D", data]);
    if let Some(user) = user() {
        command.uid(user).gid(user);
    }
    Ok(command)
}

fn finish(command: &mut Command) -> Result<()> {
    let output = command.output().map_err(failed)?;
    if output.status.success() { Ok(()) } else { Err(failed(String::from_utf8_lossy(&output.stderr))) }
}

/// Where Debian has the newest server's programs.
fn programs() -> Result<PathBuf> {
    let versions = fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    let newest = versions.map(|version| version.path().join("bin")).filter(|bin| bin.join("initdb").exists()).max();
    newest.ok_or_else(|| failed("PostgreSQL is not in /usr/lib/postgresql; scripts/setup.sh --bench installs it"))
}

fn tls(keys: &Path) -> core::result::Result<MakeRustlsConnect, Box<dyn std::error::Error>> {
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(keys.join("ca.pem"))?)?;
    let certificate = CertificateDer::from_pem_file(keys.join("client.pem"))?;
    let config = ClientConfig::builder_with_provider(Arc::new(crypto::aws_lc_rs::default_provider()))
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_client_auth_cert(vec![certificate], PrivateKeyDer::from_pem_file(keys.join("client.key"))?)?;
    Ok(MakeRustlsConnect::new(config))
}

/// One connection.
pub struct PostgresClient {
    client: Client,
    insert: Statement,
    call: BenchCall,
}

impl PostgresClient {
    /// Inserts one row, on a connection for batches of one.
    pub async fn append(&self, payload: Vec<u8>) -> Result<()> {
        self.client.execute(&self.insert, &[&payload]).await.map(drop).map_err(failed)
    }
}

impl Writer for PostgresClient {
    async fn write(&mut self, batch: usize, count: &mut Count) {
        let payloads: Vec<Vec<u8>> = (0..batch).map(|_| self.call.inputs(next_number())).collect();
        let values: Vec<&(dyn ToSql + Sync)> = payloads.iter().map(|payload| payload as _).collect();
        count.add(batch, self.client.execute(&self.insert, &values).await);
    }
}
