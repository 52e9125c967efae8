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
    "SECURITY.md": "security.md",
    "CHANGELOG.md": "changelog.md",
}

# The search finds a page first by these words. People type "rollback", but the headings of that page say "roll back".
KEYWORDS = {"operations.md": ["rollback", "undo"], "approve.md": ["approval", "vote"]}

LINK = re.compile(r"(?<=\]\()(?![a-z]+:)([\w./-]+)(?=[)#])")

# The comments have the commands that prepare the tests of a page.
COMMENT = re.compile(r"^<!--.*?-->", re.DOTALL | re.MULTILINE)


def place_in_site(path):
    """Returns where the site has a file of the repository, or None."""
    if path in MOVED:
        return MOVED[path]
    return path.removeprefix("docs/") if path.startswith("docs/") else None


def on_config(config):
    config.nav = [{"Overview": "index.md"}, {"All pages, by role": "contents.md"}]
    for line in (ROOT / "docs/README.md").read_text().splitlines():
        if line.startswith("**"):
            section = []
            config.nav.append({line.strip("*"): section})
        for title, target in re.findall(r"\[([^]]+)\]\(([^)#]+)\)", line):
            section.append({title.replace("`", ""): place_in_site(posixpath.normpath("docs/" + target))})


def on_files(files, config):
    files.remove(files.get_file_from_path("README.md"))
    for path, place in MOVED.items():
        files.append(File.generated(config, place, abs_src_path=str(ROOT / path)))


def on_page_markdown(markdown, page, config, files):
    source = Path(page.file.abs_src_path).resolve().relative_to(ROOT)
    if page.file.src_uri in KEYWORDS:
        page.meta["tags"] = KEYWORDS[page.file.src_uri]

    def rewrite(link):
        path = posixpath.normpath(source.parent / link[1])
        if not (ROOT / path).exists():
            logging.getLogger("mkdocs").warning("%s links to %s, which does not exist", source, path)
        return place_in_site(path) or f"{config.extra['source_url']}/{path}"

    return LINK.sub(rewrite, COMMENT.sub("", markdown))
