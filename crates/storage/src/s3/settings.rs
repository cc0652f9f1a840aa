//! The settings that AWS's own clients take from the environment and from a profile: region, endpoints, CAs and the source of credentials.
//!
//! Where their meaning would move the archive or a secret of an existing deployment, the setting is ignored with a warning.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use assent_platform::http::{ClientBuilder, warn_once};
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey as Key};

use super::credentials::{Profile, Section, header_text};
use super::domain;
use crate::transport::{self, Connector};
use crate::{Result, StorageError};

/// The keys by which a profile provides credentials of a kind that is not supported.
const UNSUPPORTED_KEYS: [&str; 5] = ["role_arn", "credential_process", "sso_session", "sso_start_url", "login_session"];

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
    Settings::from_environment(None)
        .is_ok_and(|settings| settings.has_credentials_in_environment() || settings.profile.credential().is_ok())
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
        let name = url_profile.or_else(|| get("AWS_PROFILE"));
        if name.is_none() && get("AWS_DEFAULT_PROFILE").is_some() {
            warn_once("AWS_DEFAULT_PROFILE is ignored; set AWS_PROFILE");
        }
        let profile = Profile {
            name: name.unwrap_or_else(|| "default".to_owned()),
            files: files.into_iter().filter_map(file).collect(),
        };
        let mut settings = Settings { variables, profile, is_profile_in_url, values: Section::new() };
        match settings.profile.read() {
            Ok(values) => settings.values = values,
            // A container's user may have credentials in the environment, and a home directory that it cannot read.
            Err(_) if settings.has_credentials_in_environment() => {}
            Err(error) => return Err(error),
        }
        Ok(settings)
    }

    pub fn variable(&self, name: &str) -> Option<String> {
        self.variables.get(name).cloned()
    }

    /// The variable `AWS_KEY`, or else the profile's `key`.
    fn get(&self, key: &str) -> Option<String> {
        self.variable(&format!("AWS_{}", key.to_uppercase())).or_else(|| self.values.get(key).cloned())
    }

    fn is_true(&self, key: &str) -> bool {
        self.get(key).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    fn has_credentials_in_environment(&self) -> bool {
        let names = ["AWS_ACCESS_KEY_ID", "AWS_WEB_IDENTITY_TOKEN_FILE"];
        !self.is_profile_in_url && names.iter().any(|name| self.variables.contains_key(*name))
    }

    /// A value of the profile that locates the archive. It does not apply to credentials from the environment.
    fn location(&self, key: &str) -> Option<String> {
        let value = self.values.get(key)?;
        if self.has_credentials_in_environment() {
            warn_once(&format!(
                "{key} in the AWS profile {:?} is ignored, because the credentials come from the environment; put it in the storage URL",
                self.profile.name
            ));
            return None;
        }
        Some(value.clone())
    }

    pub fn region(&self) -> Option<String> {
        self.variable("AWS_REGION").or_else(|| self.variable("AWS_DEFAULT_REGION")).or_else(|| self.location("region"))
    }

    /// Adds the configured certificate authorities to the system's, because the file may be meant for another service alone.
    pub fn add_ca_bundle(&self, client: ClientBuilder) -> ClientBuilder {
        let Some(file) = self.get("ca_bundle") else { return client };
        match client.clone().ca_file(file.as_ref()).and_then(|trusting| trusting.build().map(|_| trusting)) {
            Ok(trusting) => trusting.with_system_authorities(),
            Err(error) => {
                warn_once(&format!(
                    "the AWS CA bundle {file} is not added to the system's certificate authorities: {error}"
                ));
                client
            }
        }
    }

    /// The configured endpoint of a service; `None` for AWS's public one.
    pub fn endpoint(&self, service: &str) -> Option<String> {
        let specific = format!("AWS_ENDPOINT_URL_{}", service.to_uppercase());
        let (variable, general) = (self.variable(&specific), self.variable("AWS_ENDPOINT_URL"));
        let section = format!("{service}.endpoint_url");
        // A general endpoint is typically an S3 server, which must not receive a storage key or a web identity token by accident.
        let configured = match service {
            "s3" => (variable.or(general))
                // The spelling of `object_store`.
                .or_else(|| self.variable("AWS_ENDPOINT"))
                .or_else(|| self.location(&section))
                .or_else(|| self.location("endpoint_url")),
            "kms" => variable.or(general).or_else(|| self.values.get(&section).cloned()),
            _ => variable.or_else(|| self.values.get(&section).cloned()),
        };
        if self.is_true("ignore_configured_endpoint_urls") {
            if configured.is_some() {
                warn_once(&format!(
                    "{service} requests go to AWS, because AWS_IGNORE_CONFIGURED_ENDPOINT_URLS or its profile key is true"
                ));
            }
        } else if configured.is_some() {
            return configured;
        } else if service != "s3" && self.get("endpoint_url").is_some() {
            warn_once(&format!("the general AWS endpoint does not apply to {service}; to use it, set {specific}"));
        }
        for key in ["use_fips_endpoint", "use_dualstack_endpoint"].into_iter().filter(|key| self.is_true(key)) {
            warn_once(&format!(
                "AWS_{} ({key} in a profile) is ignored; set {specific} to that endpoint",
                key.to_uppercase()
            ));
        }
        None
    }

    pub fn source(&self) -> Result<Source> {
        let has = |name| self.variables.contains_key(name);
        // A file that was named may come later, from a sidecar.
        let is_profile_meant = self.is_profile_in_url || has("AWS_PROFILE") || has("AWS_SHARED_CREDENTIALS_FILE");
        if !self.has_credentials_in_environment() {
            let is_profile = is_profile_meant || self.values.contains_key("aws_access_key_id");
            if is_profile { Ok(Source::Profile) } else { self.machine_source(None) }
        } else if has("AWS_ACCESS_KEY_ID") {
            let incomplete =
                || StorageError::Failed("no credentials: AWS_ACCESS_KEY_ID needs AWS_SECRET_ACCESS_KEY".to_owned());
            has("AWS_SECRET_ACCESS_KEY").then_some(Source::Keys).ok_or_else(incomplete)
        } else if has("AWS_ROLE_ARN") {
            Ok(Source::WebIdentity)
        } else {
            self.machine_source(Some("AWS_WEB_IDENTITY_TOKEN_FILE needs AWS_ROLE_ARN"))
        }
    }

    /// The container's role, or else the instance's. `skipped` is the fault of an earlier source.
    fn machine_source(&self, mut skipped: Option<&str>) -> Result<Source> {
        let has = |name| self.variables.contains_key(name);
        let has_full_uri = has("AWS_CONTAINER_CREDENTIALS_FULL_URI");
        let is_container = has("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")
            || (has_full_uri && has("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"));
        if has_full_uri && !is_container {
            skipped = Some("AWS_CONTAINER_CREDENTIALS_FULL_URI needs AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
        }
        if !is_container && self.is_true("ec2_metadata_disabled") {
            return skipped
                .map_or(Ok(Source::Profile), |why| Err(StorageError::Failed(format!("no credentials: {why}"))));
        }
        let unsupported = UNSUPPORTED_KEYS.iter().find(|key| self.values.contains_key(**key));
        let unsupported =
            unsupported.map(|key| format!("{key} in the AWS profile {:?} is not supported", self.profile.name));
        if let Some(why) = skipped.or(unsupported.as_deref()) {
            warn_once(&format!("{why}; the role of the container or instance is used"));
        }
        Ok(if is_container { Source::Container } else { Source::Instance })
    }

    pub fn connector(&self) -> Connector {
        Connector::new(|client| self.add_ca_bundle(client))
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
        builder = builder.with_http_connector(self.connector()).with_retry(transport::retries());
        Ok(match self.source()? {
            Source::Keys | Source::Container => builder,
            Source::Profile => builder.with_credentials(Arc::new(self.profile.clone())),
            Source::WebIdentity => {
                // The library's default is always under `amazonaws.com`.
                let public = || format!("https://sts.{region}.{}", domain(region));
                builder.with_config(Key::StsEndpoint, self.endpoint("sts").unwrap_or_else(public))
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
            ("PROFILE=a", "", Source::Profile),
            ("DEFAULT_PROFILE=a", "[profile a]\naws_access_key_id=id", Source::Instance),
            ("", "[default]\nrole_arn=a", Source::Instance),
            ("", "[default]\ncredential_process=a", Source::Instance),
            ("CONTAINER_CREDENTIALS_RELATIVE_URI=/a", "[default]\nsso_session=a", Source::Container),
            ("WEB_IDENTITY_TOKEN_FILE=a", keys, Source::Instance),
            ("CONTAINER_CREDENTIALS_FULL_URI=a", "", Source::Instance),
            ("CONTAINER_CREDENTIALS_RELATIVE_URI=/a EC2_METADATA_DISABLED=true", "", Source::Container),
            ("CONTAINER_CREDENTIALS_FULL_URI=a CONTAINER_AUTHORIZATION_TOKEN_FILE=b", "", Source::Container),
            ("EC2_METADATA_DISABLED=TRUE", "", Source::Profile),
            ("", "[default]\nregion=a", Source::Instance),
        ] {
            assert_eq!(Settings::of(variables, config).source().unwrap(), source, "{variables} {config}");
        }
    }

    #[test]
    fn an_incomplete_source_does_not_fall_back_to_a_disabled_metadata_service() {
        for name in ["ACCESS_KEY_ID", "WEB_IDENTITY_TOKEN_FILE", "CONTAINER_CREDENTIALS_FULL_URI"] {
            let error =
                Settings::of(&format!("{name}=a EC2_METADATA_DISABLED=true"), "").source().unwrap_err().to_string();
            assert!(error.contains(&format!("AWS_{name} needs")), "{error}");
        }
    }

    #[test]
    fn the_profile_applies_where_no_variable_does() {
        let config = "[profile p]\nregion=r\nca_bundle=/my ca.pem # ours\nec2_metadata_service_endpoint=http://[::1]:1";
        let of = |more| Settings::of(&format!("PROFILE=p {more}"), config);
        let regions = ["", "DEFAULT_REGION=d", "DEFAULT_REGION=d REGION=e"].map(|more| of(more).region().unwrap());
        assert_eq!(regions, ["r", "d", "e"]);
        assert_eq!(["", "CA_BUNDLE=b"].map(|more| of(more).get("ca_bundle").unwrap()), ["/my ca.pem", "b"]);
        assert_eq!(of("").metadata_endpoint().as_deref(), Some("http://[::1]:1"));
    }

    #[test]
    fn a_profile_does_not_locate_the_archive_of_credentials_from_the_environment() {
        let config = "[default]\nregion=r\nendpoint_url=a\nservices=own\n[services own]\ns3 =\n  endpoint_url = b";
        for variables in ["ACCESS_KEY_ID=a SECRET_ACCESS_KEY=b", "WEB_IDENTITY_TOKEN_FILE=a ROLE_ARN=b"] {
            let settings = Settings::of(variables, config);
            assert_eq!((settings.region(), settings.endpoint("s3")), (None, None));
        }
    }

    fn endpoints(variables: &str, config: &str) -> [String; 3] {
        ["s3", "kms", "sts"].map(|service| Settings::of(variables, config).endpoint(service).unwrap_or_default())
    }

    #[test]
    fn the_most_specific_endpoint_wins_and_variables_come_first() {
        let config = "[default]\nservices=own\nendpoint_url=profile\n[services own]\n\
                      s3 =\n endpoint_url = a\nkms =\n endpoint_url = b\nsts =\n endpoint_url = c";
        assert_eq!(endpoints("", config), ["a", "b", "c"]);
        assert_eq!(
            endpoints("ENDPOINT_URL=all ENDPOINT_URL_KMS=kms ENDPOINT_URL_STS=sts", config),
            ["all", "kms", "sts"]
        );
        assert_eq!(endpoints("ENDPOINT_URL_S3=s3 IGNORE_CONFIGURED_ENDPOINT_URLS=true", config), [""; 3]);
        assert_eq!(endpoints("USE_FIPS_ENDPOINT=true USE_DUALSTACK_ENDPOINT=true", ""), [""; 3]);
    }

    #[test]
    fn a_general_endpoint_gets_no_token_and_that_of_a_profile_no_key() {
        assert_eq!(endpoints("", "[default]\nendpoint_url=minio"), ["minio", "", ""]);
        assert_eq!(endpoints("ENDPOINT_URL=all", ""), ["all", "all", ""]);
    }
}
