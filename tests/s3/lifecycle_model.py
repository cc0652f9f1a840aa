"""What the lifecycle nemesis was promised, and the pure comparison with what it observes."""

from dataclasses import dataclass, field

# Each tenant's retention class. Both destroy expired payloads.
CLASS_DAYS = {"acme": 1, "borealis": 30}


@dataclass
class Call:
    tenant: str
    text: str
    seq: int
    day: int
    is_erased: bool = False
    is_held: bool = False
    is_lost: bool = False

    def has_expired(self, day):
        return not self.is_held and day - self.day > CLASS_DAYS[self.tenant]


@dataclass
class Observation:
    day: int
    # The texts in the payloads that an auditor can read.
    readable: set
    # The credentials that still authenticate.
    accepted: set


@dataclass
class Model:
    calls: list = field(default_factory=list)
    revoked: set = field(default_factory=set)

    def kept(self):
        return [call for call in self.calls if not call.is_lost]

    def violations(self, seen):
        found = [f"the revoked credential {name} works" for name in self.revoked & seen.accepted]
        for call in self.calls:
            is_gone = call.is_erased or call.is_lost or call.has_expired(seen.day)
            if is_gone == (call.text in seen.readable):
                found.append(f"on day {seen.day}, {'readable' if is_gone else 'destroyed'}: {call}")
        return found
