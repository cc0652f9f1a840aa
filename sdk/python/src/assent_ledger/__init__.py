"""Guards the tools of AI agents: each call is decided and recorded on an Assent ledger before it runs."""

from .approvals import ApprovalStatus
from .client import Assent
from .errors import (
    AssentError,
    Denied,
    InvalidMessage,
    NotDone,
    OutcomeMissing,
    ReplayDifference,
    ReplayError,
    ResultErased,
    ResultNotJson,
    ResultTooLarge,
    Suspended,
    Undecided,
    Unrecorded,
    WaitsForApproval,
)
from .events import RecordedEvent
from .hooks import DecisionEvent, OutcomeEvent
from .leases import Lease, Leases
from .memory import Memory, MemoryWrite
from .messages import Message, Messages, SigningKey
from .model_usage import Price
from .recording import Recording
from .replay import GovernedCall, Replay
from .retrieval import Withheld
from .runs import Run
from .started import Started
from .wire import Usage

__all__ = [
    "ApprovalStatus",
    "Assent",
    "AssentError",
    "DecisionEvent",
    "Denied",
    "GovernedCall",
    "InvalidMessage",
    "Lease",
    "Leases",
    "Memory",
    "MemoryWrite",
    "Message",
    "Messages",
    "NotDone",
    "OutcomeEvent",
    "OutcomeMissing",
    "Price",
    "RecordedEvent",
    "Recording",
    "Replay",
    "ReplayDifference",
    "ReplayError",
    "ResultErased",
    "ResultNotJson",
    "ResultTooLarge",
    "Run",
    "SigningKey",
    "Started",
    "Suspended",
    "Undecided",
    "Unrecorded",
    "Usage",
    "WaitsForApproval",
    "Withheld",
]
