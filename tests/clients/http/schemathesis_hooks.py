# Steers the requests of Schemathesis to resources that exist, bounds their duration, and logs each response's status.
import itertools
import json
import os

import requests
import schemathesis

# Values that the broker accepts, by PARAMETER or by PATH PARAMETER.
VALID = json.loads(os.environ["VALID_PARAMETERS"])
CREDENTIALS = {"Authorization": os.environ["AUTHORIZATION"]}
WAIT_MS_MAX = 20
STREAM_MS = 1000
requests_by_operation = {}


@schemathesis.hook
def before_call(ctx, case, kwargs):
    number = next(requests_by_operation.setdefault(case.operation.label, itertools.count()))
    query, headers = case.query, case.headers
    # Each third request keeps its generated values.
    if number % 3 != 2:
        for parameters in (case.path_parameters, query):
            for name, value in list(parameters.items()):
                parameters[name] = VALID.get(f"{case.path} {name}", VALID.get(name, value))
        for name in ("signature", "lastEventId", "idempotency_header", "split"):
            query.pop(name, None)
        headers.pop("Last-Event-ID", None)
        if "vnd.kafka" in (case.media_type or ""):
            for name in ("key", "header", "keep_headers", "delay_ms"):
                query.pop(name, None)
    if "wait_ms" in query and str(query["wait_ms"]).isdecimal() and int(query["wait_ms"]) <= 50_000:
        query["wait_ms"] = min(int(query["wait_ms"]), WAIT_MS_MAX)
    if case.method == "GET" and case.path.startswith("/topics/"):
        headers["Accept"] = "application/json"
        if number % 60 == 0:
            request_stream(case)


def request_stream(case):
    """A stream ends when its signed URL expires."""
    url = f"{os.environ['BASE_URL']}/topics/{VALID['topic']}/signed-urls?expires_in_ms={STREAM_MS}"
    signed = requests.post(url, headers=CREDENTIALS, verify=os.environ["CA_FILE"], timeout=30).json()["url"]
    case.query = {"signature": signed.split("signature=")[1]}
    case.headers["Accept"] = "text/event-stream"


@schemathesis.hook
def after_call(ctx, case, response):
    # Schemathesis also tries other methods on each path.
    if case.method.upper() != case.operation.method.upper():
        return
    with open("responses.jsonl", "a") as log:
        print(json.dumps({"operation": case.operation.label, "status": response.status_code}), file=log)
