//! Invariant: the options of a PostgreSQL address mean what they mean to libpq, and a failed connection names its cause.

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use serde_json::json;

use super::postgres::Postgres;
use super::sql::{Ledger, secret};

const ACCESS: &str = "local all all trust
host all gateway 127.0.0.1/32 trust
hostssl all encrypted 127.0.0.1/32 scram-sha-256
hostnossl all plain 127.0.0.1/32 trust
hostssl all certified 127.0.0.1/32 cert
";
const ROLES: &str = "create user encrypted password 'hunter2?'; create user plain; create user certified";

fn parameters(common_name: &str, names: &[&str]) -> CertificateParams {
    let mut parameters = CertificateParams::new(names.iter().map(ToString::to_string).collect::<Vec<_>>()).unwrap();
    parameters.distinguished_name.push(DnType::CommonName, common_name);
    parameters
}

fn authority(name: &str) -> CertifiedIssuer<'static, KeyPair> {
    let mut parameters = parameters(name, &[]);
    parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    CertifiedIssuer::self_signed(parameters, KeyPair::generate().unwrap()).unwrap()
}

/// Connects with each address, in which `PORT` is the server's. The expected result is `true` or `false` for a connection with or without TLS, or
/// part of an error.
async fn connect(ledger: &Ledger, files: &[(&str, &str)], cases: &[(&str, &str)]) {
    let postgres = Postgres::with_files(ledger.dir(), &[files, &[("pg_hba.conf", ACCESS)]].concat());
    postgres.client().await.batch_execute(ROLES).await.unwrap();
    let url = ledger.dir().join("db.url");
    secret(&url, "host=127.0.0.1");
    let gateway = ledger.gateway(r#"ask.sql = { postgres = "db.url" }"#);
    for (address, expected) in cases {
        let address = address.replace("PORT", &postgres.port.to_string());
        secret(&url, &format!("postgresql://{address}"));
        let sql = "select ssl from pg_stat_ssl where pid = pg_backend_pid()";
        let answer = gateway.call(&json!({"tool": "ask", "arguments": {"sql": sql}}));
        match expected.parse::<bool>() {
            Ok(uses_tls) => assert_eq!(answer["output"]["rows"][0]["ssl"], uses_tls, "{address}: {answer}"),
            Err(_) => {
                assert!(answer["status"] == "failed" && answer.to_string().contains(expected), "{address}: {answer}")
            }
        }
    }
}

const TLS_ON: (&str, &str) = ("postgresql.auto.conf", "ssl = on\nssl_ca_file = 'ca.crt'\n");

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_sslmode_verifies_what_libpq_verifies() {
    let (ledger, ca, key) = (Ledger::start().await, authority("ca"), KeyPair::generate().unwrap());
    let server = parameters("127.0.0.1", &["localhost"]).signed_by(&key, &ca).unwrap().pem();
    let client = parameters("certified", &[]).signed_by(&key, &ca).unwrap().pem();
    let (ca, key) = (ca.pem(), key.serialize_pem());
    for (name, content) in [("ca", &ca), ("other", &authority("other").pem()), ("crt", &client), ("key", &key)] {
        secret(&ledger.dir().join(name), content);
    }
    let cases = [
        ("gateway@127.0.0.1:PORT/postgres", "true"),
        ("gateway@127.0.0.1:PORT/postgres?sslmode=disable", "false"),
        ("gateway@127.0.0.1:PORT/postgres?sslmode=allow", "false"),
        ("gateway@127.0.0.1:PORT/postgres?sslmode=require", "true"),
        ("gateway@127.0.0.1:PORT/postgres?sslmode=require&sslrootcert=other", "UnknownIssuer"),
        ("gateway@127.0.0.1:PORT/postgres?sslrootcert=other", "UnknownIssuer"),
        ("gateway@127.0.0.1:PORT/postgres?sslmode=verify-ca&sslrootcert=ca", "true"),
        ("gateway@127.0.0.1:PORT/postgres?sslmode=verify-full&sslrootcert=ca", "not valid for name"),
        ("gateway@localhost:PORT/postgres?sslmode=verify-full&sslrootcert=ca", "true"),
        ("gateway@localhost:PORT/postgres?sslrootcert=system", "UnknownIssuer"),
        ("gateway@/postgres?hostaddr=127.0.0.1&port=PORT", "true"),
        ("gateway@127.0.0.1:PORT/typo", "does not exist"),
        ("plain@127.0.0.1:PORT/postgres", "false"),
        ("plain@127.0.0.1:PORT/postgres?sslmode=require", "pg_hba.conf"),
        ("encrypted:hunter2%3F@127.0.0.1:PORT/postgres?sslmode=allow&channel_binding=prefer", "true"),
        ("encrypted:hunter2%3F@127.0.0.1:PORT/postgres?channel_binding=require", "true"),
        ("encrypted:hunter3@127.0.0.1:PORT/postgres", "password authentication failed"),
        ("certified@127.0.0.1:PORT/postgres?sslmode=require&sslcert=crt&sslkey=key", "true"),
        ("certified@127.0.0.1:PORT/postgres?sslmode=require", "client certificate"),
    ];
    connect(&ledger, &[TLS_ON, ("ca.crt", &ca), ("server.crt", &server), ("server.key", &key)], &cases).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_self_signed_certificate_can_be_the_root() {
    let (ledger, server) = (Ledger::start().await, authority("localhost"));
    let (certificate, key) = (server.pem(), server.key().serialize_pem());
    secret(&ledger.dir().join("same"), &certificate);
    secret(&ledger.dir().join("other"), &authority("localhost").pem());
    let cases = [
        ("gateway@localhost:PORT/postgres?sslmode=verify-full&sslrootcert=same", "true"),
        ("gateway@127.0.0.1:PORT/postgres?sslmode=verify-full&sslrootcert=same", "not valid for name"),
        ("gateway@localhost:PORT/postgres?sslmode=verify-full&sslrootcert=other", "invalid peer certificate"),
    ];
    let files = [TLS_ON, ("ca.crt", &certificate), ("server.crt", &certificate), ("server.key", &key)];
    connect(&ledger, &files, &cases).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_server_without_tls_is_used_only_when_that_is_allowed() {
    let ledger = Ledger::start().await;
    let socket = format!("gateway@/postgres?host={}/postgres&port=PORT", ledger.dir().display());
    let cases = [
        ("gateway@127.0.0.1:PORT/postgres", "false"),
        ("gateway@127.0.0.1:PORT/postgres?sslmode=require", "does not offer TLS"),
        ("gateway@127.0.0.1:PORT/postgres?sslcrl=list", "sslcrl"),
        (&socket, "false"),
    ];
    connect(&ledger, &[], &cases).await;
}
