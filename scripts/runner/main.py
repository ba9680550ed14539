"""Runs pieces and stages of tests/pieces.toml; without a name, the piece `default`. Ends with: N passed, N failed, N skipped."""

import argparse
import os
import sys
import textwrap
import time

from jobs import AT_ONCE, Jobs
from manifest import ROOT, Manifest, Stage, builds_of, needs_of
from results import Passes, Result, result_of

QUICK = ["static", "unit", "binaries", "short_simulation"]
LEFT_OUT = """This was a user's check: the program end to end, and the quick unit tests of its cores. It left out:
  scripts/test ci      the other unit tests, the simulator, linters, Go, Node, Java, Envoy, nginx and a browser
  scripts/test --full  also sanitizers, frameworks, load and packages; takes hours (--list names its pieces)"""


class Run:
    def __init__(self, manifest: Manifest, strict: bool, passes: Passes | None) -> None:
        self.total = Result(0, 0, [])
        self._manifest, self._strict, self._passes = manifest, strict, passes
        self._jobs = Jobs(self._tell)
        self._begun = time.monotonic()

    def piece(self, name: str, stages: list[Stage], background: set[str]) -> None:
        """Goes on after a failed test. A failed setup or build ends the piece."""
        self._tell(f"piece {name}")
        stages = [stage for stage in stages if not self._passed_before(stage)]
        needs = needs_of(stages)
        if needs and self._test([Stage("setup", f"scripts/setup {' '.join(needs)}")]):
            return
        builds = builds_of(stages)
        later = [stage for stage in stages if stage.names() & background]
        stages = [stage for stage in stages if stage not in later]
        beside = [stage for stage in stages if not stage.alone and not stage.build]
        for build in builds:
            if build in self._test([build, *beside]):
                return
            beside = []
        built = [stage for stage in stages if not stage.alone and stage.build]
        self._test(beside + built)
        self._test([stage for stage in stages if stage.alone], at_once=1)
        for stage in later:
            self._jobs.start_in_background(stage)

    def await_background(self) -> None:
        self._test([], with_background=True)

    def _passed_before(self, stage: Stage) -> bool:
        result = self._passes.get(stage) if self._passes else None
        if result:
            self._tell(f"ok    {stage.name} (in an earlier run)")
            self._count(stage, result)
        return result is not None

    def _test(self, stages: list[Stage], at_once: int = AT_ONCE, with_background: bool = False) -> list[Stage]:
        """Returns the stages that failed."""
        failed = []
        for job in self._jobs.run(stages, at_once, with_background):
            output = job.log.read_text(errors="replace")
            result = result_of(1 if job.stopped else job.process.returncode, output)
            took = f"{job.stage.name} ({'stopped after ' if job.stopped else ''}{job.seconds:.0f}s, {job.cpu_seconds:.0f}s of CPU)"
            if result.failed:
                self._tell("\n".join([f"FAIL  {took}, last lines of {job.log}:", *output.splitlines()[-60:]]))
            elif result.passed:
                self._tell(f"ok    {took}")
                if self._passes and not self._unlisted(job.stage, result):
                    self._passes.add(job.stage, result)
            before = self.total.failed
            self._count(job.stage, result)
            if self.total.failed > before:
                failed.append(job.stage)
        return failed

    def _unlisted(self, stage: Stage, result: Result) -> list[str]:
        return [skip for skip in result.skips if not self._manifest.allows(f"{stage.name}: {skip}")]

    def _count(self, stage: Stage, result: Result) -> None:
        self.total.passed += result.passed
        self.total.failed += result.failed
        for skip in result.skips:
            if self._strict and skip in self._unlisted(stage, result):
                self.total.failed += 1
                self._tell(f"FAIL  {stage.name}: {skip} (tests/pieces.toml does not list this skip)")
            else:
                self.total.skips.append(skip)
                self._tell(f"skip  {stage.name}: {skip}")

    def _tell(self, text: str) -> None:
        print(f"[{time.monotonic() - self._begun:4.0f}s] {text}", flush=True)


def listing(pieces: dict[str, list[Stage]]) -> str:
    return "\n".join(textwrap.fill(" ".join([f"{piece}:", *sorted({stage.name.split()[0] for stage in stages})]), 120,
                                   subsequent_indent="    ") for piece, stages in pieces.items())


def main() -> int:
    parser = argparse.ArgumentParser(prog="scripts/test", description=__doc__, allow_abbrev=False)
    what = parser.add_mutually_exclusive_group()
    what.add_argument("names", nargs="*", default=[], metavar="NAME", help="a piece, a stage, a test's path, or e2e for all of those")
    what.add_argument("--quick", action="store_true", help=f"only {', '.join(QUICK)}")
    what.add_argument("--full", action="store_true", help="every piece; goes on where it stopped, unless a file has changed")
    parser.add_argument("--strict", action="store_true", help="fail on a skip that tests/pieces.toml does not list")
    parser.add_argument("--background", action="append", default=[], metavar="STAGE",
                        help="if this stage is chosen, run it at the lowest priority beside the later pieces")
    parser.add_argument("--list", action="store_true", help="only print the pieces and their stages")
    parser.add_argument("--needs", action="store_true", help="only print what scripts/setup would be asked for")
    options = parser.parse_args()
    manifest = Manifest()
    names = set(QUICK if options.quick else options.names or (manifest.pieces if options.full or options.list else ["default"]))
    if unknown := sorted({*names, *options.background} - manifest.names()):
        parser.error(f"no piece or stage is named {', '.join(unknown)}\n{listing(manifest.pieces)}")
    pieces = manifest.choose(names)
    if options.list or options.needs:
        print(listing(pieces) if options.list else " ".join(needs_of([one for stages in pieces.values() for one in stages])))
        return 0

    os.environ.update(BRIGADE_BIN=f"{ROOT}/build/release/brigade", BRIGADE_SIM=f"{ROOT}/build/release/brigade-sim")
    # A version manager that has started this interpreter, such as pyenv, has put its own python3 first.
    os.environ["PATH"] = f"{ROOT}/build/tools/bin:{os.environ['PATH']}"
    passes = Passes() if options.full else None
    run = Run(manifest, options.strict, passes)
    for piece, stages in pieces.items():
        run.piece(piece, stages, set(options.background))
    run.await_background()
    if passes and not run.total.failed:
        passes.forget()
    if names == {"default"}:
        print(LEFT_OUT)
    print(f"{run.total.passed} passed, {run.total.failed} failed, {len(run.total.skips)} skipped")
    return int(run.total.failed > 0)


if __name__ == "__main__":
    sys.exit(main())
