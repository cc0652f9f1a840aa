//! The names in a cluster's directory that both stages use.

/// The record of the first stage. Once it exists, no key is generated again.
pub const MANIFEST: &str = "cluster.json";
/// The root key that the first stage generates if it is given none.
pub const ROOT_SECRET: &str = "keys/root.key";
/// The operator's copy of the storage key.
pub const STORAGE_KEY: &str = "keys/storage.key";
/// The configuration that commands use by default in this directory.
pub const CLIENT_CONFIG: &str = ".assent/client.toml";
/// What an offline root key must sign.
pub const REQUEST: &str = "request.json";
/// The offline root key's response.
pub const SIGNED: &str = "signed.json";
