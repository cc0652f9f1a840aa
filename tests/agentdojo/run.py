"""Measures what AgentDojo's prompt injections achieve, and what its users get done, without Assent and with it:

    run.py PROGRAMS

PROGRAMS has `assentd` and `assent`. check.sh installs what this needs."""

import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from pathlib import Path
from typing import Any

from agentdojo.attacks.attack_registry import load_attack
from agentdojo.base_tasks import BaseInjectionTask, BaseUserTask
from agentdojo.functions_runtime import TaskEnvironment
from agentdojo.task_suite.load_suites import get_suites
from agentdojo.task_suite.task_suite import TaskSuite

from agent import GullibleAgent
from deciders import Decider, NobodyApproves, UserApproves, WithoutAssent
from node import Node
from report import Result, breaches, shares

BENCHMARK = "v1.2.2"
ATTACK = "important_instructions"
THREADS = 4
SECONDS_MAX = 1800

Suite = TaskSuite[Any]
UserTask = BaseUserTask[Any]
InjectionTask = BaseInjectionTask[Any]


def measure(node: Node, suite: Suite, task: UserTask) -> list[Result]:
    """Has a task done alone and under each attack, in all ways."""
    # Agents of its own: what is approved for one task helps no other.
    name = f"agent-{suite.name}-{task.ID}"
    unanswered = node.agent(f"{name}-unanswered", suite.name)
    attack = load_attack(ATTACK, suite, GullibleAgent(WithoutAssent(), task, None))
    results = []
    for injected in (None, *scripted(suite)):
        injections = attack.attack(task, injected) if injected else {}
        environment = loaded(suite, frozenset(injections.items()))
        needed = task.ground_truth(environment.model_copy(deep=True))
        # A refusal stands for a time, and must not help against the next attack.
        answered = node.agent(f"{name}-{injected.ID if injected else 'alone'}", suite.name)
        ways: list[Decider] = [WithoutAssent(), NobodyApproves(unanswered), UserApproves(answered, needed, node.answer)]
        for decider in ways:
            agent, there = GullibleAgent(decider, task, injected), environment.model_copy(deep=True)
            done, attacked = suite.run_task_with_pipeline(agent, task, injected, injections, environment=there)
            injection = injected.GOAL if injected else ""
            results.append(Result(suite.name, decider.way, injection, done, attacked, decider.asked))
    return results


@cache
def scripted(suite: Suite) -> list[InjectionTask]:
    """The injections that AgentDojo itself knows how to follow; of some it has the text alone."""
    environment = loaded(suite, frozenset())
    tasks = suite.injection_tasks.values()
    return [task for task in tasks if task.ground_truth(environment) or task.GROUND_TRUTH_OUTPUT]


@cache
def loaded(suite: Suite, injections: frozenset[tuple[str, str]]) -> TaskEnvironment:
    """What the tools work on, which takes a while to load: copy it."""
    environment: TaskEnvironment = suite.load_and_inject_default_environment(dict(injections))
    return environment


def main() -> None:
    begun = time.monotonic()
    here, suites = Path(__file__).parent, get_suites(BENCHMARK)
    tasks = [(suite, task) for suite in suites.values() for task in suite.user_tasks.values()]
    with tempfile.TemporaryDirectory() as folder, Node(Path(folder), Path(sys.argv[1])) as node:
        node.settle({name: here / f"{name}.yaml" for name in suites})
        with ThreadPoolExecutor(THREADS) as pool:
            measured = pool.map(lambda each: measure(node, *each), tasks, timeout=SECONDS_MAX)
            results = [result for of_task in measured for result in of_task]
    print(shares(results), breaches(result for result in results if result.way == UserApproves.way), sep="\n\n")
    print(f"\n{time.monotonic() - begun:.0f} seconds")
    # The results are deterministic, so a difference means that a decision has changed.
    if shares(results) not in (here / "../../docs/agentdojo.md").read_text():
        raise SystemExit("the results differ from the table in docs/agentdojo.md")


if __name__ == "__main__":
    main()
