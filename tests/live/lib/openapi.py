"""A client of the HTTP port that checks each exchange against docs/interfaces/openapi.yaml."""
import base64
import http.client
import json
import pathlib
import re

import jsonschema
import yaml

from live import ROOT

DESCRIPTION = yaml.safe_load(pathlib.Path(ROOT, "docs/interfaces/openapi.yaml").read_text())
JSON = "application/json"


def resolved(node):
    """Follows a reference, if the node is one."""
    if "$ref" not in node:
        return node
    _, _, kind, name = node["$ref"].split("/")
    return DESCRIPTION["components"][kind][name]


def errors_of(value, schema):
    validator = jsonschema.Draft202012Validator({**schema, "components": DESCRIPTION["components"]})
    return [error.message for error in validator.iter_errors(value)]


def operation_of(method, path):
    item, = (item for template, item in DESCRIPTION["paths"].items() if re.fullmatch(re.sub("{.*?}", "[^/]+", template), path))
    return item[method.lower()]


def request_content(operation):
    return resolved(operation["requestBody"])["content"][JSON]


class Client(http.client.HTTPConnection):
    def __init__(self, port, user, password):
        super().__init__("127.0.0.1", port, timeout=120)
        self.headers = {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode(), "Content-Type": JSON}

    def unchecked(self, method, path, body=None, headers=None):
        """Returns the response, and its parsed JSON or its text."""
        self.request(method, path, None if body is None else json.dumps(body).encode(), self.headers if headers is None else headers)
        response = self.getresponse()
        text = response.read().decode()
        return response, json.loads(text) if response.getheader("Content-Type") == JSON else text

    def checked(self, method, path, body=None, headers=None):
        """Returns the status code and the body. Both must be as described, and so must be a request that is accepted."""
        operation = operation_of(method, path)
        response, reply = self.unchecked(method, path, body, headers)
        assert str(response.status) in operation["responses"], (response.status, reply)
        content = resolved(operation["responses"][str(response.status)])["content"]
        assert errors_of(reply, content[response.getheader("Content-Type").split(";")[0]]["schema"]) == []
        if body is not None and response.status == 200:
            assert errors_of(body, request_content(operation)["schema"]) == []
        return response.status, reply
