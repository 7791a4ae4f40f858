"""Holds an instance's network namespace, and serves the EC2 metadata address in it.

The address is bound before the instance starts, so no request to it leaves the instance. On a real EC2 host, such a request would return
the host's real credentials. Requests without a token are also served, as on EC2 unless HttpTokens is `required`.

All other requests are AWS API calls, which skep handles. skep is attached to this process's stdin and stdout, and both sides
write one JSON object per line. While skep is disconnected, calls block and signals are retained.
"""
import base64, http.server, itertools, json, os, pathlib, queue, re, secrets, signal, socket, subprocess, sys, threading, time, urllib.parse

HERE = "169.254.169.254"
# Not port 80, which a service on the instance may need.
PORT = 1338
# AWS clients retry after a 503.
PATIENCE_S = 30
# Downloads are relayed in ranges of this size, so that other calls need not wait for a large one.
RANGE = 1024 * 1024

signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
address = socket.gethostbyname(socket.gethostname())
subprocess.run(["ip", "address", "replace", HERE + "/32", "dev", "lo"], check=True)
rules = [f"-A {chain} -d {HERE} -p tcp --dport 80 -j DNAT --to-destination {HERE}:{PORT}" for chain in ("OUTPUT", "PREROUTING")]
subprocess.run(["iptables-restore", "--noflush"], check=True, text=True, input="\n".join(["*nat", *rules, "COMMIT", ""]))

# The metadata by path, the signals that were sent, and the calls that await a response.
told, signals, calls = json.loads(os.environ["METADATA"]), [], {}
changed = pathlib.Path("/opt/skep/metadata.json")
if changed.exists():
    told.update(json.loads(changed.read_text()))
for name in "local-ipv4", "public-ipv4":
    told["meta-data/" + name] = address
IDENTITY = "dynamic/instance-identity/document"
identity = {**json.loads(told[IDENTITY]), "privateIp": address}
told[IDENTITY] = json.dumps(identity)
me = identity["instanceId"]
# Stacks of other accounts and regions may have the same names.
home = f"{identity['accountId']}/{identity['region']}/"
numbers, tokens, lock = itertools.count(), {}, threading.RLock()


def tell(**what):
    with lock:
        print(json.dumps(what), flush=True)


def listen():
    for line in sys.stdin:
        try:
            said = json.loads(line)
        except ValueError:
            continue  # skep exited mid-write, and another process takes over
        with lock:
            told.update(said.get("metadata", {}))
            answer = said.get("answer")
            if answer and answer["id"] in calls:
                calls[answer["id"]][1].put(answer)
            if "hello" in said:
                tell(address=address)
                for each in signals:
                    tell(signal=each)
                for call, _ in calls.values():
                    tell(call=call)


def ask(method, path, headers, body):
    call = {"id": next(numbers), "method": method, "path": path, "headers": headers, "body": base64.b64encode(body).decode()}
    answers = queue.SimpleQueue()
    with lock:
        calls[call["id"]] = call, answers
        tell(call=call)
    try:
        said = answers.get(timeout=PATIENCE_S)
        return said["status"], base64.b64decode(said["body"]), said["headers"]
    except queue.Empty:
        return 503, b"Nobody answers for AWS here. On the computer that runs this instance, type: skep cloudformation serve\n", {}
    finally:
        with lock:
            del calls[call["id"]]


def keep(names, body):
    with lock:
        for name in names:
            signals.append([home + name, body])
            tell(signal=signals[-1])


def give_up(reason):
    """The user data failed: every signal that it has not sent yet is a failure."""
    owed = {me, *re.findall(r"/signal/(\w+)", told.get("user-data", ""))}
    keep([name for name in sorted(owed) if home + name not in dict(signals)], json.dumps({"Status": "FAILURE", "UniqueId": me, "Reason": reason}))


class Answer(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def say(self, status, body=b"", headers={"content-type": "text/plain"}, size=None):
        self.send_response_only(status)
        for name, value in {**headers, "content-length": str(size or len(body))}.items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def answer(self):
        body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
        top, _, path = self.path[1:].partition("/")
        if top == "signal":
            keep([urllib.parse.unquote(path)], body.decode()) if path else give_up(body.decode())
            self.say(200)
        elif not re.fullmatch(r"latest|\d{4}-\d\d-\d\d", top):
            if self.command == "GET" and "Range" not in self.headers:
                self.download()
            else:
                self.say(*ask(self.command, self.path, dict(self.headers), body))
        elif path == "api/token":
            self.grant()
        else:
            self.describe(path.rstrip("/"))

    do_DELETE = do_GET = do_HEAD = do_POST = do_PUT = answer

    def download(self):
        def part(start):
            return ask("GET", self.path, {**self.headers, "Range": f"bytes={start}-{start + RANGE - 1}"}, b"")

        status, body, headers = part(0)
        if status != 206:
            return self.say(status, body, headers)
        size = int(headers.pop("content-range").split("/")[1])
        self.say(200, body, headers, size)
        for start in range(RANGE, size, RANGE):
            status, body, later = part(start)
            if status != 206 or later["etag"] != headers["etag"]:
                self.close_connection = True
                return
            self.wfile.write(body)

    def grant(self):
        seconds = self.headers.get("X-aws-ec2-metadata-token-ttl-seconds", "")
        if self.command != "PUT" or "X-Forwarded-For" in self.headers:
            return self.say(403)
        if not seconds.isdigit() or not 1 <= int(seconds) <= 21600:
            return self.say(400)
        token = secrets.token_urlsafe(32)
        tokens[token] = time.time() + int(seconds)
        self.say(200, token.encode())

    def describe(self, path):
        token = self.headers.get("X-aws-ec2-metadata-token")
        if token is not None and tokens.get(token, 0) < time.time():
            return self.say(401)
        with lock:
            there = {one: text for one, text in told.items() if text is not None}
        if path in there:
            return self.say(200, there[path].encode())
        below = sorted({each[len(path) + 1 :].split("/")[0] for each in there if each.startswith(path + "/")})
        self.say(200 if below else 404, "\n".join(below).encode())


threading.Thread(target=http.server.ThreadingHTTPServer((HERE, PORT), Answer).serve_forever).start()
listen()
