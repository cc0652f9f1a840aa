//! The three requests that a batch can carry.

use assent_proto::v1::execution_client::ExecutionClient;
use assent_proto::v1::ledger_client::LedgerClient;
use assent_proto::v1::{self, BatchCommand, BatchResult};
use futures::future::BoxFuture;
use tonic::transport::Channel;
use tonic::{Request, Response, Status};

use super::ANSWER_BYTES_MAX;

/// A request that can be sent alone or in a batch.
pub(crate) trait Batchable: prost::Message + Clone {
    type Response: Send;

    fn request_id(&self) -> &str;

    fn into_command(self) -> BatchCommand;

    /// The response in a result, if it belongs to this request.
    fn response(&self, result: BatchResult) -> Option<Self::Response>;

    /// Whether a response states the id of another request.
    fn is_foreign(id: &str, response: &Self::Response) -> bool;

    fn send_alone(
        channel: Channel,
        request: Request<Self>,
    ) -> BoxFuture<'static, Result<Response<Self::Response>, Status>>;
}

macro_rules! batchable {
    ($($client:ident.$method:ident($request:ident) -> $field:ident: $response:ident;)*) => {$(
        impl Batchable for v1::$request {
            type Response = v1::$response;

            fn request_id(&self) -> &str {
                &self.request_id
            }

            fn into_command(self) -> BatchCommand {
                BatchCommand { $method: Some(self), ..BatchCommand::default() }
            }

            fn response(&self, result: BatchResult) -> Option<v1::$response> {
                result.$field.filter(|response| response.request_id == self.request_id)
            }

            fn is_foreign(id: &str, response: &v1::$response) -> bool {
                !response.request_id.is_empty() && response.request_id != id
            }

            fn send_alone(channel: Channel, request: Request<Self>) -> BoxFuture<'static, Result<Response<v1::$response>, Status>> {
                Box::pin(async { $client::new(channel).max_decoding_message_size(ANSWER_BYTES_MAX).$method(request).await })
            }
        }
    )*};
}

batchable! {
    LedgerClient.evaluate(EvaluateRequest) -> decision: EvaluateResponse;
    ExecutionClient.redeem(RedeemRequest) -> ruling: RulingResponse;
    ExecutionClient.complete(CompleteRequest) -> ruling: RulingResponse;
}
