"""Generates lock traffic through the Python client. bench/load-program.ts describes its commands."""

import asyncio
import itertools
import json
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import tenure

NAMES = itertools.count()


def fresh_name() -> str:
    return f"python-{os.getpid()}-{next(NAMES)}"


def cycle(url: str, end: float) -> list[float]:
    latencies = []
    while (start := time.monotonic()) < end:
        with tenure.lock(fresh_name(), url=url):
            latencies.append((time.monotonic() - start) * 1000)
    return latencies


async def cycle_async(url: str, end: float) -> list[float]:
    latencies = []
    while (start := time.monotonic()) < end:
        async with tenure.lock(fresh_name(), url=url):
            latencies.append((time.monotonic() - start) * 1000)
    return latencies


async def run_tasks(urls: list[str], end: float) -> list[list[float]]:
    return await asyncio.gather(*(cycle_async(url, end) for url in urls))


def run_threads(urls: list[str], end: float) -> list[list[float]]:
    with ThreadPoolExecutor(len(urls)) as pool:
        return list(pool.map(cycle, urls, itertools.repeat(end)))


def main(mode: str, servers: list[str]) -> None:
    for line in sys.stdin:
        command = json.loads(line)
        urls = [servers[(command["first"] + caller) % len(servers)] for caller in range(command["callers"])]
        end = time.monotonic() + command["ms"] / 1000
        results = asyncio.run(run_tasks(urls, end)) if mode == "asyncio" else run_threads(urls, end)
        print(json.dumps(list(itertools.chain.from_iterable(results))), flush=True)


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2:])
