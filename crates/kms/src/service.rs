//! The name of a key in a key management service.

use std::fmt;
use std::str::FromStr;

use crate::aws::AwsKey;
use crate::vault::TransitKey;
use crate::{KmsError, Secret};

/// A key that wraps other keys: `vault:MOUNT/NAME`, or the ARN of a key or alias in AWS KMS.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Kms(Service);

#[derive(Debug, Clone, PartialEq, Eq)]
enum Service {
    Vault(TransitKey),
    Aws(AwsKey),
}

impl Kms {
    /// Returns the key that decrypts, and the ciphertext. `context` is authenticated.
    pub(crate) fn encrypt(&self, key: &Secret, context: &str) -> Result<(Kms, String), KmsError> {
        match &self.0 {
            Service::Vault(transit) => Ok((self.clone(), transit.encrypt(key, context)?)),
            Service::Aws(aws) => aws.encrypt(key, context).map(|(used, text)| (Kms(Service::Aws(used)), text)),
        }
    }

    pub(crate) fn decrypt(&self, ciphertext: &str, context: &str) -> Result<Secret, KmsError> {
        match &self.0 {
            Service::Vault(transit) => transit.decrypt(ciphertext, context),
            Service::Aws(aws) => aws.decrypt(ciphertext, context),
        }
    }
}

impl FromStr for Kms {
    type Err = String;

    fn from_str(text: &str) -> Result<Kms, String> {
        match text.split_once(':') {
            Some(("vault", _)) => text.parse().map(Service::Vault).map(Kms),
            Some(("arn", _)) => text.parse().map(Service::Aws).map(Kms),
            _ => Err("expected vault:MOUNT/NAME, or the ARN of a key or alias in AWS KMS".to_owned()),
        }
    }
}

impl fmt::Display for Kms {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Service::Vault(transit) => transit.fmt(f),
            Service::Aws(aws) => aws.fmt(f),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_selects_one_key_and_no_other_path_or_host() {
        for good in ["vault:transit/assent", "vault:team/transit/a.b-c_d", "arn:aws-cn:kms:cn-north-1:1:alias/a/b"] {
            assert_eq!(good.parse::<Kms>().unwrap().to_string(), good);
        }
        for bad in [
            "transit/assent",
            "vault:assent",
            "vault://vault.example/transit/assent",
            "vault:transit/../sys/seal",
            "vault:transit/a?b",
            "vault:transit/",
            "arn:aws:s3:::bucket",
            "arn:aws:kms:example.com/:1:key/1",
            "arn:aws:kms:eu-west-1:1:key/a b",
        ] {
            assert!(bad.parse::<Kms>().unwrap_err().starts_with("expected"), "{bad}");
        }
    }
}
