"""Send the preparatory requests, such as a login, once, as the last part of the setup.

They behave like a browser: they keep cookies, follow redirects, and load a form if posting it
without a CSRF token is refused. The page of a Livewire action is loaded last, unless a preparatory
action has left its component open.
"""

import contextlib
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import groupby
from typing import Any, NamedTuple
from urllib.parse import quote, urljoin, urlsplit

from locklab.engine.model.errors import LabkitError
from locklab.programs.laravel.login import Guest, Login
from locklab.programs.web import livewire
from locklab.programs.web.application import Application
from locklab.programs.web.exchange import RawResponse
from locklab.programs.web.forms import Page
from locklab.programs.web.request_controller import Conversation, RequestFailed
from locklab.programs.web.request_worker import RequestWorker
from locklab.programs.web.server_run import ServerRun
from locklab.programs.web.session import SAFE_METHODS, Session, path_of
from locklab.programs.web.session_files import take_session_files
from locklab.programs.web.syntax import HOST, Request, parse_request
from locklab.web.responses.response import likely_cause

_MAX_REDIRECTS = 10
_REDIRECTS, _REDIRECTS_WITH_BODY = (301, 302, 303, 307, 308), (307, 308)
_MISSING_TOKEN_STATUSES = 400, 403, 419, 422  # Laravel answers 419, and Rails 422
_SHARED_FILE_MESSAGE = (
    "Workers {names} share a session that is stored in a file, and concurrent access to files is "
    "not simulated. Store sessions in Redis or the database (in Laravel, set "
    "SESSION_DRIVER=database or SESSION_DRIVER=redis), or give each worker its own session."
)
_NO_SCRIPT_MESSAGE = (
    "That page does not load Livewire's script, which names the address for updates. Add "
    "@livewireScripts or @livewireScriptConfig to its layout."
)
_TURNED_AWAY_ADVICE = (
    "Give the user what the page requires, such as a verified email or a full cart, in the seeder "
    "or with a preparatory request."
)


class Server(NamedTuple):
    """A server that must be started, and the requests to send to it."""

    app: Application
    environment: Mapping[str, str]
    converse: Callable[[ServerRun], Conversation]


@dataclass(frozen=True)
class _Step:
    """A request in the session of the workers with these names. `worker` is the first of them.

    With a `login`, `request` is not sent, but shows which route the login is for. With
    `only_opens`, it is the worker's own Livewire action, and only its page is loaded.
    """

    names: str
    worker: RequestWorker
    session: Session
    request: Request
    login: Login | None = None
    only_opens: bool = False

    @property
    def server(self) -> tuple[Application, Mapping[str, str]]:
        return self.login.server if self.login else self.worker.app, self.worker.environment


class Preparation:
    """The preparatory requests of one search, in order."""

    def __init__(self, steps: Sequence[_Step]) -> None:
        self._steps = steps
        self._changed: dict[Session, set[str]] = {}

    @contextlib.contextmanager
    def sending(self) -> Iterator[list[Server]]:
        """Start with empty sessions. After the block, they own the session files of the servers."""
        self._changed = {step.session: set() for step in self._steps}
        for session in self._changed:
            session.clear()
        groups = groupby(self._steps, lambda step: step.server)
        try:
            yield [
                Server(app, environment, partial(self._converse, list(steps)))
                for (app, environment), steps in groups
            ]
        finally:
            for session, paths in self._changed.items():
                session.files = take_session_files(paths, session.cookie_values)
        for step in self._steps:
            if step.session.files and len(step.names) > 1:
                raise LabkitError(_SHARED_FILE_MESSAGE.format(names=" and ".join(step.names)))

    def _converse(self, steps: Sequence[_Step], run: ServerRun) -> Conversation:
        for step in steps:
            earlier = set(run.files.holds)
            try:
                yield from _conversation(step)
            finally:
                self._changed[step.session] |= run.files.holds - earlier


def plan_preparation(
    workers: Mapping[str, Any],
    before: Sequence[tuple[str, str]] = (),
    logins: Sequence[Login] = (),
    guest: Guest | None = None,
) -> Preparation | None:
    """Give the request workers their sessions, and return the requests that fill them, if any.

    Args:
        before: pairs of worker names and a request, which precede the workers' own `before`.
            Workers that are named together, as in "AB", share a session. Without names, the
            request is sent once in every session.
        logins: these come first, and their workers share sessions in the same way.
        guest: comes first in every other session that may need a CSRF token at once.
    """
    clients = {name: each for name, each in workers.items() if isinstance(each, RequestWorker)}
    entries = [
        *before,
        *((name, text) for name, each in clients.items() for text in each.before),
    ]
    groups = {name: name for name in clients}  # the names of all workers in the same session
    for names, text in [*((each.names, str(each)) for each in logins), *entries]:
        if not clients or not set(names) <= clients.keys():
            raise LabkitError(
                f'The preparatory request "{text}" must belong to workers that send a request. '
                f"Those are: {', '.join(clients) or 'none'}."
            )
        merged = "".join(sorted({member for name in names for member in groups[name]}))
        groups.update(dict.fromkeys(merged, merged))
    sessions = {group: Session() for group in groups.values()}
    for name, worker in clients.items():
        worker.sessions[name] = sessions[groups[name]]
    steps = [
        _Step(login.names, worker, sessions[groups[login.names[0]]], worker.request, login)
        for login in logins
        for worker in dict.fromkeys(clients[name] for name in login.names)
    ]
    steps += [
        _Step(group, clients[group[0]], sessions[group], parse_request(text))
        for names, text in entries
        for group in ([groups[names[0]]] if names else sessions)
    ]
    steps += [
        _Step(name, worker, worker.sessions[name], worker.request, only_opens=True)
        for name, worker in clients.items()
        if worker.request.action
    ]
    if guest:
        own = [
            _Step(groups[n], each, each.sessions[n], each.request) for n, each in clients.items()
        ]
        steps = [*_guest_steps(guest, [*steps, *own]), *steps]
    return Preparation(steps) if steps else None


def _guest_steps(guest: Guest, steps: Sequence[_Step]) -> Iterator[_Step]:
    """A session that begins with a login or by loading a page gets its token from there."""
    for session in dict.fromkeys(step.session for step in steps):
        first = next(step for step in steps if step.session is session)
        if not first.login and guest.may_need_token(first.request):
            yield replace(first, login=guest)


@dataclass(frozen=True)
class _Visit:
    """The outcome of a request, after its redirects."""

    method: str
    path: str
    response: RawResponse
    page: Page

    def failure(self, request: Request) -> int:
        """Return an error status, or 0. The page after an accepted form is allowed to be broken."""
        status = self.response.status
        return status if status >= 400 and self.method == request.method else 0


def _conversation(step: _Step) -> Conversation:
    if step.login:
        yield from step.login.send(step.request, step.session)
    elif not step.request.action:
        step.session.components = []
        yield from _send(step)
    else:
        component = yield from _open_component(step)
        if not step.only_opens:  # The action may outdate the other components.
            step.session.components = yield from _update(step, component, step.request)


def _open_component(step: _Step) -> Generator[Request, RawResponse, livewire.Component]:
    """Load the page of a Livewire action and its lazy components, as far as that is needed."""
    session, request = step.session, step.session.filled(step.request)
    known = livewire.matching(session.components, request)
    if len(known) == 1 and not known[0].lazy_parameter:
        return known[0]
    visit = yield from _visit(_get(request, request.target), session)
    response = visit.response.comparable()
    subject = f'For "{request.text}", worker {" and ".join(step.names)} loaded {path_of(request)}'
    if is_redirected := visit.path != path_of(request):
        subject += f", and was redirected to {visit.path}"
    if response.status != 200:
        raise RequestFailed(f"{subject}. That page {response.describe()}. {response.advice()}")
    components = livewire.components_of(
        request.target, visit.response.body.decode(errors="replace")
    )
    if components and not components[0].update_path:
        raise RequestFailed(f"{subject}. {_NO_SCRIPT_MESSAGE}")
    # A lazy component has no properties or children until it is loaded.
    while lazy := next(
        (
            each
            for each in livewire.matching(components, request) or components
            if each.lazy_parameter
        ),
        None,
    ):
        loaded = yield from _update(step, lazy, lazy.lazy_load(request))
        components = [*(each for each in components if each is not lazy), *loaded]
    if len(found := livewire.matching(components, request)) != 1:
        if is_redirected and not found:
            advice = likely_cause(401) if visit.page.passwords else _TURNED_AWAY_ADVICE
            raise RequestFailed(f"{subject}, which does not have the component. {advice}")
        raise RequestFailed(
            f"{subject}. That page {livewire.describe_mismatch(components, request)}"
        )
    session.components = [*(each for each in session.components if each not in known), *found]
    return found[0]


def _update(
    step: _Step, component: livewire.Component, request: Request
) -> Generator[Request, RawResponse, list[livewire.Component]]:
    """Send a Livewire update, and return the components that it has rendered."""
    sent = step.session.completed(request)
    raw = yield sent
    step.session.remember(sent, raw)
    response = raw.comparable()
    if response.status >= 400 or response.leads_to_login:
        subject = f'The preparatory request "{request.text}"'
        if component.lazy_parameter:
            subject = f'The lazy component "{component.name}"'
        raise RequestFailed(
            f"{subject} of worker {' and '.join(step.names)} {response.describe()}. "
            f"{response.advice()}"
        )
    return component.after(raw.body)


def _send(step: _Step) -> Conversation:
    request, session = step.request, step.session
    first_attempt = session.completed(request)
    visit = yield from _visit(request, session)
    is_refused = visit.failure(request) in _MISSING_TOKEN_STATUSES or _asks_again(request, visit)
    if is_refused and request.method not in SAFE_METHODS:
        yield from _visit(_get(request, request.target), session)
        if session.completed(request) != first_attempt:
            visit = yield from _visit(request, session)
    response = visit.response.comparable()
    subject = f'The preparatory request "{request.text}" of worker {" and ".join(step.names)}'
    if visit.path != path_of(first_attempt):
        subject += f" was redirected to {visit.path}, and"
    if visit.failure(request):
        raise RequestFailed(f"{subject} {response.describe()}. {response.advice()}")
    if _asks_again(request, visit):
        raise RequestFailed(
            f"{subject} {response.describe()}, which asks for the password again. Check the "
            "credentials against the initial data, and add --form if it expects a form."
        )


def _visit(request: Request, session: Session) -> Generator[Request, RawResponse, _Visit]:
    """Send a request, and follow its redirects within the application."""
    for _ in range(_MAX_REDIRECTS):
        sent = session.completed(request)
        response = yield sent
        page = session.remember(sent, response)
        target = _redirect_target(sent, response)
        if target is None:
            return _Visit(sent.method, path_of(sent), response, page)
        keeps_body = response.status in _REDIRECTS_WITH_BODY
        request = replace(request, target=target) if keeps_body else _get(request, target)
    raise RequestFailed(
        f'The preparatory request "{request.text}" was redirected {_MAX_REDIRECTS} times, last to '
        f"{request.target}. If the application insists on HTTPS, turn that off for this check."
    )


def _redirect_target(request: Request, response: RawResponse) -> str | None:
    locations = response.header_values(b"location")
    if response.status not in _REDIRECTS or not locations:
        return None
    try:
        base = f"http://{request.host}{request.target}"
        url = urlsplit(urljoin(base, locations[0]))
    except ValueError:
        return None
    if url.hostname not in (urlsplit(base).hostname, HOST, "127.0.0.1"):
        return None
    target = f"{url.path or '/'}?{url.query}".removesuffix("?")
    return quote(target, safe="!$%&'()*+,/:;=?@[]~", encoding="latin-1")


def _get(request: Request, target: str) -> Request:
    headers = tuple(item for item in request.headers if item[0].lower() != "content-type")
    return Request(request.text, "GET", target, headers)


def _asks_again(request: Request, visit: _Visit) -> bool:
    """Whether a login has led back to its own form, which is how most applications refuse it."""
    has_password = any(name in visit.page.passwords for name, _ in request.fields)
    return has_password and visit.path == path_of(request) and bool(visit.page.passwords)
