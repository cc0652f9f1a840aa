//! `Encrypt` and `Decrypt` of AWS KMS, with the credentials that S3 uses.

use std::fmt;
use std::str::FromStr;

use assent_platform::http::ClientBuilder;
use assent_storage::{AwsSigner, StorageError};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use crate::http::{self, Reply, decode, field};
use crate::limits::CALL_MAX;
use crate::{KmsError, Secret};

const SERVICE: &str = "AWS KMS";
/// The name in the encryption context, which key policies can match and CloudTrail records.
const CONTEXT: &str = "assent:purpose";

/// A symmetric key or its alias, written as its ARN.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AwsKey {
    arn: String,
    region: String,
}

impl FromStr for AwsKey {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let is_region =
            |region: &str| !region.is_empty() && region.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-');
        match text.split(':').collect::<Vec<_>>().as_slice() {
            ["arn", _, "kms", region, _, resource]
                if is_region(region)
                    && (resource.starts_with("key/") || resource.starts_with("alias/"))
                    && text.bytes().all(|b| b.is_ascii_graphic()) =>
            {
                Ok(AwsKey { arn: text.to_owned(), region: (*region).to_owned() })
            }
            _ => Err("expected the ARN of a key or alias, such as arn:aws:kms:REGION:ACCOUNT:key/ID".to_owned()),
        }
    }
}

impl fmt::Display for AwsKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.arn)
    }
}

impl AwsKey {
    /// Returns the ciphertext and the key that made it: an alias may point to another key later.
    pub(crate) fn encrypt(&self, key: &Secret, context: &str) -> Result<(AwsKey, String), KmsError> {
        let plaintext = STANDARD.encode(key.as_slice());
        let body = json!({"KeyId": self.arn, "Plaintext": plaintext, "EncryptionContext": {CONTEXT: context}});
        let response = self.call("Encrypt", &body)?;
        let used = field(&response, "/KeyId")?.parse().map_err(KmsError::Failed)?;
        Ok((used, field(&response, "/CiphertextBlob")?.to_owned()))
    }

    pub(crate) fn decrypt(&self, ciphertext: &str, context: &str) -> Result<Secret, KmsError> {
        let body = json!({"KeyId": self.arn, "CiphertextBlob": ciphertext, "EncryptionContext": {CONTEXT: context}});
        decode(field(&self.call("Decrypt", &body)?, "/Plaintext")?, "a key")
    }

    fn call(&self, action: &str, body: &Value) -> Result<Value, KmsError> {
        http::run(SERVICE, CALL_MAX, async {
            let unusable = |error| KmsError::Failed(format!("cannot use {SERVICE}: {}", cause(error)));
            let signer = AwsSigner::new("kms", &self.region).map_err(unusable)?;
            let mut url = http::parse("the endpoint of AWS KMS (AWS_ENDPOINT_URL_KMS)", &signer.endpoint())?;
            url.set_path(&format!("{}/", url.path().trim_end_matches('/')));
            let mut client = ClientBuilder::without_timeout();
            if url.scheme() == "https" {
                client = signer.with_authorities(client).map_err(unusable)?;
            }
            let body = body.to_string().into_bytes();
            let headers = [
                ("content-type", "application/x-amz-json-1.1".to_owned()),
                ("x-amz-target", format!("TrentService.{action}")),
            ];
            let headers = signer.sign_post(url.as_str(), &headers, &body).await.map_err(|error| {
                let text = format!("cannot get AWS credentials: {}", cause(error));
                if text.contains("no credentials") { KmsError::Failed(text) } else { KmsError::Unavailable(text) }
            })?;
            let request = client.build()?.post(url.clone()).headers(headers).body(body);
            let Reply { status, body: response, .. } = http::send(SERVICE, &url, request).await?;
            if status.is_success() {
                return Ok(response);
            }
            let parts =
                ["/__type", "/message", "/Message"].map(|pointer| field(&response, pointer).unwrap_or_default());
            let detail = http::detail(&parts.join(" "));
            let text = format!("{SERVICE} returned {status} for {action} with {self}: {detail}");
            // Throttling has the status 400.
            Err(if detail.contains("ThrottlingException") {
                KmsError::Unavailable(text)
            } else {
                http::refusal(status, text)
            })
        })
    }
}

/// The error's text, without the mention of storage.
fn cause(error: StorageError) -> String {
    match error {
        StorageError::Failed(cause) => cause,
        other => other.to_string(),
    }
}
