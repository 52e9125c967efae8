# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

"""Turns pages that are written for GitHub into a site.

On GitHub, a page can link to any file of the repository. The site gets some pages from the root of the repository,
and links to GitHub for all other files outside docs/. A link to a file that does not exist fails the build.
"""

import logging
import posixpath
import re
from pathlib import Path

from mkdocs.structure.files import File

ROOT = Path(__file__).resolve().parents[3]

# The pages whose place in the site is not their place in docs/, by their path in the repository.
MOVED = {
    "README.md": "index.md",
    "docs/README.md": "contents.md",
    "SECURITY.md": "security/policy.md",
    "CHANGELOG.md": "reference/changelog.md",
}

LINK = re.compile(r"(?<=\]\()(?![a-z]+:)([\w./-]+)(?=[)#])")

# The comments have the commands that prepare the tests of a page.
COMMENT = re.compile(r"^<!--.*?-->", re.DOTALL | re.MULTILINE)


def place_in_site(path):
    """Returns where the site has a file of the repository, or None."""
    if path in MOVED:
        return MOVED[path]
    return path.removeprefix("docs/") if path.startswith("docs/") else None


def on_config(config):
    config.nav = [{"Overview": "index.md"}, {"Contents": "contents.md"}]
    for line in (ROOT / "docs/README.md").read_text().splitlines():
        if line.startswith("## "):
            section = []
            config.nav.append({line.removeprefix("## "): section})
        for title, target in re.findall(r"\[([^]]+)\]\(([^)#]+)\)", line):
            section.append({title.replace("`", ""): place_in_site(posixpath.normpath("docs/" + target))})


def on_files(files, config):
    files.remove(files.get_file_from_path("README.md"))
    for path, place in MOVED.items():
        files.append(File.generated(config, place, abs_src_path=str(ROOT / path)))
    for schema in (ROOT / "config/schemas").rglob("*.json"):
        files.append(File.generated(config, schema.relative_to(ROOT / "config").as_posix(), abs_src_path=str(schema)))


def on_page_markdown(markdown, page, config, files):
    source = Path(page.file.abs_src_path).resolve().relative_to(ROOT)

    def rewrite(link):
        path = posixpath.normpath(source.parent / link[1])
        if not (ROOT / path).exists():
            logging.getLogger("mkdocs").warning("%s links to %s, which does not exist", source, path)
        if place := place_in_site(path):
            return posixpath.relpath(place, posixpath.dirname(page.file.src_uri) or ".")
        return f"{config.extra['source_url']}/{path}"

    return LINK.sub(rewrite, COMMENT.sub("", markdown))
