"""Runs the queries of tracker.py with both systems, and tells how their times compare (bench/plans --random)."""
import re
import statistics
import subprocess
from typing import NamedTuple

import tracker

MOST_MILLISECONDS = 500
# The systems take turns after so many queries.
TURN = 200


class Outcome(NamedTuple):
    milliseconds: float
    # None where it was given up.
    answer: str | None


def run(url: str, queries: list[str]) -> list[Outcome]:
    script = f"SET search_path = tracker; SET statement_timeout = {MOST_MILLISECONDS};\n\\timing on\n"
    script += "".join(f"{query};\n\\echo State: :SQLSTATE\n" for query in queries)
    done = subprocess.run(["psql", url, "-X", "-q", "-A", "-t"], input=script, capture_output=True, text=True)
    found = re.findall(r"(.*?)^Time: ([\d.]+) ms[^\n]*\nState: (\w+)\n", done.stdout, re.M | re.S)
    failed = [place for place, (_, _, state) in enumerate(found) if state not in ("00000", "57014")] + [len(found)]
    if failed[0] < len(queries):
        raise RuntimeError(f"{url}: {queries[failed[0]]}\n{done.stderr.strip()[-600:]}")
    # A timeout that comes as its query ends may cancel the next one at once, which is not a quick run.
    return [Outcome(float(time), answer) if state == "00000" else Outcome(max(float(time), MOST_MILLISECONDS), None)
            for answer, time, state in found]


def quickest(url: str, queries: list[str], repetitions: int) -> list[Outcome]:
    """Each repetition has a session of its own, so that every query is planned."""
    runs = [run(url, queries) for _ in range(repetitions)]
    return [min(outcomes, key=lambda outcome: outcome.milliseconds) for outcomes in zip(*runs)]


def compare(urls: dict[str, str], seeds: range, repetitions: int) -> tuple[list[str], bool]:
    """The lines of the report, and whether all answers were the same."""
    queries = [tracker.QueryMaker(seed).query() for seed in seeds]
    pairs: list[tuple[Outcome, Outcome]] = []
    for first in range(0, len(queries), TURN):
        some = queries[first:first + TURN]
        pairs += zip(quickest(urls["synod"], some, repetitions), quickest(urls["postgresql"], some, repetitions))
    ratios = [mine.milliseconds / theirs.milliseconds for mine, theirs in pairs]
    wrong = [place for place, (a, b) in enumerate(pairs) if None not in (a.answer, b.answer) and a.answer != b.answer]
    lines = ["| seed | SynodDB, ms | PostgreSQL, ms | ratio | |", "|---:|---:|---:|---:|---|"]
    for place in wrong + sorted(range(len(pairs)), key=lambda place: -ratios[place])[:20]:
        mine, theirs = pairs[place]
        remark = "**another answer** " if place in wrong else ""
        lines.append(f"| {seeds[place]} | {mine.milliseconds:.1f} | {theirs.milliseconds:.1f} | {ratios[place]:.2f} "
                     f"| {remark}`{queries[place]}` |")
    lines += ["", f"{len(pairs)} queries, {len(wrong)} with another answer. Geometric mean: {statistics.geometric_mean(ratios):.2f}."]
    lines += [f"- Over {factor} ×: {sum(ratio > factor for ratio in ratios)}; under 1/{factor}: "
              f"{sum(ratio < 1 / factor for ratio in ratios)}" for factor in (1, 2, 5, 20)]
    for system, outcomes in zip(("SynodDB", "PostgreSQL"), zip(*pairs)):
        lines.append(f"- {system}: {sum(each.milliseconds for each in outcomes) / 1000:.1f} s in all, "
                     f"{sum(each.answer is None for each in outcomes)} given up after {MOST_MILLISECONDS} ms")
    return lines, not wrong
