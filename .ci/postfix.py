"""Sends a node's emails through a private Postfix, and checks what arrives in its one mailbox.

Usage: postfix.py ONSALE DIRECTORY, where DIRECTORY has the unpacked packages postfix and sasl2-bin.
Postfix listens on loopback and has no SMTP client, so nothing can leave the machine.
"""

import email.policy
import json
import os
import re
import secrets
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from email.message import EmailMessage
from email.parser import Parser
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[1] / "chaos-tests/peers"))

from processes import free_ports

from cluster import Node, wait_until_ready

ONSALE, ROOT = (Path(argument).resolve() for argument in sys.argv[1:])
PLAN = Path("config/plans/theatre.json").resolve()
PASSWORD = secrets.token_hex(16)
PLAIN, STARTTLS, TLS, *NODE_PORTS = free_ports(6)
NODE = Node(ONSALE, 1, ROOT / "node", NODE_PORTS, secrets.token_hex(32))
ENVIRONMENT = {
    "PATH": os.environ["PATH"],
    "LD_LIBRARY_PATH": f"{ROOT}/usr/lib/postfix",
    "ONSALE_URL": f"http://{NODE.http_address}",
    "ONSALE_KEY": NODE.operator_key,
}
# Postfix allows fewer connections than the node wants.
MAIN_CF = f"""
compatibility_level = 3.6
myhostname = mx.venue.test
inet_interfaces = 127.0.0.1
inet_protocols = ipv4
mail_owner = daemon
setgid_group = mail
import_environment = MAIL_CONFIG MAIL_LOGTAG POSTLOG_SERVICE POSTLOG_HOSTNAME LD_LIBRARY_PATH
daemon_directory = {ROOT}/usr/lib/postfix/sbin
meta_directory = {ROOT}/etc/postfix
queue_directory = {ROOT}/queue
data_directory = {ROOT}/state
maillog_file = /dev/stdout
alias_maps =
mydestination =
default_transport = error:this instance does not relay
relay_transport = $default_transport
virtual_mailbox_domains = buyer.test xn--mller-kva.test
virtual_mailbox_base = {ROOT}/mail
virtual_mailbox_maps = static:all/
virtual_uid_maps = static:65534
virtual_gid_maps = static:65534
smtpd_peername_lookup = no
smtpd_relay_restrictions = reject_unauth_destination
smtpd_recipient_restrictions = check_recipient_access texthash:{ROOT}/recipients
smtpd_client_connection_count_limit = 3
smtpd_client_event_limit_exceptions =
smtpd_tls_chain_files = {ROOT}/tls.key {ROOT}/tls.pem
smtpd_sasl_local_domain = venue.test
cyrus_sasl_config_path = {ROOT}/etc/postfix/sasl
"""
LOGIN = "-o smtpd_sasl_auth_enable=yes -o smtpd_client_restrictions=permit_sasl_authenticated,reject"
MASTER_CF = f"""
{PLAIN} inet n - n - - smtpd
{STARTTLS} inet n - n - - smtpd {LOGIN} -o smtpd_tls_security_level=encrypt
{TLS} inet n - n - - smtpd {LOGIN} -o smtpd_tls_wrappermode=yes
anvil unix - - n - 1 anvil
cleanup unix n - n - 0 cleanup
error unix - - n - - error
postlog unix-dgram n - n - 1 postlogd
proxymap unix - - n - - proxymap
qmgr unix n - n 1 1 qmgr
rewrite unix - - n - - trivial-rewrite
tlsmgr unix - - n - 1 tlsmgr
virtual unix - n n - - virtual
"""


def run(*command: object, stdin: str = "", succeeds: bool = True) -> str:
    words = [str(word) for word in command]
    done = subprocess.run(words, input=stdin, capture_output=True, text=True, cwd=ROOT, env=ENVIRONMENT, check=False)
    assert (done.returncode == 0) == succeeds, f"{words}: {done.stdout}{done.stderr}"
    return done.stdout if succeeds else done.stderr


def until(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < deadline, f"timed out waiting until {what}"
        time.sleep(0.2)


@contextmanager
def running(ready: str, *command: str) -> Iterator[None]:
    """Runs a server in its own process group, because Postfix signals its whole group when it stops."""
    log = ROOT / f"{Path(command[0]).name}.log"
    with log.open("w") as output:
        server = subprocess.Popen(
            command, stdout=output, stderr=output, cwd=ROOT, env=ENVIRONMENT, start_new_session=True
        )
    try:
        until(f"{log.stem} starts", lambda: ready in log.read_text() or server.poll() is not None)
        assert server.poll() is None, f"{log.stem} did not start"
        yield
    except BaseException:
        print(log.read_text()[-4000:], file=sys.stderr)
        raise
    finally:
        server.terminate()
        server.wait()


def configure_postfix() -> None:
    queues = ["active", "bounce", "corrupt", "defer", "deferred", "incoming", "pid", "private", "public"]
    for name in ["mail", "state", *(f"queue/{queue}" for queue in queues)]:
        (ROOT / name).mkdir(parents=True)
        shutil.chown(ROOT / name, "nobody" if name == "mail" else "daemon")
    (ROOT / "etc/postfix/main.cf").write_text(MAIN_CF)
    (ROOT / "etc/postfix/master.cf").write_text(MASTER_CF)
    (ROOT / "etc/postfix/sasl/smtpd.conf").write_text(f"mech_list: PLAIN LOGIN\nsasldb_path: {ROOT}/users\n")
    (ROOT / "recipients").write_text("late@buyer.test 450 4.2.0 Greylisted\ngone@buyer.test 550 5.1.1 No such user\n")
    run(ROOT / "usr/sbin/saslpasswd2", "-c", "-p", "-f", "users", "-u", "venue.test", "onsale", stdin=PASSWORD)
    shutil.chown(ROOT / "users", "daemon")
    request = "req -x509 -newkey rsa:2048 -nodes -subj /CN=Postfix -keyout tls.key -out tls.pem"
    run("openssl", *request.split(), "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:FALSE")


def configure_node() -> None:
    login = f"ca_cert = '{ROOT}/tls.pem'\nuser = 'onsale'\nsecret ="
    destinations = {
        "starttls": f"to = 'smtp://127.0.0.1:{STARTTLS}'\n{login} '{PASSWORD}'",
        "tls": f"to = 'smtps://127.0.0.1:{TLS}'\n{login} '{PASSWORD}'",
        "plain": f"to = 'smtp://127.0.0.1:{PLAIN}'",
        "wrong-password": f"to = 'smtps://127.0.0.1:{TLS}'\n{login} 'wrong'",
    }
    text = "notifications.allow_private = ['127.0.0.1']\n"
    for name, keys in destinations.items():
        text += f"[[notifications.destinations]]\nname = '{name}'\ncarries = 'email'\nfrom = 'box@venue.test'\n{keys}\n"
    NODE.configure(text)


def sell(event: int, address: str) -> str:
    hold = NODE.request("POST", f"/v1/events/{event}/counter/holds", {"lines": [{"quantity": 2}]})["hold_id"]
    order = {"hold_id": hold, "payment_reference": "cash", "name": "Zoë 王", "email": address}
    return str(NODE.request("POST", f"/v1/events/{event}/counter/orders", order)["order_id"])


def received(address: str) -> list[EmailMessage]:
    """Waits for a first message to the address, and returns all of them."""

    def texts() -> list[str]:
        stored = (file.read_text() for file in ROOT.glob("mail/all/new/*"))
        return [text for text in stored if f"\nX-Original-To: {address}\n" in text]

    until(f"{address} has an email", texts)
    return [Parser(EmailMessage, policy=email.policy.default).parsestr(text) for text in texts()]


def check_test_messages() -> None:
    test = (ONSALE, "ctl", "notifications", "test")
    for destination, protocol in {"plain": "ESMTP", "starttls": "ESMTPSA", "tls": "ESMTPSA"}.items():
        run(*test, f"{destination}@buyer.test", "--destination", destination)
        (message,) = received(f"{destination}@buyer.test")
        assert protocol in message["Received"].split(), message["Received"]
    assert "535" in run(*test, "ada@buyer.test", "--destination", "wrong-password", succeeds=False)
    assert "Relay access denied" in run(*test, "ada@elsewhere.test", succeeds=False)


def check_confirmation(message: EmailMessage) -> None:
    assert message["To"].addresses[0].display_name == "Zoë 王", message["To"]
    parts = list(message.walk())
    assert not any(part.defects for part in parts)
    contents = {part.get_content_type(): part.get_content() for part in parts if not part.is_multipart()}
    assert "Café Royal" in contents["text/plain"] and "Café Royal" in contents["text/html"]
    assert contents["application/pdf"].startswith(b"%PDF-") and contents["image/png"].startswith(b"\x89PNG")
    assert "Café Royal" in contents["text/calendar"]
    images = {part["Content-ID"].strip("<>") for part in parts if part["Content-ID"]}
    assert len(images) == 2 and images == set(re.findall(r'"cid:([^"]+)"', contents["text/html"]))


def main() -> None:
    configure_postfix()
    configure_node()
    postfix = ("daemon started", f"{ROOT}/usr/lib/postfix/sbin/master", "-d", "-c", f"{ROOT}/etc/postfix")
    NODE.start()
    try:
        wait_until_ready([NODE])
        start = (datetime.now(UTC) + timedelta(days=30)).isoformat(timespec="seconds")
        details = ("--name", "Aida", "--venue", "Café Royal", "--starts-at", start, "--plan", PLAN)
        event = json.loads(run(ONSALE, "ctl", "--json", "events", "create", *details))["event_id"]
        run(ONSALE, "ctl", "events", "open", event)
        # These orders wait for Postfix, and then leave in parallel.
        buyers = [f"buyer{number}@buyer.test" for number in range(30)] + ["zoë@buyer.test"]
        orders = {to: sell(event, to) for to in ["late@buyer.test", "gone@buyer.test", "ada@müller.test", *buyers]}
        buyers.append("ada@xn--mller-kva.test")
        with running(*postfix):
            for buyer in buyers:
                check_confirmation(received(buyer)[0])
            show = (ONSALE, "ctl", "notifications", "show", event)
            until("the refused order is listed", lambda: orders["gone@buyer.test"] in run(*show))
            check_test_messages()
        (ROOT / "recipients").write_text("")
        with running(*postfix):
            check_confirmation(received("late@buyer.test")[0])
        assert all(len(received(buyer)) == 1 for buyer in buyers), "an email arrived twice"
    except BaseException:
        print(NODE.child.error("logged:"), file=sys.stderr)
        raise
    finally:
        NODE.kill()


if __name__ == "__main__":
    main()
