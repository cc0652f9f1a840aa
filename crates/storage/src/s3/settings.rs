//! The settings that AWS's own clients take from the environment and from a profile: region, endpoints, CAs and the source of credentials.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey as Key};

use super::credentials::{Profile, Section, header_text};
use super::domain;
use crate::transport::{self, Connector};
use crate::{Result, StorageError};

/// The keys by which a profile provides credentials, including the kinds that [`Profile`] refuses.
const CREDENTIAL_KEYS: [&str; 6] =
    ["aws_access_key_id", "role_arn", "credential_process", "sso_session", "sso_start_url", "login_session"];

/// The source of credentials.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Source {
    Keys,
    WebIdentity,
    Profile,
    Container,
    Instance,
}

/// A snapshot of the `AWS_` variables and of the selected profile.
pub struct Settings {
    variables: BTreeMap<String, String>,
    profile: Profile,
    /// A profile that the URL names takes precedence over credentials in the environment.
    is_profile_in_url: bool,
    values: Section,
}

/// Whether this process was given credentials for S3, other than the role of its machine.
pub fn has_credentials() -> bool {
    Settings::from_environment(None).is_ok_and(|settings| {
        matches!(settings.source(), Ok(Source::Keys | Source::WebIdentity)) || settings.profile.credential().is_ok()
    })
}

impl Settings {
    pub fn from_environment(url_profile: Option<String>) -> Result<Settings> {
        let text =
            std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
        Settings::new(text, std::env::home_dir(), url_profile)
    }

    pub fn new(
        variables: impl IntoIterator<Item = (String, String)>,
        home: Option<PathBuf>,
        url_profile: Option<String>,
    ) -> Result<Settings> {
        // A Kubernetes secret often ends in a line break, on which the signer would panic.
        let variables = variables.into_iter().map(|(name, value)| (name, value.trim().to_owned()));
        let variables: BTreeMap<_, _> =
            variables.filter(|(name, value)| name.starts_with("AWS_") && !value.is_empty()).collect();
        let get = |name| variables.get(name).cloned();
        let file = |(name, usual)| get(name).map(PathBuf::from).or_else(|| Some(home.as_ref()?.join(usual)));
        let files = [("AWS_CONFIG_FILE", ".aws/config"), ("AWS_SHARED_CREDENTIALS_FILE", ".aws/credentials")];
        let is_profile_in_url = url_profile.is_some();
        let name = url_profile.or_else(|| get("AWS_PROFILE")).or_else(|| get("AWS_DEFAULT_PROFILE"));
        let profile = Profile {
            name: name.unwrap_or_else(|| "default".to_owned()),
            files: files.into_iter().filter_map(file).collect(),
        };
        let mut settings = Settings { variables, profile, is_profile_in_url, values: Section::new() };
        match settings.profile.read() {
            Ok(values) => settings.values = values,
            // A container's user may have credentials in the environment, and a home directory that it cannot read.
            Err(_) if matches!(settings.source(), Ok(Source::Keys | Source::WebIdentity)) => {}
            Err(error) => return Err(error),
        }
        Ok(settings)
    }

    fn variable(&self, name: &str) -> Option<String> {
        self.variables.get(name).cloned()
    }

    /// The variable `AWS_KEY`, or else the profile's `key`.
    fn get(&self, key: &str) -> Option<String> {
        self.variable(&format!("AWS_{}", key.to_uppercase())).or_else(|| self.values.get(key).cloned())
    }

    fn is_true(&self, key: &str) -> bool {
        self.get(key).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    pub fn region(&self) -> Option<String> {
        self.variable("AWS_REGION").or_else(|| self.variable("AWS_DEFAULT_REGION")).or_else(|| self.get("region"))
    }

    pub fn ca_bundle(&self) -> Option<PathBuf> {
        self.get("ca_bundle").map(PathBuf::from)
    }

    /// The configured endpoint of a service; `None` for AWS's public one.
    pub fn endpoint(&self, service: &str) -> Result<Option<String>> {
        let specific = format!("AWS_ENDPOINT_URL_{}", service.to_uppercase());
        let configured = (self.variable(&specific).or_else(|| self.variable("AWS_ENDPOINT_URL")))
            // The spelling of `object_store`.
            .or_else(|| self.variable("AWS_ENDPOINT").filter(|_| service == "s3"))
            .or_else(|| self.values.get(&format!("{service}.endpoint_url")).cloned())
            .or_else(|| self.get("endpoint_url"))
            .filter(|_| !self.is_true("ignore_configured_endpoint_urls"));
        let variant = ["use_fips_endpoint", "use_dualstack_endpoint"].into_iter().find(|key| self.is_true(key));
        match (configured, variant) {
            (None, Some(key)) => Err(StorageError::Failed(format!(
                "AWS_{} ({key} in a profile) is not supported; set {specific} to that endpoint",
                key.to_uppercase()
            ))),
            (configured, _) => Ok(configured),
        }
    }

    /// An incomplete source is an error, where `object_store` would fall back to the instance's role.
    pub fn source(&self) -> Result<Source> {
        let has = |name| self.variables.contains_key(name);
        let needs = |name: &str, other, source| match has(other) {
            true => Ok(source),
            false => Err(StorageError::Failed(format!("no credentials: {name} needs {other}"))),
        };
        // A file that was named may come later, from a sidecar.
        let is_profile_meant =
            ["AWS_PROFILE", "AWS_DEFAULT_PROFILE", "AWS_SHARED_CREDENTIALS_FILE"].into_iter().any(has);
        if self.is_profile_in_url {
            Ok(Source::Profile)
        } else if has("AWS_ACCESS_KEY_ID") {
            needs("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", Source::Keys)
        } else if has("AWS_WEB_IDENTITY_TOKEN_FILE") {
            needs("AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN", Source::WebIdentity)
        } else if is_profile_meant || CREDENTIAL_KEYS.iter().any(|key| self.values.contains_key(*key)) {
            Ok(Source::Profile)
        } else if has("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") {
            Ok(Source::Container)
        } else if has("AWS_CONTAINER_CREDENTIALS_FULL_URI") {
            needs("AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", Source::Container)
        } else if self.is_true("ec2_metadata_disabled") {
            Ok(Source::Profile)
        } else {
            Ok(Source::Instance)
        }
    }

    pub fn connector(&self) -> Result<Connector> {
        Connector::new(self.ca_bundle().as_deref())
    }

    /// A builder with everything but the bucket.
    pub fn builder(&self, region: &str) -> Result<AmazonS3Builder> {
        let mut builder = AmazonS3Builder::new();
        for (name, value) in &self.variables {
            if let Ok(key) = name.to_ascii_lowercase().parse::<Key>() {
                builder = builder.with_config(key, header_text(name, value)?);
            }
        }
        builder = builder.with_region(header_text("the region", region)?);
        builder = builder.with_http_connector(self.connector()?).with_retry(transport::retries());
        Ok(match self.source()? {
            Source::Keys | Source::Container => builder,
            Source::Profile => builder.with_credentials(Arc::new(self.profile.clone())),
            Source::WebIdentity => {
                // The library's default is always under `amazonaws.com`.
                let public = || format!("https://sts.{region}.{}", domain(region));
                builder.with_config(Key::StsEndpoint, self.endpoint("sts")?.unwrap_or_else(public))
            }
            Source::Instance => match self.metadata_endpoint() {
                Some(url) => builder.with_metadata_endpoint(url.trim_end_matches('/')),
                None => builder,
            },
        })
    }

    fn metadata_endpoint(&self) -> Option<String> {
        let ipv6 = self.get("ec2_metadata_service_endpoint_mode").filter(|mode| mode.eq_ignore_ascii_case("ipv6"));
        self.get("ec2_metadata_service_endpoint").or_else(|| ipv6.map(|_| "http://[fd00:ec2::254]".to_owned()))
    }
}

#[cfg(test)]
impl Settings {
    /// Settings from `NAME=VALUE` words, without the `AWS_` prefix, and from the text of `~/.aws/config`.
    pub fn of(variables: &str, config: &str) -> Settings {
        let home = tempfile::tempdir().unwrap();
        std::fs::create_dir(home.path().join(".aws")).unwrap();
        std::fs::write(home.path().join(".aws/config"), config).unwrap();
        let pairs = variables.split(' ').filter_map(|word| word.split_once('='));
        let variables = pairs.map(|(name, value)| (format!("AWS_{name}"), value.to_owned()));
        Settings::new(variables, Some(home.path().to_owned()), None).unwrap()
    }
}

/// No test here sends a request.
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_selected_in_the_order_of_aws() {
        let keys = "[default]\naws_access_key_id=id";
        for (variables, config, source) in [
            ("ACCESS_KEY_ID=a SECRET_ACCESS_KEY=b PROFILE=c WEB_IDENTITY_TOKEN_FILE=d", keys, Source::Keys),
            ("ACCESS_KEY_ID= WEB_IDENTITY_TOKEN_FILE=a ROLE_ARN=b", keys, Source::WebIdentity),
            ("CONTAINER_CREDENTIALS_RELATIVE_URI=/a", keys, Source::Profile),
            ("DEFAULT_PROFILE=a", "", Source::Profile),
            ("", "[default]\nrole_arn=a", Source::Profile),
            ("", "[default]\nsso_session=a", Source::Profile),
            ("CONTAINER_CREDENTIALS_RELATIVE_URI=/a EC2_METADATA_DISABLED=true", "", Source::Container),
            ("CONTAINER_CREDENTIALS_FULL_URI=a CONTAINER_AUTHORIZATION_TOKEN_FILE=b", "", Source::Container),
            ("EC2_METADATA_DISABLED=TRUE", "", Source::Profile),
            ("", "[default]\nregion=a", Source::Instance),
        ] {
            assert_eq!(Settings::of(variables, config).source().unwrap(), source, "{variables} {config}");
        }
    }

    #[test]
    fn an_incomplete_source_does_not_fall_back_to_the_instance() {
        for name in ["ACCESS_KEY_ID", "WEB_IDENTITY_TOKEN_FILE", "CONTAINER_CREDENTIALS_FULL_URI"] {
            let error = Settings::of(&format!("{name}=a"), "").source().unwrap_err().to_string();
            assert!(error.contains(&format!("AWS_{name} needs")), "{error}");
        }
    }

    #[test]
    fn the_profile_applies_where_no_variable_does_whatever_the_credentials() {
        let config = "[profile p]\nregion=r\nca_bundle=/my ca.pem # ours\nec2_metadata_service_endpoint=http://[::1]:1";
        let of = |more| Settings::of(&format!("ACCESS_KEY_ID=a SECRET_ACCESS_KEY=b PROFILE=p {more}"), config);
        let regions = ["", "DEFAULT_REGION=d", "DEFAULT_REGION=d REGION=e"].map(|more| of(more).region().unwrap());
        assert_eq!(regions, ["r", "d", "e"]);
        assert_eq!(
            ["", "CA_BUNDLE=b"].map(|more| of(more).ca_bundle().unwrap()),
            ["/my ca.pem", "b"].map(PathBuf::from)
        );
        assert_eq!(of("").metadata_endpoint().as_deref(), Some("http://[::1]:1"));
    }

    #[test]
    fn the_most_specific_endpoint_wins_and_variables_come_first() {
        let config = "[default]\nservices=own\nendpoint_url=profile\n[services own]\ns3 =\n  endpoint_url = section";
        let endpoints = |variables| ["s3", "kms"].map(|service| Settings::of(variables, config).endpoint(service));
        let found = |variables| endpoints(variables).map(|endpoint| endpoint.unwrap().unwrap_or_default());
        assert_eq!(found(""), ["section", "profile"]);
        assert_eq!(found("ENDPOINT_URL=all ENDPOINT_URL_KMS=kms USE_FIPS_ENDPOINT=true"), ["all", "kms"]);
        assert_eq!(found("ENDPOINT_URL_S3=s3 IGNORE_CONFIGURED_ENDPOINT_URLS=true"), ["", ""]);
        let error = Settings::of("USE_FIPS_ENDPOINT=true", "").endpoint("kms").unwrap_err().to_string();
        assert!(error.contains("AWS_USE_FIPS_ENDPOINT") && error.contains("AWS_ENDPOINT_URL_KMS"), "{error}");
    }
}
