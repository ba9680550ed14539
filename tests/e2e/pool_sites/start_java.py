"""Compiles and starts App.java, with Tomcat, or with Jetty if the site's name says so."""

import pathlib
import subprocess

from lib import java_programs
from lib.nodes import LIBRARIES

HERE = pathlib.Path(__file__).parent


def compiled(sources: list[str], folder: pathlib.Path, without: str = "jetty") -> list[str]:
    """The command that runs a class of the sources. It has no jar with `without` in its name."""
    java_programs.build()
    jars = [jar for jar in (LIBRARIES / "spring-pools").iterdir() if without not in jar.name]
    path = ":".join(map(str, [folder / "classes", f"{java_programs.HOME}/*", *jars]))
    subprocess.run(["javac", *(f"-J{option}" for option in java_programs.QUICK), "-proc:none", "-parameters", "-cp", path,
                    "-d", folder / "classes", *(HERE / source for source in sources)], check=True)
    return ["java", *java_programs.QUICK, "-cp", path]


def command(name: str, port: int, folder: pathlib.Path) -> list[str]:
    return [*compiled(["App.java", "OwnBeans.java"], folder, "tomcat" if "jetty" in name else "jetty"), "site.App", f"--server.port={port}",
            f"--spring.config.location={HERE}/application.yaml", f"--spring.flyway.locations=filesystem:{HERE}/migrations"]
