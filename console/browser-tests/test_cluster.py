"""The Cluster page on a healthy node. test_demo.py also sees it after a node was killed."""

from playwright.sync_api import expect

from conftest import Visit
from ledger import Ledger, Tenant
from visits import Console, Visits, assert_accessible


def test_an_operator_sees_the_nodes_and_the_checks_of_doctor(visits: Visits, console: Console, ledger: Ledger) -> None:
    page = visits.open(console, ledger.operator, "/cluster", phone=True)
    expect(page.get_by_role("list", name="Nodes").get_by_role("listitem")).to_contain_text(["Leader"])
    for name, result in (("Disk space", "MiB free"), ("Backup", "not configured"), ("Certificates", "expires on")):
        expect(page.locator(".check", has_text=name)).to_contain_text(result)
    assert_accessible(page)


def test_an_auditor_of_the_ledger_sees_the_nodes_only(visits: Visits, console: Console, ledger: Ledger) -> None:
    page = visits.open(console, ledger.issue("-", "cluster-auditor", "auditor"), "/cluster")
    expect(page.get_by_text("Healthy")).to_be_visible()
    expect(page.get_by_text("Only operators can examine the nodes")).to_be_visible()


def test_a_tenant_has_neither_this_page_nor_the_demo(visit: Visit, tenant: Tenant) -> None:
    page = visit(tenant, "admin", "/cluster")
    expect(page.get_by_text("You do not have access")).to_be_visible()
    for name in ("Cluster", "Demo"):
        expect(page.get_by_role("link", name=name)).to_have_count(0)


def test_without_a_response_no_node_is_said_to_be_up(visits: Visits, console: Console, ledger: Ledger) -> None:
    page = visits.open(console, ledger.operator, "/cluster")
    expect(page.get_by_text("In sync")).to_be_visible()
    page.route(lambda url: "/api/cluster" in url, lambda route: route.abort())
    expect(page.get_by_text("The state of the nodes is unknown")).to_be_visible()
    for claim in ("In sync", "Nodes up"):
        expect(page.get_by_text(claim)).to_have_count(0)
