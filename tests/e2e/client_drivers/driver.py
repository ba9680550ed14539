"""Does with a Python client what tests/e2e/client_packages says: one JSON object a line, and one as the answer.
driver.py sync|asyncio"""

import asyncio
import collections
import concurrent.futures.thread  # now, since a test takes all files away
import dataclasses
import json
import ssl
import sys
import threading
import time

import brigade


class Calls:
    """One client's calls as functions that block, whichever client it is."""

    def __init__(self, kind):
        self.loop = asyncio.new_event_loop() if kind == "asyncio" else None
        self.client = self.reserved = None
        if self.loop:
            threading.Thread(target=self.loop.run_forever, daemon=True).start()

    def ask(self, name, *args, **options):
        result = getattr(self.client, name)(*args, **options)
        return asyncio.run_coroutine_threadsafe(result, self.loop).result() if self.loop else result

    def open(self, tls_ca=None, fallback_ca=None, **options):
        if fallback_ca:
            options["fallback_tls"] = ssl.create_default_context(cafile=fallback_ca)
        tls = ssl.create_default_context(cafile=tls_ca) if tls_ca else None
        try:
            self.client = (brigade.AsyncClient if self.loop else brigade.Client)(tls=tls, **options)
        except ValueError as error:
            if "local_rates" not in options:
                raise
            return {"invalid": str(error)}
        return {}

    def acquire(self, **options):
        decision = self.ask("acquire", **options)
        self.reserved = [decision] if options.get("reserve") or not decision.decided else self.reserved
        return vars(decision)

    def acquire_all(self, parts, **options):
        decisions = self.ask("acquire_all", parts, **options)
        self.reserved = decisions.results
        return dataclasses.asdict(decisions)

    def peek(self, **options):
        return vars(self.ask("peek", **options))

    def throttle(self, **options):
        return vars(self.ask("throttle", **options))

    def cancel(self, after_ms, **options):
        """An acquire whose caller gives up."""
        waited = asyncio.wait_for(self.client.acquire(**options), after_ms / 1000)
        return {"cancelled": asyncio.run_coroutine_threadsafe(waited, self.loop).exception() is not None}

    def renew(self):
        return {"hold_ms": self.ask("renew", self.reserved[0])}

    def pause(self, **options):
        return {"paused_ms": self.ask("pause", **options)}

    def reset(self, **options):
        return {"reset": self.ask("reset", **options)}

    def call(self, used=None, seconds=0, **options):
        def blocking():
            with self.client.call(**options) as call:
                call.cost = used
                time.sleep(seconds)

        async def awaited():
            async with self.client.call(**options) as call:
                call.cost = used
                await asyncio.sleep(seconds)

        asyncio.run_coroutine_threadsafe(awaited(), self.loop).result() if self.loop else blocking()
        return {}

    def addresses(self, keys):
        return {"keys": [brigade.address_key(key) for key in keys]}

    def visitor(self, peer, **settings):
        return {"key": brigade.address_key(peer, **settings)}

    def close(self):
        self.ask("close")
        return {}

    def settle(self, cost=None, outcome=None):
        return [vars(self.ask("settle", one, cost, outcome=outcome)) for one in self.reserved][0]

    def counts(self):
        return self.client.counts._asdict()

    def burst(self, limit, requests):
        if self.loop:
            async def all_at_once():
                return await asyncio.gather(*(self.client.acquire(limit) for _ in range(requests)))
            decisions = asyncio.run_coroutine_threadsafe(all_at_once(), self.loop).result()
        else:
            with concurrent.futures.ThreadPoolExecutor(requests) as pool:
                decisions = list(pool.map(self.client.acquire, [limit] * requests))
        return {"decided": sum(decision.decided for decision in decisions)}

    def begin_waiting(self, requests, **options):
        pool = concurrent.futures.ThreadPoolExecutor(requests)
        self.waiting = [pool.submit(self.ask, "acquire", **options) for _ in range(requests)]
        pool.shutdown(wait=False)
        return {}

    def end_waiting(self):
        return {"decisions": [vars(one.result()) for one in self.waiting]}

    def begin_batch(self, limit, keys, wait_ms, costs=None):
        def blocking(index, key):
            decision = self.client.acquire(limit, key, cost=costs[index] if costs else 1, wait_ms=wait_ms)
            self.order += [index] * decision.admitted
            self.client.settle(decision)
            return decision

        async def awaited(index, key):
            decision = await self.client.acquire(limit, key, cost=costs[index] if costs else 1, wait_ms=wait_ms)
            self.order += [index] * decision.admitted
            await self.client.settle(decision)
            return decision

        self.order, pool = [], concurrent.futures.ThreadPoolExecutor(len(keys))
        self.waiting = [asyncio.run_coroutine_threadsafe(awaited(*job), self.loop) if self.loop else pool.submit(blocking, *job)
                        for job in enumerate(keys)]
        pool.shutdown(wait=False)
        return {}

    def begin_all(self, parts, wait_ms):
        threading.Thread(target=self.ask, args=["acquire_all", parts], kwargs={"wait_ms": wait_ms}, daemon=True).start()
        return {}

    def end_batch(self):
        return {**self.end_waiting(), "order": self.order}

    def each(self, keys, limit=None, peek=False, workers=1):
        """Asks once for each key; without a limit, by throttle(). Counts the decisions of each node."""
        call = (self.client.peek if peek else self.client.acquire) if limit else self.client.throttle
        requests = iter([(limit, key) if limit else (key, 999, 1000, 1) for key in keys])
        nodes = []

        async def work():
            for request in requests:
                nodes.append((await call(*request)).node)

        async def all_workers():
            await asyncio.gather(*(work() for _ in range(workers)))

        begun = time.process_time()
        if self.loop:
            asyncio.run_coroutine_threadsafe(all_workers(), self.loop).result()
        else:
            with concurrent.futures.ThreadPoolExecutor(workers) as pool:
                nodes = sum(pool.map(lambda _: [call(*request).node for request in requests], range(workers)), [])
        return {"cpu_s": time.process_time() - begun, "nodes": collections.Counter(node or "none" for node in nodes)}

    def load(self, seconds, workers, limits):
        """Each worker asks one limit after the other, those that begin with "key" with its own number."""
        ends = time.monotonic() + seconds
        waits, errors = [], []

        def work(worker):
            while time.monotonic() < ends:
                for limit in limits:
                    begun = time.monotonic()
                    try:
                        self.ask("acquire", limit, str(worker) if limit.startswith("key") else None)
                    except Exception as error:
                        errors.append(repr(error))
                    waits.append(1000 * (time.monotonic() - begun))
                    time.sleep(0.005)

        threads = [threading.Thread(target=work, args=(worker,)) for worker in range(workers)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        return {"asked": len(waits), "errors": errors[:3], "longest_ms": max(waits)}


calls = Calls(sys.argv[1])
for line in sys.stdin:
    call = json.loads(line)
    begun = time.monotonic()
    try:
        answer = getattr(calls, call.pop("do"))(**call)
    except brigade.RequestError as error:
        answer = {"request_error": error.code, "message": str(error)}
    print(json.dumps({**answer, "ms": 1000 * (time.monotonic() - begun)}), flush=True)
