//! Words of application events and of refused requests.

use super::{numbered, words};

words! {
    /// How an application's action ended, as the application claims.
    #[non_exhaustive]
    pub enum EventOutcome {
        /// It succeeded.
        Success = 1, "success";
        /// It failed.
        Failure = 2, "failure";
        /// The application did not permit it.
        Denied = 3, "denied";
        /// The application does not know.
        Unknown = 4, "unknown";
    }

    /// Why a node refused a known credential.
    #[non_exhaustive]
    pub enum AccessRefusal {
        /// The credential may not do this.
        PermissionDenied = 1, "permission_denied";
        /// The credential was revoked, has expired, or belongs to a disabled principal.
        Unauthenticated = 2, "unauthenticated";
    }
}

numbered! { EventOutcome, AccessRefusal }
