"""Send alerts as email, by SMTP."""

import contextlib
import re
import smtplib
import ssl
from collections.abc import Mapping, Sequence
from email.message import EmailMessage
from email.utils import formatdate
from typing import ClassVar
from urllib.parse import unquote, urlsplit

from pydantic import Field, field_validator

from rapid.alerts.messages import Message, ReportMessage
from rapid.alerts.receivers import ENCODING_HINT, Receiver, has_server
from rapid.base.http.site_network import is_loopback, make_ssl_context
from rapid.errors import RefusedError, StoreError
from rapid.redaction import hide_secrets, list_url_secrets

TIMEOUT_S = 30.0

TLS_PORT = 465
"""The port that starts with TLS (RFC 8314)."""

OPTIONAL_TLS = "tls=optional"
"""The query with which the address of a relay on another machine allows unverified and unencrypted mail."""

SMTP_MESSAGE_TOO_LARGE = 552
"""The only SMTP error that is not retried. Errors about the sender, login or recipients can be fixed in the settings."""

_EMAIL_ADDRESS = re.compile(r"[!#-+\--9=?A-Z^-~]+@[A-Za-z0-9.-]+")


class Mail(Receiver):
    """One or more email addresses. A message is retried for each address that the server has refused."""

    links_picture: ClassVar[bool] = False

    email: str = Field(description="Mail addresses, as a list or separated by commas.")
    smtp: str = Field(
        default="smtp://localhost", repr=False, description="HOST:PORT, or smtp[s]://USER:PASSWORD@HOST:PORT."
    )
    sender: str | None = Field(default=None, description="By default the login if it is a mail address.")

    @field_validator("email", "sender", mode="before")
    @classmethod
    def _check_addresses(cls, value: object) -> str:
        addresses = [str(part).strip() for part in (value if isinstance(value, list) else str(value).split(","))]
        if not all(_EMAIL_ADDRESS.fullmatch(address) for address in addresses):
            raise ValueError("must be an address like observers@example.org")
        return ", ".join(addresses)

    @field_validator("smtp")
    @classmethod
    def _check_server(cls, server: str) -> str:
        url = server if "://" in server else f"smtp://{server}"
        if not has_server(url, "smtp", "smtps") or url.count("@") != urlsplit(url).netloc.count("@"):
            hint = f"; {ENCODING_HINT}" if "@" in url else ""
            raise ValueError(f"must be HOST:PORT, or an address with smtp:// or smtps://{hint}")
        return url.replace("smtp:", "smtps:", 1) if urlsplit(url).port == TLS_PORT and url.startswith("smtp:") else url

    @property
    def name(self) -> str:
        """The name shown in the status, with the addresses."""
        return f"email {self.email}"

    @property
    def secrets(self) -> list[str]:
        """The login of the mail server."""
        return list_url_secrets(self.smtp)

    @property
    def recipients(self) -> tuple[str, ...]:
        """The mailboxes."""
        return tuple(dict.fromkeys(self.email.split(", ")))

    @property
    def _from_address(self) -> str:
        login = unquote(urlsplit(self.smtp).username or "")
        return self.sender or (login if _EMAIL_ADDRESS.fullmatch(login) else "rapid@localhost")

    def send_to(self, message: Message, recipients: Sequence[str]) -> Mapping[str, str]:
        """Send one mail to some mailboxes; return the server's reply for each one that it has refused."""
        return self._send_mail(self._make_mail(message), recipients)

    def send_report(self, report: ReportMessage, recipients: Sequence[str]) -> Mapping[str, str]:
        """Send the report as text, with the HTML file attached, because mail programs show no inline drawings."""
        mail = self._start_mail(report.id, report.subject, f"{report.text}\n\n{report.url}".strip())
        mail.add_attachment(report.html, subtype="html", filename=report.file_name, cte="base64")
        return self._send_mail(mail, recipients)

    def _send_mail(self, mail: EmailMessage, recipients: Sequence[str]) -> Mapping[str, str]:
        host = urlsplit(self.smtp).hostname
        try:
            with contextlib.closing(self._connect()) as connection:
                self._secure_and_log_in(connection)
                refused = connection.send_message(mail, self._from_address, list(recipients))
                with contextlib.suppress(OSError):  # the mail was accepted, and must not be sent again
                    connection.quit()
        except smtplib.SMTPRecipientsRefused as error:
            # After a 421 the server has closed the connection, so the recipients that it had accepted get nothing either.
            refused = dict.fromkeys(recipients, (421, b"the server has closed the connection")) | error.recipients
        except (smtplib.SMTPDataError, smtplib.SMTPSenderRefused) as error:
            if error.smtp_code == SMTP_MESSAGE_TOO_LARGE:  # A server that announces its limit says so at the sender.
                raise RefusedError(f"mail server {host}: {error}") from error
            if isinstance(error, smtplib.SMTPSenderRefused):
                raise StoreError(f"mail server {host}: {error}") from error
            reason = self._describe_reply(error.smtp_code, error.smtp_error)
            return dict.fromkeys(
                recipients, f"{reason} (if {host} refuses the sender {self._from_address}, set `sender`)"
            )
        except (OSError, UnicodeError) as error:
            raise StoreError(f"mail server {host}: {error}") from error
        return {recipient: self._describe_reply(*reply) for recipient, reply in refused.items()}

    def _make_id(self, name: str) -> str:
        return f"<{name}@{self._from_address.rpartition('@')[2]}>"

    def _start_mail(self, message_id: str, subject: str, body: str) -> EmailMessage:
        mail = EmailMessage()
        mail["From"], mail["To"], mail["Date"] = self._from_address, self.email, formatdate(usegmt=True)
        mail["Message-ID"], mail["Subject"] = self._make_id(message_id), subject
        mail["Auto-Submitted"] = "auto-generated"
        mail.set_content(f"{body}\n", cte="quoted-printable")
        return mail

    def _make_mail(self, message: Message) -> EmailMessage:
        mail = self._start_mail(message.id, message.subject, message.body)
        mail["References"] = self._make_id(message.incident_id)
        if picture := message.read_picture():
            name = f"{message.alert.problem.exposure_id}.jpg"
            mail.add_attachment(picture, maintype="image", subtype="jpeg", filename=name, disposition="inline")
        return mail

    def _connect(self) -> smtplib.SMTP:
        server = urlsplit(self.smtp)
        host, port = server.hostname or "", server.port or 0
        if server.scheme == "smtps":
            return smtplib.SMTP_SSL(host, port, timeout=TIMEOUT_S, context=make_ssl_context())
        return smtplib.SMTP(host, port, timeout=TIMEOUT_S)

    def _secure_and_log_in(self, connection: smtplib.SMTP) -> None:
        server = urlsplit(self.smtp)
        connection.ehlo_or_helo_if_needed()
        is_tls_optional = not server.username and (server.query == OPTIONAL_TLS or is_loopback(server.hostname or ""))
        if server.scheme != "smtps" and not is_tls_optional:
            connection.starttls(context=make_ssl_context())
        elif server.scheme != "smtps" and connection.has_extn("starttls"):
            # Opportunistic TLS (RFC 7435): local relays often have self-signed certificates, and no password is at stake.
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            connection.starttls(context=context)
        if server.username:
            connection.login(unquote(server.username), unquote(server.password or ""))

    def _describe_reply(self, code: int, text: bytes | str) -> str:
        reply = text.decode(errors="replace") if isinstance(text, bytes) else text
        return f"{code} {hide_secrets(reply, self.secrets)}"[:300]
