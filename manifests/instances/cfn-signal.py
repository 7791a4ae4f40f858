#!/usr/bin/env python3
"""Emulates cfn-signal by sending the signal to the instance's metadata service."""
import argparse, json, urllib.parse, urllib.request

HERE = "http://169.254.169.254"

parser = argparse.ArgumentParser()
parser.add_argument("-e", "--exit-code", type=int, default=0)
parser.add_argument("-s", "--success", default="true")
parser.add_argument("-i", "--id")
parser.add_argument("-r", "--reason")
parser.add_argument("-d", "--data", default="")
parser.add_argument("--stack", default="")
parser.add_argument("--resource", default="")
for other in "--region", "--url", "--role", "--access-key", "--secret-key", "--credential-file", "--http-proxy", "--https-proxy":
    parser.add_argument(other)
parser.add_argument("handle", nargs="?")
given = parser.parse_args()


def why():
    try:
        command = open("/var/lib/cloud/instance/failed-command").read()
    except OSError:
        command = ""
    return f"exit code {given.exit_code}\n{command}"


is_good = given.exit_code == 0 and given.success.lower() == "true"
body = {
    "Status": "SUCCESS" if is_good else "FAILURE",
    "UniqueId": given.id or urllib.request.urlopen(HERE + "/latest/meta-data/instance-id").read().decode(),
    "Data": given.data,
    "Reason": given.reason or ("" if is_good else why()),
}
url = given.handle or f"{HERE}/signal/{urllib.parse.quote(given.stack, safe='')}/{given.resource}"
urllib.request.urlopen(urllib.request.Request(url, json.dumps(body).encode(), method="PUT"), timeout=10)
