//! The pages, scripts and styles of `web/`, which `build.rs` embeds.

use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::LazyLock;

use assent_ledger::hash::sha256;
use axum::extract::State;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE, ETAG, IF_NONE_MATCH};
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::response::{IntoResponse, Response};

use crate::api::error::ApiError;
use crate::app::App;

struct Asset {
    path: &'static str,
    media_type: &'static str,
    bytes: &'static [u8],
}

const ASSETS: &[Asset] = include!(concat!(env!("OUT_DIR"), "/assets.rs"));
/// The first path segments of the pages. The browser routes within them.
const PAGES: [&str; 11] =
    ["", "approvals", "activity", "runs", "events", "policy", "people", "evidence", "usage", "cluster", "sign-in"];

/// Each asset with its entity tag.
static BY_PATH: LazyLock<HashMap<&str, (&Asset, String)>> = LazyLock::new(|| {
    ASSETS.iter().map(|asset| (asset.path, (asset, format!("\"{}\"", sha256(&[asset.bytes]))))).collect()
});

/// Answers every request that no route of the API matches.
pub async fn serve(State(app): State<App>, method: Method, uri: Uri, headers: HeaderMap) -> Result<Response, ApiError> {
    let missing = || ApiError::not_found("the console has no such path; check the address");
    let path = uri.path().trim_start_matches('/');
    let (first, rest) = path.split_once('/').unwrap_or((path, ""));
    let is_demo = app.config().demo.is_some();
    let (file, status) = match first {
        _ if !method.is_safe() => return Err(missing()),
        "api" => return Err(missing()),
        "assets" if !is_demo && rest.split(['/', '.']).any(|part| part == "demo") && rest.ends_with(".js") => {
            return Err(missing());
        }
        "assets" => (rest, StatusCode::OK),
        page if PAGES.contains(&page) || (is_demo && page == "demo") => ("index.html", StatusCode::OK),
        _ => ("index.html", StatusCode::NOT_FOUND),
    };
    let (asset, tag) = BY_PATH.get(file).ok_or_else(missing)?;
    let base = app.site().base();
    let (mut tag, mut body) = (tag.clone(), Cow::Borrowed(asset.bytes));
    // Scripts find the base in their own address, so only the page has to name it.
    if file == "index.html" && !base.is_empty() {
        body = String::from_utf8_lossy(asset.bytes).replace("=\"/", &format!("=\"{base}/")).into_bytes().into();
        tag = format!("\"{}\"", sha256(&[&body]));
    }
    // `no-cache` revalidates, so that a browser never mixes the scripts of two releases.
    let caching = [(ETAG, tag.as_str()), (CACHE_CONTROL, "no-cache")];
    if status.is_success() && headers.get(IF_NONE_MATCH).is_some_and(|known| *known == tag) {
        return Ok((StatusCode::NOT_MODIFIED, caching).into_response());
    }
    Ok((status, caching, [(CONTENT_TYPE, asset.media_type)], body).into_response())
}

#[cfg(test)]
mod tests {
    use super::PAGES;

    #[test]
    fn every_route_of_the_browser_is_a_page() {
        let routes = include_str!("../web/routes.js").split("{ name: \"").skip(1);
        let names: Vec<_> = routes.filter_map(|rest| rest.split('"').next()).filter(|name| *name != "demo").collect();
        assert!(!names.is_empty() && names.iter().all(|name| PAGES.contains(name)), "{names:?}");
    }
}
