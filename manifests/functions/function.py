"""Runs one AWS Lambda function for one event, and proxies its requests.

The function has only loopback, or the network of its VPC. Its AWS API calls, and the response that it sends to the event's
ResponseURL, go to skep, which is attached to this process's stdin and stdout. Both sides write one JSON object per line, as
in manifests/instances/network.py. This process exits when skep does.
"""
import base64, http.server, itertools, json, os, queue, select, ssl, subprocess, sys, tempfile, threading

HERE, TRUSTED = "127.0.0.1", "/opt/skep/trusted.pem"
# The initialization time that Lambda allows before the function's timeout starts.
LOAD_S = 10
# How much of the function's output is retained.
OUTPUT = 65536

with open("/opt/skep/function.json") as file:
    told = json.load(file)
numbers, calls, lock, asked = itertools.count(), {}, threading.Lock(), threading.Event()


def tell(**what):
    with lock:
        print(json.dumps(what), flush=True)


def listen():
    for line in sys.stdin:
        said = json.loads(line) if line.startswith("{") else {}
        if "hello" in said:
            tell(address=HERE)
            asked.set()
        if "answer" in said:
            calls[said["answer"]["id"]].put(said["answer"])
    os._exit(1)


def ask(method, path, headers, body):
    number = next(numbers)
    calls[number] = queue.SimpleQueue()
    tell(call={"id": number, "method": method, "path": path, "headers": headers, "body": base64.b64encode(body).decode()})
    return calls[number].get()


class Answer(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def answer(self):
        if "Transfer-Encoding" in self.headers:
            # S3, which serves the ResponseURL on AWS, also rejects chunked requests.
            return self.send_error(501, "A request needs a Content-Length")
        body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
        said = ask(self.command, self.path, dict(self.headers), body)
        text = base64.b64decode(said["body"])
        self.send_response_only(said["status"])
        for name, value in {**said["headers"], "content-length": str(len(text))}.items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(text)

    do_DELETE = do_GET = do_HEAD = do_POST = do_PUT = answer


def serve(port, context=None):
    server = http.server.ThreadingHTTPServer((HERE, port), Answer)
    if context:
        server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()


def certified():
    """Code that sends its own response assumes that the ResponseURL uses HTTPS on port 443."""
    key, own = "/opt/skep/own.key", "/opt/skep/own.pem"
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 3650 -subj /CN=skep -addext"
    subprocess.run([*command.split(), f"subjectAltName=IP:{HERE}", "-keyout", key, "-out", own], check=True, stderr=subprocess.DEVNULL)
    with open(TRUSTED, "w") as trusted:
        for each in own, "/etc/ssl/certs/ca-certificates.crt":
            trusted.write(open(each).read() if os.path.exists(each) else "")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(own, key)
    return context


def run():
    """Returns the function's outcome and output."""
    trust = dict.fromkeys(["SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "AWS_CA_BUNDLE", "NODE_EXTRA_CA_CERTS"], TRUSTED)
    environment = {"PATH": os.environ["PATH"], "LANG": "C.UTF-8", "TZ": "UTC", "HOME": "/tmp", **trust, **told["environment"]}
    ready, begun = os.pipe()
    with tempfile.TemporaryFile() as output:
        child = subprocess.Popen(
            [*told["command"], str(begun)],
            cwd="/var/task", env=environment, pass_fds=[begun], stdin=subprocess.DEVNULL, stdout=output, stderr=output,
            user=65534, group=65534, extra_groups=[],
        )
        os.close(begun)
        select.select([ready], [], [], LOAD_S)
        try:
            status = child.wait(told["limit"])
            end = "ended" if status == 0 else f"ended with {status}"
        except subprocess.TimeoutExpired:
            end = f"took longer than its Timeout of {told['limit']} s"
        output.seek(max(0, output.seek(0, os.SEEK_END) - OUTPUT))
        return {"end": end, "output": output.read().decode(errors="replace")}


if told["isInVpc"]:
    # Otherwise Docker would route the function's other requests to the internet.
    subprocess.run(["ip", "route", "delete", "default"], check=True)
serve(80)
serve(443, certified())
threading.Thread(target=listen, daemon=True).start()
asked.wait()
ask("POST", "/ended", {"content-type": "application/json"}, json.dumps(run()).encode())
os._exit(0)
