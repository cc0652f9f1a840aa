//! What is known about the storage of the archive.

use super::words;

words! {
    /// Whether the storage keeps what it has locked.
    pub enum WriteOnce {
        /// It refused somebody who may delete.
        Proven, "proven";
        /// It says so, and nobody could try it.
        Configured, "configured";
        /// It does not.
        Failed, "failed";
    }
}
