"""A round-robin load balancer that forwards connections to reachable targets.

The arguments are a configuration file and the listen address. The file may be replaced at any time:
{"listeners": {"80": {"isTls": false, "asksAll": false, "targets": ["10.0.0.3:8080"]}},
 "targets": {"10.0.0.3:8080": {"isTls": false, "check": null}}}
`asksAll`: fail open to all targets when none is healthy. A target without a check is healthy. The last line of output lists the healthy
targets. A listener may have routing `rules`, {"hosts": ["*.example.com"], "paths": ["/shop/*"], "targets": […]}: the first matching rule
applies, and the listener is the default. Either may have a fixed `reply`, {"status", "type", "body"}, instead of targets.
"""
import asyncio, functools, itertools, json, os, re, signal, ssl, subprocess, sys

FILE, HERE = sys.argv[1:]
PATIENCE_S = 3

told, servers, watches, healthy, turns = {"listeners": {}, "targets": {}}, {}, {}, set(), itertools.count()

# Targets usually have self-signed certificates. AWS does not verify them either.
to_target = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
to_target.check_hostname = False
to_target.verify_mode = ssl.CERT_NONE


@functools.cache
def own_certificate():
    key = FILE + ".pem"
    curve = "-newkey ec -pkeyopt ec_paramgen_curve:prime256v1"
    command = f"openssl req -x509 {curve} -nodes -days 3650 -subj /CN=localhost -keyout {key} -out {key}.crt"
    subprocess.run(command.split(), check=True, stderr=subprocess.DEVNULL)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(key + ".crt", key)
    return context


def reach(address, port, is_tls):
    return asyncio.open_connection(address, int(port), ssl=to_target if is_tls else None)


async def pour(source, sink):
    try:
        while data := await source.read(65536):
            sink.write(data)
            await sink.drain()
        if sink.can_write_eof():
            return sink.write_eof()
    except OSError:
        pass
    sink.close()


def fits(patterns, text):
    regexes = (re.escape(each).replace(r"\*", ".*").replace(r"\?", ".") for each in patterns)
    return not patterns or any(re.fullmatch(each, text, re.DOTALL) for each in regexes)


async def judge(listener, near):
    """Reads the request headers. Returns the matching rule, and the headers to send to the target."""
    start = await near.readexactly(1)
    if not start.isalpha():
        raise ValueError  # usually TLS, whose client would otherwise wait forever
    first, *lines = (start + await near.readuntil(b"\r\n\r\n")).decode("latin-1").split("\r\n")[:-2]
    path = first.split(" ")[1].partition("?")[0]
    fields = {name.lower(): value.strip() for name, _, value in (line.partition(":") for line in lines)}
    host = re.sub(r":\d+$", "", fields.get("host", "")).lower()
    for rule in listener["rules"]:
        if fits([each.lower() for each in rule["hosts"]], host) and fits(rule["paths"], path):
            break
    else:
        rule = listener
    # The next request may route to another target, so disable keep-alive.
    if fields.get("upgrade", "").lower() != "websocket":
        lines = [line for line in lines if not line.lower().startswith("connection:")] + ["Connection: close"]
    return rule, "\r\n".join([first, *lines, "", ""]).encode("latin-1")


def answer(out, reply):
    body = reply["body"].encode()
    fields = f"Content-Type: {reply['type']}\r\nContent-Length: {len(body)}\r\nConnection: close"
    out.write(f"HTTP/1.1 {reply['status']} \r\n{fields}\r\n\r\n".encode() + body)
    out.close()


async def carry(port, near, out):
    listener, about = told["listeners"][port], told["targets"]
    route, head = listener, b""
    if "rules" in listener:
        try:
            route, head = await judge(listener, near)
        except (EOFError, asyncio.LimitOverrunError, LookupError, ValueError, OSError):
            return out.close()  # no request
    if "reply" in route:
        return answer(out, route["reply"])
    order = [each for each in route["targets"] if each in healthy]
    if not order and listener["asksAll"]:
        order = route["targets"]
    turn = next(turns) % max(len(order), 1)
    for target in order[turn:] + order[:turn]:
        try:
            far, back = await asyncio.wait_for(reach(*target.split(":"), about[target]["isTls"]), PATIENCE_S)
        except (OSError, asyncio.TimeoutError):
            continue
        back.write(head)
        sending = asyncio.create_task(pour(near, back))
        await pour(far, out)
        # The target has finished and no longer reads, so a client that kept sending would block forever.
        sending.cancel()
        back.close()
        break
    out.close()


async def answers(target, check):
    address, port = target.split(":")
    reader, writer = await reach(address, check["port"] or port, check["isTls"])
    try:
        if check["path"] is None:
            return True
        request = f"GET {check['path']} HTTP/1.1\r\nHost: {address}\r\nUser-Agent: ELB-HealthChecker/2.0\r\nConnection: close\r\n\r\n"
        writer.write(request.encode())
        status = int((await reader.readline()).split()[1])
        return any(first <= status <= last for first, last in check["codes"])
    finally:
        writer.close()


def tell():
    print(json.dumps(sorted(healthy)), flush=True)


async def watch(target):
    while True:
        check = told["targets"].get(target, {}).get("check")
        try:
            is_healthy = check is None or await asyncio.wait_for(answers(target, check), check["seconds"])
        except Exception:
            is_healthy = False
        # wait_for may swallow the cancellation by follow() if the response arrives at the same moment.
        if watches.get(target) is not asyncio.current_task():
            return
        if is_healthy != (target in healthy):
            healthy.symmetric_difference_update({target})
            tell()
        await asyncio.sleep(1)


async def follow():
    gone = watches.keys() - told["targets"].keys()
    for target in gone:
        watches.pop(target).cancel()
    if healthy & gone:
        healthy.difference_update(gone)
        tell()
    for target in told["targets"].keys() - watches.keys():
        watches[target] = asyncio.create_task(watch(target))
    listeners = {(port, each["isTls"]) for port, each in told["listeners"].items()}
    for each in servers.keys() - listeners:
        servers.pop(each).close()
    for port, is_tls in listeners - servers.keys():
        context = own_certificate() if is_tls else None
        servers[port, is_tls] = await asyncio.start_server(functools.partial(carry, port), HERE, int(port), ssl=context)


async def main():
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, os._exit, 0)
    while True:
        try:
            with open(FILE) as text:
                told.update(json.load(text))
        except ValueError:
            pass  # the file is being written
        await follow()
        await asyncio.sleep(0.5)


asyncio.run(main())
