#!/usr/bin/python3
"""The page of a node, as a browser shows it."""

import contextlib
import re
import sys

from browser import LAPTOP, PHONE, browser
from harness import Cluster, ReplyError, run_tests, wait_until
from support.manual import user_command
from support.members import address
from support.regions import RegionCluster, ask
from dynamodb.test_dynamodb_data import create, index, item, put, strings

SETTINGS = {"storage": "memory", "partitions": 64}


def assert_first_screen_has_all(page):
    for size in (PHONE, LAPTOP):
        page.look(size)
        assert page.out_of_sight("h1, #advice p, #members li, #latency, #error-rate, #cluster-facts div") == [], size


def test_members_and_one_that_dies():
    with Cluster(3, settings={**SETTINGS, "shards": 2}) as cluster, browser() as page:
        first, second, third = cluster.nodes
        for number in range(100):
            first.ask("SET", f"key:{number}", "v")
        page.open(first)
        wait_until(lambda: page.text("h1") == "Clients are served.", "it says that clients are served")
        assert set(page.texts("#members .name")) == {address(node) for node in cluster.nodes}
        assert page.texts("#members .state").count("reachable") == 2
        assert page.text("#copies") == "100 %"
        assert page.texts("#members .version") == [f"version {first.info()['gramme_version']}"] * 3
        wait_until(lambda: page.texts("#cluster-facts dd") == ["100", "none"], "all keys count, and there is no backup")
        assert_first_screen_has_all(page)

        page.run("window.polls = 0; const ask = window.fetch;"
                 "window.fetch = (...words) => { window.polls++; return ask(...words); }")
        third.kill()
        wait_until(lambda: page.text("h1") == f"{address(third)} is unreachable.", "it says who is missing")
        assert page.run("return window.polls") <= 2, "within 3 s of its own polls, one each 2 s"
        assert re.fullmatch(r"Clients are served\. unreachable since .*\d:\d\d \(\d+ seconds?\)", page.text("#cause"))
        assert page.texts("#advice .command") == [f"gramme cluster replace {address(third)} NEW --dead"]
        assert page.run("return document.body.dataset.tone") == "degraded"
        assert page.text("#copies") == "66 %"
        assert_first_screen_has_all(page)

        page.run("document.querySelector('#members button').click()")
        assert page.run("return document.querySelector('#members button').getAttribute('aria-pressed')") == "true"
        second.kill()

        def shows_errors():
            with contextlib.suppress(ReplyError, OSError):
                first.ask("SET", "key:0", "v")
            return page.text("#service") == "Clients are not served." and "NOREPLICAS" in page.text("#error-rate-codes")
        wait_until(shows_errors, "it says that clients are not served, and what they get")
        assert float(page.text("#error-rate").removesuffix(" %")) > 0
        assert page.text("h1") == f"{address(second)} and {address(third)} are unreachable."
        assert page.text(".words").count("remove-lost") == 1 and "refuses writes" not in page.text(".words")
        assert "no-write-quorum" in page.text("#effects") and page.texts("#cluster-facts dd")[0] == "100"
        assert_first_screen_has_all(page)
        first.kill()
        wait_until(lambda: "has not answered for" in page.text("h1"), "it says that the node does not answer")


def test_regions_and_their_separation():
    with RegionCluster({"east": 1, "west": 1}, replicas=1, settings=SETTINGS) as cluster, browser() as page:
        def lags():
            return page.texts("#region-links [data-label=Lag]")
        page.open(cluster.nodes[0])
        wait_until(lambda: lags() == ["none", "none"], "neither region is behind")
        assert page.texts("#region-links th") == ["east → west", "west → east"]
        ask(cluster.nodes[0], "GRAMME.KEYSPACE", "SET", "lock:", "home-region", "east")
        wait_until(lambda: "1 in east" in page.text("#keyspaces"), "the home region is shown")
        cluster.separate()
        ask(cluster.nodes[0], "SET", "key", "value")
        wait_until(lambda: page.text("h1").startswith("Region west is unreachable"), "west is missed")
        wait_until(lambda: lags()[0].endswith(" s") and lags()[1] == "unknown", "the lag grows")


def test_leaders_appear_with_a_linearizable_keyspace() -> None:
    with Cluster(1, settings={"partitions": 64, "replicas": 1}) as cluster, browser() as page:
        def facts() -> dict[str, str]:
            return dict(zip(page.texts("#leader-facts dt"), page.texts("#leader-facts dd")))
        node = cluster.nodes[0]
        page.open(node)
        wait_until(lambda: "eventual" in page.text("#keyspaces"), "the keyspaces are shown")
        assert page.run("return document.querySelector('#leaders').hidden")
        node.ask("GRAMME.KEYSPACE", "SET", "pay:", "consistency", "linearizable")
        node.ask("SET", "pay:1", "sent")
        wait_until(lambda: facts()["Partitions led"] == "1", "the leader is shown")
        assert facts() == {"Partitions led": "1", "Elections won": "1", "Elections failed": "0", "Stuck transactions": "0"}
        assert not page.run("return document.querySelector('#leaders').hidden") and page.text("#leader-advice") == ""

        assert page.texts("#cluster-facts dd")[1:] == ["none"]
        node.ask("GRAMME.SNAPSHOT", "ARCHIVED 7200000")
        wait_until(lambda: page.text("#cluster-facts").count("2 hours ago") == 2, "the ages of the backups are shown")

        page.run("const ask = window.fetch; window.fetch = async (...words) => new Response((await (await ask(...words))"
                 ".text()).replace(/(stuck_transactions.:)0/, (_, name) => name + 2))")
        wait_until(lambda: facts()["Stuck transactions"] == "2", "stuck transactions are shown")
        assert "keeps its keys locked" in page.text("#leader-advice")
        assert not page.complaints(), page.complaints()


def test_what_clients_write_stays_text():
    """Keys and names with markup, quotes and control characters."""
    hostile = '<script>document.title="broken"</script><img src=x onerror="alert(1)">"\'\x1b[31m\x00\u202e&lt;'
    with Cluster(1, settings={**SETTINGS, "replicas": 1}) as cluster, browser() as page:
        node = cluster.nodes[0]
        with node.connect() as connection:
            connection.command("CONFIG", "SET", "slowlog-log-slower-than", 0)
            connection.command("GRAMME.KEYSPACE", "SET", '<b>"bold"</b>:', "DURABILITY", "none")
            connection.command("ACL", "SETUSER", "<script>alert(2)</script>", "on")
            connection.command("SET", hostile, "v")
        page.open(node)
        wait_until(lambda: page.texts("#slow code"), "slow commands are shown")
        assert any(text.startswith(f"SET {hostile[:60]}") for text in page.texts("#slow code")), page.texts("#slow code")
        assert '<b>"bold"</b>:' in page.texts("#keyspaces th"), page.texts("#keyspaces th")
        wait_until(lambda: node.ask("TYPE", hostile) and hostile[:60] in page.text("#load-keys"), "the key is hot")
        assert "eventual" in page.text("#keyspaces"), page.text("#keyspaces")
        assert page.run("return document.querySelectorAll('main script, main img, main b').length") == 0
        assert page.text("h1") == "Clients are served." and page.run("return document.title").startswith("Clients are")
        assert not page.complaints(), page.complaints()


def test_tables_are_listed():
    with Cluster(1, settings={**SETTINGS, "replicas": 1}) as cluster, browser() as page:
        node = cluster.nodes[0]
        create(node, "orders", AttributeDefinitions=strings("id", "shop"),
               GlobalSecondaryIndexes=[index("by-shop", "shop")])
        put(node, "orders", [item(1), item(2)])
        page.open(node)
        wait_until(lambda: page.texts("#table-rows tr > *") == ["orders", "active", "2", "by-shop"], "it is listed")
        assert set(page.texts("#bucket-rows tr > :first-child")) == {"orders", "orders/by-shop"}
        assert page.texts("#keyspaces th") == ["all other keys", "DynamoDB tables"]
        put(node, "orders", [item(3)])
        wait_until(lambda: page.texts("#table-requests tr > *")[:2] == ["orders", "BatchWriteItem"], "requests show")
        assert not page.complaints(), page.complaints()


def test_the_login_can_be_in_the_url():
    """The user is that of the manual."""
    with Cluster(1, settings={**SETTINGS, "replicas": 1}) as cluster, browser() as page:
        node = cluster.nodes[0]
        create(node, "orders")
        page.open(node, "watcher:unused")
        wait_until(lambda: page.text("h1") == "Clients are served.", "a node without a password shows its page")

        node.ask(*user_command("monitoring.md", "watcher"), ">p@ss:word", "+gramme.dynamodb", "+dynamodb|listtables",
                 "+dynamodb|describetable", "%R~dynamodb:*")
        page.driver.get("about:blank")
        node.ask("ACL", "SETUSER", "default", ">closed")
        page.open(node, "watcher:p%40ss%3Aword")
        wait_until(lambda: page.text("h1") == "Clients are served.", "the page is shown to the user")
        wait_until(lambda: page.texts("#table-rows tr > *")[:2] == ["orders", "active"], "the table is listed")
        assert page.texts("#members .name") == [f"{node.host}:{node.port}"]


def test_a_phone_shows_the_disk_and_an_outage():
    with Cluster(1, settings={"partitions": 64, "durability": "interval"}) as cluster, browser() as page:
        node = cluster.nodes[0]
        page.look(PHONE)
        page.open(node)

        def shapes(name):
            return page.run(f"return document.querySelector('#rate-chart .{name}').getAttribute('d') ?? ''").count("M")
        wait_until(lambda: shapes("line") > 0, "the chart has begun")
        assert "Free disk space" in page.text("#facts") and "% full" in page.text("#members .disk")
        assert "Room for writes" in page.text("#space") and "NaN" not in page.text("#space")
        node.kill()
        wait_until(lambda: shapes("outage") > 0, "the outage is shown while it lasts")
        node.start()
        wait_until(lambda: shapes("line") > 1, "the line resumes after a gap")
        assert "not serving for" in page.text("#outage")

        page.run("for (const part of document.querySelectorAll('#place, #members .place, #keyspaces th'))"
                 "part.textContent = 'long'.repeat(16)")
        assert page.run("return [...document.querySelectorAll('html, .scrolls')].filter((part) => "
                        "part.scrollWidth > Math.min(part.clientWidth, arguments[0])).length", PHONE[0]) == 0


if __name__ == "__main__":
    sys.exit(run_tests(globals()))
