"""Invokes a Python handler, as AWS Lambda does."""
import importlib, json, logging, os, sys, time, types

with open("/opt/skep/function.json") as file:
    told = json.load(file)
end = time.monotonic() + told["limit"]
context = types.SimpleNamespace(
    **told["context"], identity=None, client_context=None, get_remaining_time_in_millis=lambda: max(0, int((end - time.monotonic()) * 1000))
)
logging.basicConfig(stream=sys.stdout, format="[%(levelname)s] %(message)s")
sys.path.insert(0, os.getcwd())
module, _, name = told["handler"].rpartition(".")
handler = getattr(importlib.import_module(module.replace("/", ".")), name)
os.write(int(sys.argv[1]), b".")
end = time.monotonic() + told["limit"]
handler(told["event"], context)
sys.stdout.flush()
# Lambda does not wait for threads.
os._exit(0)
