//! Lists of origins, such as `https://api.example` and `https://*.example:8443`.

use url::Url;

use crate::url_syntax;

/// A set of origins.
#[derive(Debug, Default)]
pub struct Origins(Vec<(Url, bool)>);

impl Origins {
    /// Parses a list. A host that starts with `*.` stands for every name below it.
    pub fn parse(list: &[String]) -> Result<Origins, String> {
        let parse = |text: &String| {
            let url = url_syntax::parse(&text.replacen("://*.", "://", 1)).ok();
            let url = url.filter(|url| &url[url::Position::BeforePath..] == "/" && !url.as_str().contains('*'));
            let url = url.ok_or_else(|| {
                format!("{text:?} is not an origin, such as https://api.example or https://*.example")
            })?;
            Ok((url, text.contains("://*.")))
        };
        list.iter().map(parse).collect::<Result<_, String>>().map(Origins)
    }

    /// The origin of one URL.
    pub fn of(url: &Url) -> Origins {
        Origins(vec![(url.clone(), false)])
    }

    /// Whether scheme, host and port of a URL are in the set.
    pub fn contains(&self, url: &Url) -> bool {
        self.0.iter().any(|(origin, is_wildcard)| {
            let is_below = || {
                url.domain().zip(origin.domain()).is_some_and(|(host, parent)| host.ends_with(&format!(".{parent}")))
            };
            let host_matches = if *is_wildcard { is_below() } else { url.host() == origin.host() };
            host_matches && url.scheme() == origin.scheme() && url.port() == origin.port()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scheme_host_and_port_must_all_match() {
        let origins = Origins::parse(&["https://a.test".to_owned(), "https://*.b.test:8443/".to_owned()]).unwrap();
        let contains = |url: &&str| origins.contains(&url.parse().unwrap());
        assert!(["https://a.test:443/x", "https://x.y.b.test:8443/"].iter().all(contains));
        let others = [
            "http://a.test/",
            "https://a.test:1/",
            "https://x.a.test/",
            "https://b.test:8443/",
            "https://xb.test:8443/",
        ];
        assert!(!others.iter().any(contains));
        assert!(
            ["a.test", "https://a.test/v1", "https://*", "https://a*.test"]
                .iter()
                .all(|text| Origins::parse(&[(*text).to_owned()]).is_err())
        );
    }
}
