//! HTTP endpoints that async handlers await.

use std::collections::BTreeMap;
use std::fmt;

use crate::call::Now;
use crate::completions::Kind;
use crate::function::{Function, Live, Options, Param, Role};
use crate::json::{self, Json};
use crate::step;
use crate::workflow::StepEffect;

/// An HTTP API that the pipeline file declares under `endpoints`, with the name of the parameter: `risk:
/// &weir::Endpoint`. The handler must be an `async fn`.
pub struct Endpoint {
    name: &'static str,
}

/// A request to an endpoint.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EndpointRequest {
    /// GET if empty.
    pub method: String,
    /// The path, relative to the endpoint's URL. It can include a query.
    pub path: String,
    /// The headers.
    pub headers: BTreeMap<String, String>,
    /// The body.
    pub body: Vec<u8>,
}

/// A server's response. A status such as 404 is not an error.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EndpointResponse {
    /// The HTTP status.
    pub status: i32,
    /// The headers, by lowercase name.
    pub headers: BTreeMap<String, String>,
    /// The body.
    pub body: Vec<u8>,
}

impl EndpointResponse {
    /// Decodes the body as JSON.
    pub fn json<T: Json>(&self) -> Result<T, String> {
        json::parse(&String::from_utf8_lossy(&self.body))
            .map_err(|why| format!("decode the response with status {}: {why}", self.status))
    }
}

/// A request that was invalid, failed in all of its attempts, or was canceled with its workflow.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EndpointError {
    /// Why it failed.
    pub message: String,
    /// The response to the last attempt. Its status is 0 if there was none.
    pub response: EndpointResponse,
}

impl EndpointError {
    /// Returns the request's effect if the workflow was canceled.
    pub fn canceled(&self) -> Option<StepEffect> {
        StepEffect::of(&self.message)
    }
}

impl fmt::Display for EndpointError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for EndpointError {}

#[derive(crate::Json)]
pub struct RequestHead {
    pub endpoint: String,
    pub method: String,
    pub path: String,
    pub headers: BTreeMap<String, String>,
}

#[derive(crate::Json)]
pub struct ResponseHead {
    pub status: i32,
    pub headers: BTreeMap<String, String>,
    pub error: String,
}

impl Endpoint {
    /// Sends a GET request.
    pub async fn get(&self, path: &str) -> Result<EndpointResponse, EndpointError> {
        self.request(EndpointRequest { path: path.to_owned(), ..EndpointRequest::default() }).await
    }

    /// Sends a value as JSON in a POST request.
    pub async fn post<T: Json>(&self, path: &str, value: &T) -> Result<EndpointResponse, EndpointError> {
        let headers = [("content-type".to_owned(), "application/json".to_owned())].into();
        let body = json::text_of(value).into_bytes();
        self.request(EndpointRequest { method: "POST".to_owned(), path: path.to_owned(), headers, body }).await
    }

    /// Sends a request. Use [`crate::join()`] for concurrent requests.
    pub async fn request(&self, request: EndpointRequest) -> Result<EndpointResponse, EndpointError> {
        let EndpointRequest { method, path, headers, body } = request;
        let method = if method.is_empty() { "GET".to_owned() } else { method };
        let head = RequestHead { endpoint: self.name.to_owned(), method, path, headers };
        let (head, body) = step::issue(Kind::Request, json::text_of(&head), body).await;
        let ResponseHead { status, headers, error } =
            json::parse(&head).map_err(|message| EndpointError { message, ..EndpointError::default() })?;
        let response = EndpointResponse { status, headers, body };
        if error.is_empty() { Ok(response) } else { Err(EndpointError { message: error, response }) }
    }
}

impl Live for Endpoint {}

impl Param for Endpoint {
    type Live = Self;

    fn declare(f: &mut Function, _: &'static str, options: &Options) -> usize {
        let number = f.endpoints.iter().position(|e| *e == options.name).unwrap_or_else(|| {
            f.endpoints.push(options.name);
            f.endpoints.len() - 1
        });
        f.part::<Self>(Role::Other, options.name, number, |o, number| {
            Ok(Box::new(Self { name: o.function.endpoints[number] }))
        })
    }

    fn lend(live: &mut Self, _: Now) -> &mut Self {
        live
    }
}
